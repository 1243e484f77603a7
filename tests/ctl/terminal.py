"""Runs conclavectl with a pseudo-terminal as its controlling terminal."""
import fcntl
import os
import termios
import unittest

from ctl_harness import TIMEOUT, Ctl, read_until


class Terminal:
    def __init__(self, test: unittest.TestCase, ctl: Ctl, *arguments: object) -> None:
        self.master, self.slave = os.openpty()
        test.addCleanup(os.close, self.master)
        test.addCleanup(os.close, self.slave)
        self.screen = b""
        self.process = ctl.start(test, *arguments, stdin=self.slave, stdout=self.slave, stderr=self.slave,
                                 preexec_fn=lambda: fcntl.ioctl(0, termios.TIOCSCTTY, 0))

    def expect(self, text: str) -> None:
        self.screen = read_until(self.master, text.encode(), self.screen)

    def answer(self, prompt: str, text: str) -> None:
        self.expect(prompt)
        os.write(self.master, text.encode())

    def echoes(self) -> bool:
        return bool(termios.tcgetattr(self.master)[3] & termios.ECHO)

    def wait(self) -> int:
        return self.process.wait(TIMEOUT)
