"""lock, locks and elect."""
import json
import os
import signal
import socket
import sys
import unittest
from pathlib import Path

from cluster import Cluster, eventually
from ctl_harness import SERVER, TIMEOUT, ClusterTest, Ctl, read_until
from terminal import Terminal

BUSY, LOST = 121, 122
# Prints its process ID and that of a detached grandchild, which ignores SIGTERM.
STUBBORN = ["sh", "-c", """trap 'echo terminated' TERM
setsid sh -c 'trap "" TERM; echo $PPID $$; exec sleep 600' &
while :; do wait; done"""]


def is_running(pid):
    try:
        return Path(f"/proc/{pid}/stat").read_text().rsplit(")", 1)[1].split()[0] != "Z"
    except OSError:
        return False


def first_line(process):
    return read_until(process.stdout.fileno(), b"\n").decode().split("\n")[0]


class Lock(ClusterTest):
    def queue(self, name, length):
        return eventually(lambda: len(found := self.ctl.json("locks", name)) == length and found, TIMEOUT, "the queue")

    def test_command_gets_rising_tokens_and_its_exit_code_is_passed_on(self):
        script = ["lock", "l/codes", "--", "sh", "-c", "echo $CONCLAVE_FENCING_TOKEN $ETCD_LOCK_KEY; cat; exit 42"]
        first, second = (self.ctl.run(*script, stdin="input", code=42).stdout.split() for _ in range(2))
        self.assertLess(int(first[0]), int(second[0]))
        self.assertTrue(first[1].startswith("l/codes/"))
        self.assertEqual(first[2], "input")
        self.ctl.fails(128 + signal.SIGKILL, "lock", "l/codes", "--", "sh", "-c", "kill -9 $$")
        self.assertIn("No such file", self.ctl.fails(127, "lock", "l/codes", "--", "/missing"))
        self.ctl.fails(126, "lock", "l/codes", "--", "/")
        self.assertEqual(self.ctl("locks", "l/codes"), "")

    def test_arguments_reach_the_command_unchanged(self):
        words = ["$(id)", "a b", "", "--help", "--", "-w"]
        output = self.ctl("lock", "l/words", "--", sys.executable, "-c", "import sys; print(sys.argv[1:])", *words)
        self.assertEqual(output, f"{words}\n")
        self.ctl.fails(128, "lock", "l/words", "--")

    def test_holder_and_waiter_are_listed_and_take_turns(self):
        holder = self.ctl.start(self, "lock", "l/turns")
        key = first_line(holder)
        waiter = self.ctl.start(self, "lock", "l/turns", "--", "printenv", "CONCLAVE_FENCING_TOKEN")
        holds, waits = self.queue("l/turns", 2)
        self.assertEqual([(c["state"], c["pid"]) for c in (holds, waits)], [("holds", holder.pid), ("waits", waiter.pid)])
        self.assertEqual((key, holds["host"]), ("l/turns/" + holds["lease"], socket.gethostname()))
        self.assertRegex(self.ctl("locks", "l/turns", "-w", "table"), r"l/turns . waits . exclusive")
        self.assertEqual(self.ctl.run("lock", "l/turns", "--wait=0s", "--", "echo", "ran", code=BUSY).stdout, "")
        self.assertIn("timed out", self.ctl.fails(BUSY, "lock", "l/turns", "--wait=200ms", "--", "true"))
        holder.send_signal(signal.SIGINT)
        self.assertEqual(holder.wait(TIMEOUT), 0)
        self.assertEqual(waiter.communicate(timeout=TIMEOUT)[0].decode(), f"{waits['token']}\n")

    def test_interrupted_waiter_leaves_the_queue_and_runs_nothing(self):
        first_line(self.ctl.start(self, "lock", "l/leave"))
        waiter = self.ctl.start(self, "lock", "l/leave", "--", "echo", "ran")
        self.queue("l/leave", 2)
        waiter.terminate()
        self.assertEqual((waiter.communicate(timeout=TIMEOUT)[0], waiter.returncode), (b"", 5))
        self.assertEqual(len(self.ctl.json("locks", "l/leave")), 1)

    def test_sigterm_goes_to_the_command_which_keeps_the_lock_until_it_exits(self):
        script = "trap 'echo stopping; read line; exit 9' TERM; echo started; while :; do sleep 0.05; done"
        process = self.ctl.start(self, "lock", "l/term", "--", "sh", "-c", script)
        first_line(process)
        process.terminate()
        self.assertEqual(first_line(process), "stopping")
        self.assertEqual(len(self.ctl.json("locks", "l/term")), 1)
        process.communicate(b"\n", TIMEOUT)
        self.assertEqual(process.returncode, 9)

    def test_ctrl_c_reaches_the_command_once(self):
        script = "trap 'n=$((n+1)); echo caught' INT; echo ready; until [ -e $0 ]; do sleep 0.05; done; exit $((10+n))"
        done = Path(self.cluster.folder, "done")
        terminal = Terminal(self, self.ctl, "lock", "l/terminal", "--", "sh", "-c", script, done)
        terminal.answer("ready", "\x03")
        terminal.expect("caught")
        Terminal(self, self.ctl, "locks", "l/terminal").expect("REQUESTED")
        done.touch()
        self.assertEqual(terminal.wait(), 11)

    def check_loss(self, process, pids):
        output, errors = process.communicate(timeout=TIMEOUT)
        self.assertEqual((process.returncode, output), (LOST, b"terminated\n"))
        self.assertIn(b"was lost", errors)
        self.assertEqual([is_running(pid) for pid in pids], [False, False])

    def test_deleted_key_stops_the_whole_process_tree(self):
        process = self.ctl.start(self, "lock", "l/deleted", "--kill-after=1s", "--", *STUBBORN)
        pids = first_line(process).split()
        self.ctl("del", "l/deleted/", "--prefix")
        self.check_loss(process, pids)

    def test_lost_cluster_stops_the_whole_process_tree(self):
        with Cluster(SERVER, 1) as cluster:
            process = Ctl(cluster).start(self, "lock", "l", "--ttl=3", "--kill-after=1s", "--", *STUBBORN)
            pids = first_line(process).split()
            cluster.leader().pause()
            self.check_loss(process, pids)

    def test_command_does_not_outlive_a_killed_conclavectl(self):
        process = self.ctl.start(self, "lock", "l/killed", "--", "sh", "-c", "echo $$; exec sleep 600")
        pid = first_line(process)
        self.assertTrue(is_running(pid))
        os.kill(process.pid, signal.SIGKILL)
        eventually(lambda: not is_running(pid), TIMEOUT, "the command ends")

    def test_election(self):
        observer = self.ctl.start(self, "elect", "-l", "e/a")
        first = self.ctl.start(self, "elect", "e/a", "one")
        read_until(first.stdout.fileno(), b"\none\n")
        read_until(observer.stdout.fileno(), b"\none\n")
        second = self.ctl.start(self, "elect", "e/a", "two", "-w", "json")
        self.queue("e/a", 2)
        first.terminate()
        self.assertEqual(first.wait(TIMEOUT), 0)
        self.assertEqual(json.loads(first_line(second))["kvs"][0]["value"], "dHdv")
        read_until(observer.stdout.fileno(), b"\ntwo\n")
        self.ctl("del", "e/a/", "--prefix")
        self.assertEqual(second.wait(TIMEOUT), LOST)
        observer.terminate()
        self.assertEqual(observer.wait(TIMEOUT), 0)
        self.ctl.fails(128, "elect", "e/a")
        self.ctl.fails(128, "elect", "-l", "e/a", "three")
        self.ctl.fails(128, "elect", "e/a", "three", "true")
        self.ctl.fails(128, "elect", "e/a", "--", "true")
        self.ctl.fails(122, "elect", "e/b", "v", "--", *self.ctl.command, "del", "e/b/", "--prefix")
        self.assertRegex(self.ctl("elect", "e/a", "three", "--", "printenv", "CONCLAVE_LOCK_KEY"), "^e/a/[0-9a-f]+\n$")


if __name__ == "__main__":
    unittest.main()
