"""Runs conclavectl with a pseudo-terminal as its controlling terminal."""
import fcntl
import os
import termios

from harness import TIMEOUT, read_until


class Terminal:
    def __init__(self, test, ctl, *arguments):
        self.master, self.slave = os.openpty()
        test.addCleanup(os.close, self.master)
        test.addCleanup(os.close, self.slave)
        self.screen = b""
        self.process = ctl.start(test, *arguments, stdin=self.slave, stdout=self.slave, stderr=self.slave,
                                 preexec_fn=lambda: fcntl.ioctl(0, termios.TIOCSCTTY, 0))

    def expect(self, text):
        self.screen = read_until(self.master, text.encode(), self.screen)

    def answer(self, prompt, text):
        self.expect(prompt)
        os.write(self.master, text.encode())

    def echoes(self):
        return bool(termios.tcgetattr(self.master)[3] & termios.ECHO)

    def wait(self):
        return self.process.wait(TIMEOUT)
