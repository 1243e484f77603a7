"""scripts/random_stops.py stops every descendant, and changes nothing but its timing."""
import os
import signal
import subprocess
import sys
import time
import unittest
from pathlib import Path

TOOL = Path(__file__).resolve().parents[2] / "scripts/random_stops.py"
SLEEPING, STOPPED_BY_SIGNAL, STOPPED_BY_TOOL, ENDED = "S", "T", "t", None


def state_of(pid):
    try:
        return Path(f"/proc/{pid}/stat").read_text().split()[2]
    except (FileNotFoundError, ProcessLookupError):
        return ENDED


class RandomStops(unittest.TestCase):
    def start_orphan(self):
        """Returns the ID of a process whose parent has ended, below a command that runs until the end of the test."""
        tool = self.enterContext(subprocess.Popen([TOOL, "--gap", "0.05", "sh", "-c", "(sleep 300 & echo $!); cat"],
                                                  stdin=subprocess.PIPE, stdout=subprocess.PIPE))
        pid = int(tool.stdout.readline())
        self.addCleanup(lambda: state_of(pid) and os.kill(pid, signal.SIGKILL))
        return pid

    def expect_states(self, pid, *states):
        end = time.monotonic() + 60
        for state in states:
            while state_of(pid) != state:
                self.assertLess(time.monotonic(), end, f"the process never reached the state {state}")
                time.sleep(0.005)

    def test_a_descendant_is_stopped_and_resumed_repeatedly(self):
        self.expect_states(self.start_orphan(), *[STOPPED_BY_TOOL, SLEEPING] * 2)

    def test_signals_keep_their_effect(self):
        pid = self.start_orphan()
        self.expect_states(pid, STOPPED_BY_TOOL)
        os.kill(pid, signal.SIGSTOP)
        self.expect_states(pid, *[STOPPED_BY_SIGNAL, STOPPED_BY_TOOL] * 2)
        os.kill(pid, signal.SIGCONT)
        self.expect_states(pid, SLEEPING, STOPPED_BY_TOOL)
        os.kill(pid, signal.SIGTERM)
        self.expect_states(pid, ENDED)

    def test_a_process_with_threads_may_call_exec(self):
        script = ("import os, sys, threading, time\n"
                  "for _ in range(50): threading.Thread(target=time.sleep, args=(300,), daemon=True).start()\n"
                  "if len(sys.argv) < 200: os.execv(sys.executable, [*sys.orig_argv, 'again'])")
        command = [TOOL, "--gap", "0.001", "--stop", "0.001", sys.executable, "-S", "-c", script]
        self.assertEqual(subprocess.call(command, timeout=120), 0)

    def test_the_status_is_that_of_the_command(self):
        for script, status in (("true", 0), ("exit 3", 3), ("kill -9 $$", 137)):
            self.assertEqual(subprocess.call([TOOL, "sh", "-c", script], timeout=60), status)
        self.assertEqual(subprocess.call([TOOL, "no-such-program"], timeout=60), 127)


if __name__ == "__main__":
    unittest.main()
