"""The process tree of a wrapped command: termination, suspension and the terminal."""
import contextlib
import fcntl
import os
import shlex
import signal
import sys
import unittest
from pathlib import Path

from cluster import eventually
from ctl_harness import TIMEOUT, ClusterTest, Ctl, read_until
from terminal import Terminal

LOST = 122
# Reports SIGTERM and survives it.
WORKER = shlex.join([sys.executable, "-c", """import os, signal, time
signal.signal(signal.SIGTERM, lambda *_: os.write(1, b"term\\n"))
os.write(1, b"%d\\n" % os.getpid())
time.sleep(200)"""])
FOREGROUND = f"{WORKER}; echo done"
DETACHED = f"(setsid {WORKER} &); sleep 200"


def stat(pid):
    try:
        return Path(f"/proc/{pid}/stat").read_text().rsplit(")", 1)[1].split()
    except OSError:
        return ["Z"]


def await_state(pid, states):
    eventually(lambda: stat(pid)[0] in states, TIMEOUT, f"process {pid} in state {states}")


def start_time(pid):
    return stat(pid)[19:20]


def kill(pid, started):
    """Spares a later process that has the same ID."""
    with contextlib.suppress(ProcessLookupError):
        if started and start_time(pid) == started:
            os.kill(pid, signal.SIGKILL)


class Tree(ClusterTest):
    def lock(self, kill_after="100ms"):
        self.name = "n" + os.urandom(4).hex()
        return ["lock", self.name, "--kill-after", kill_after]

    def wrappers(self):
        revision = self.members[0].put("event", "")["header"]["revision"]
        return self.lock(), ["service", "register", "s", "h:1", "--no-wait", "--drain-time=0s"], ["watch", "event", "--rev", revision]

    def start(self, wrapper, script, **popen):
        """Returns the wrapper and the process ID that the script prints."""
        process = self.ctl.start(self, *wrapper, "--", "sh", "-c", script, bufsize=0, **popen)
        pid = next(int(line) for line in process.stdout if line.strip().isdigit())
        self.addCleanup(kill, pid, start_time(pid))
        return process, pid

    def revoke(self):
        self.ctl("lease", "revoke", self.ctl.json("locks", self.name)[0]["lease"])

    def test_lock_is_held_until_the_last_descendant_has_exited(self):
        for script, number in ((FOREGROUND, signal.SIGTERM), (DETACHED, signal.SIGHUP), (DETACHED, signal.SIGUSR1),
                               (f"trap 'exit 143' TERM; {WORKER} & wait", signal.SIGTERM)):
            process, worker = self.start(self.lock("200s"), script)
            process.send_signal(number)
            read_until(process.stdout.fileno(), b"term\n")
            self.ctl.fails(121, "lock", self.name, "--wait=100ms", "--", "true")
            os.kill(worker, signal.SIGKILL)
            self.assertEqual(process.wait(TIMEOUT), 128 + number)
            self.assertEqual(self.ctl("locks", self.name), "")

    def test_terminated_wrapper_leaves_nothing_behind(self):
        started = [self.start(wrapper, DETACHED) for wrapper in self.wrappers()]
        for process, _ in started:
            process.terminate()
        self.assertEqual([(process.wait(TIMEOUT), stat(worker)[0]) for process, worker in started],
                         [(143, "Z"), (143, "Z"), (5, "Z")])

    def test_killed_wrapper_leaves_nothing_behind(self):
        for send in (os.kill, os.killpg):
            for wrapper in self.wrappers():
                process, worker = self.start(wrapper, DETACHED)
                send(process.pid, signal.SIGKILL)
                await_state(worker, "Z")

    def test_command_with_changed_credentials_does_not_survive(self):
        # A change of credentials clears the parent-death signal. Without privileges, it is cleared directly.
        change = "--regid 65534 --clear-groups" if os.geteuid() == 0 else "--pdeathsig clear"
        process, worker = self.start(self.lock(), f"exec setpriv {change} {WORKER}")
        process.kill()
        await_state(worker, "Z")

    def test_killed_guard_ends_the_tree(self):
        process, worker = self.start(self.lock(), DETACHED)
        guard = next(p.name for p in Path("/proc").glob("[0-9]*") if stat(p.name)[1:2] == [str(process.pid)])
        os.kill(int(guard), signal.SIGKILL)
        self.assertEqual((process.wait(TIMEOUT), stat(worker)[0]), (137, "Z"))

    def test_closed_log_does_not_prevent_the_cleanup(self):
        process, worker = self.start(self.lock(), FOREGROUND)
        process.stderr.close()
        self.revoke()
        self.assertEqual((process.wait(TIMEOUT), stat(worker)[0]), (LOST, "Z"))
        self.ctl.fails(128 + signal.SIGPIPE, *self.lock(), "--", "sh", "-c", "kill -PIPE $$")

    def test_full_log_does_not_prevent_the_cleanup(self):
        _, worker = self.start(self.lock(), f"cat /dev/zero >&2 & {FOREGROUND}")
        self.revoke()
        await_state(worker, "Z")

    def test_closed_output_releases_the_key(self):
        reader, writer = os.pipe()
        os.close(reader)
        self.addCleanup(os.close, writer)
        for command in (["lock", "closed"], ["elect", "closed", "v"]):
            self.assertEqual(self.ctl.start(self, *command, "--ttl=600", stdout=writer).wait(TIMEOUT), 6)
            self.assertEqual(self.ctl("locks", "closed"), "")

    def test_stopped_wrapper_suspends_the_tree(self):
        process, worker = self.start(self.lock(), DETACHED)
        for number, states in ((signal.SIGSTOP, "T"), (signal.SIGCONT, "SR"), (signal.SIGSTOP, "T")):
            process.send_signal(number)
            await_state(worker, states)
        self.revoke()
        process.send_signal(signal.SIGCONT)
        self.assertEqual((process.wait(TIMEOUT), stat(worker)[0]), (LOST, "Z"))

    def test_signals_that_the_command_survives_spare_its_children(self):
        script = "trap 'echo caught' HUP TERM USR1; sleep 200 & echo $!; while :; do wait; done"
        process, worker = self.start(self.lock("0s"), script)
        for number in (signal.SIGTERM, signal.SIGHUP, signal.SIGUSR1):
            process.send_signal(number)
            read_until(process.stdout.fileno(), b"caught\n")
        self.assertIn(stat(worker)[0], "SRDt")

    def start_background_work(self, wrapper, code=0):
        process, worker = self.start(wrapper, f"setsid sleep 200 & echo $!; exit {code}")
        notice = read_until(process.stderr.fileno(), b"\n").decode()
        self.assertRegex(notice, rf"until its background processes exit: \w+ \({worker}\)\n$")
        return process, worker

    def test_lock_is_held_until_the_background_work_of_a_completed_command_ends(self):
        for wrapper, code in ((["lock", "background"], 0), (["elect", "background", "v"], 3)):
            process, worker = self.start_background_work(wrapper, code)
            self.ctl.fails(121, "lock", "background", "--wait=300ms", "--", "true")
            os.kill(worker, signal.SIGKILL)
            self.assertEqual((process.communicate(timeout=TIMEOUT)[1], process.returncode), (b"", code))
            self.assertEqual(self.ctl("locks", "background"), "")

    def test_background_work_ends_with_a_signal_or_the_lock(self):
        for end, code in ((lambda process: process.terminate(), 143), (lambda _: self.revoke(), LOST)):
            process, worker = self.start_background_work(self.lock())
            end(process)
            self.assertEqual((process.wait(TIMEOUT), stat(worker)[0]), (code, "Z"))

    def test_service_that_completes_may_leave_a_daemon(self):
        process, worker = self.start(["service", "register", "s", "h:1", "--no-wait"], "sleep 200 & echo $!")
        self.assertEqual(process.wait(TIMEOUT), 0)
        self.assertIn(stat(worker)[0], "SRDt")

    def test_sigterm_to_the_group_drains_first_and_arrives_once(self):
        get = shlex.join([*self.ctl.command, "get", "/services/group/a"])
        script = f"trap '{get}; echo term' TERM; trap exit USR1; sleep 200 & echo $!; while :; do wait; done"
        process, _ = self.start(["service", "register", "group", "h:1", "--no-wait", "--id=a", "--drain-time=1s"], script)
        read_until(process.stderr.fileno(), b"group: registered")
        os.killpg(process.pid, signal.SIGTERM)
        self.assertEqual(read_until(process.stdout.fileno(), b"term\n"), b"term\n")
        process.send_signal(signal.SIGUSR1)
        self.assertEqual(process.communicate(timeout=TIMEOUT)[0], b"")


class JobControl(ClusterTest):
    """Types into an interactive bash. Expected texts are computed, so that the echo of the input cannot match."""

    READ = "echo ask$((1)) >&2; read x; echo got-$x"

    def setUp(self):
        shell = Ctl(program="bash", env={"PS1": "<$?>", "TERM": "dumb", "HISTFILE": ""})
        self.terminal = Terminal(self, shell, "--norc", "--noediting", "-i")
        self.terminal.expect("<0>")

    def locked(self, script):
        return shlex.join([*self.ctl.command, "lock", os.urandom(4).hex(), "--", "bash", "-c", script])

    def type(self, text, *expected):
        self.terminal.screen = b""
        os.write(self.terminal.master, text.encode())
        for one in expected:
            self.terminal.expect(one)

    def kill_job(self):
        self.type("kill %%; echo job $! sent$((1))\n", "sent1")
        await_state(int(self.terminal.screen.split(b"sent1")[0].split()[-1]), "Z")

    def test_input_and_ctrl_z(self):
        line = self.locked(f"{self.READ}; {self.READ}")
        for job in (line, f"{line} | cat", shlex.join(["sh", "-c", f"{line}; true"])):
            self.type(job + "\n", "ask1")
            self.type("a\n", "got-a", "ask1")
            self.type("\x1a", "Stopped", "<148>")
            self.type("fg\n", "read x")
            self.type("b\n", "got-b", "<0>")

    def test_ctrl_z_stops_a_command_that_does_not_use_the_terminal(self):
        self.type(self.locked("echo pid $$ up$((1)); exec sleep 200") + " </dev/null\n", "up1")
        pid = int(self.terminal.screen.split()[-2])
        self.type("\x1a", "Stopped", "<148>")
        await_state(pid, "T")
        self.type("bg\n", "<0>")
        await_state(pid, "S")
        self.kill_job()

    def test_ctrl_z_and_ctrl_c_reach_the_background_work_of_a_completed_command(self):
        self.type(self.locked("sleep 200 &") + "\n", "background processes exit")
        self.type("\x1a", "Stopped", "<148>")
        self.type("bg\n", "<0>")
        self.kill_job()
        self.type(self.locked("sleep 200 &") + "\n", "background processes exit")
        self.type("\x03", "<143>")

    def test_background_job_stops_for_input(self):
        self.type(self.locked(self.READ) + " & wait $!\n", "Stopped")
        self.type("fg\n", "read x")
        self.type("a\n", "got-a", "<0>")
        service = shlex.join([*self.ctl.command, "service", "register", "bg", "h:1", "--no-wait", "--drain-time=200ms", "--", "cat"])
        for job in (self.locked(self.READ), service):
            self.type(job + " & wait $!\n", "Stopped")
            self.kill_job()

    def test_job_that_stopped_during_a_callback_can_be_killed(self):
        for attempt in range(8):  # The kernel chooses the thread that gets SIGCONT.
            reader, log = os.pipe()
            self.addCleanup(os.close, reader)
            self.addCleanup(os.close, log)
            size = os.write(log, bytes(fcntl.fcntl(log, fcntl.F_GETPIPE_SZ)))  # blocks the callback that logs the registration
            get = shlex.join([*self.ctl.command, "get", f"/services/busy/{attempt}"])
            job = [*self.ctl.command, "service", "register", "busy", "h:1", "--no-wait", f"--id={attempt}", "--drain-time=0s", "--",
                   "sh", "-c", f'until [ -n "$({get})" ]; do :; done; exec cat']
            self.type(f"{shlex.join(job)} 2>/proc/{os.getpid()}/fd/{log} & wait $!; echo waited$((1))\n", "waited1")
            os.read(reader, size)
            self.kill_job()

    def test_script_gets_the_terminal_back(self):
        self.type(shlex.join(["sh", "-c", f"{self.locked(self.READ)}; {self.READ}"]) + "\n", "ask1")
        self.type("a\n", "got-a", "ask1")
        self.type("b\n", "got-b", "<0>")

    def test_pager_gets_the_terminal_back(self):
        pager = "sh -c 'read first; echo $first; read x </dev/tty; echo pager-$x'"
        self.type(f"{self.locked(self.READ + '; yes')} | {pager}\n", "ask1")
        self.type("a\n", "got-a")
        self.type("b\n", "pager-b", "<0>")

    def test_ctrl_c_reaches_the_tree_and_the_calling_script(self):
        work = shlex.join([sys.executable, "-c", "import time; print('up', 1); [time.sleep(.1) for _ in range(2000)]"]) + "; true"
        for script, answer in ((work, ""), (f"read x; {work}", "a\n"), ("exec " + self.locked(work), "")):
            self.type(shlex.join(["sh", "-c", f"trap 'exit 7' INT; {self.locked(script)}"]) + "\n" + answer, "up 1")
            self.type("\x03", "KeyboardInterrupt", "<7>")

    def test_service_on_a_terminal_reads_input_and_drains(self):
        get = shlex.join([*self.ctl.command, "get", "/services/tty/a", "--count-only"])
        script = f"trap 'exit $((10 + $({get})))' TERM; {self.READ}; while :; do sleep 0.05; done"
        terminal = Terminal(self, self.ctl, "service", "register", "tty", "h:1", "--no-wait", "--id=a", "--drain-time=1s",
                            "--", "sh", "-c", script)
        terminal.answer("tty: registered", "a\n")
        terminal.expect("got-a")
        os.killpg(terminal.process.pid, signal.SIGTERM)
        self.assertEqual(terminal.wait(), 10)


if __name__ == "__main__":
    unittest.main()
