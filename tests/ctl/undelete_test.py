"""undelete, and what del prints on a terminal. The first test runs the commands of the manual."""
import json
import os
import re
import shlex
import signal
import subprocess
import tempfile
import unittest
from pathlib import Path

from cluster import Cluster
from ctl_harness import CTL, SERVER, TIMEOUT, ClusterTest, Ctl, etcd_program, stored
from terminal import Terminal

MANUAL = Path(__file__).resolve().parents[2] / "docs/operate/maintenance.md"
QUICK_PROGRESS = ("--experimental-watch-progress-notify-interval", "100ms")  # shortens the wait for the history's end


def fill(ctl, pairs):
    ctl("import", "--overwrite", stdin="".join(json.dumps({"key": k, "value": v}) + "\n" for k, v in pairs.items()))
    return pairs


def numbered(prefix, count, value="v"):
    return {f"{prefix}{i:05}": f"{value}{i}" for i in range(count)}


def delete(ctl, *arguments):
    return ctl.json("del", *arguments)["header"]["revision"]


def listed(ctl, prefix):
    return [row.split(", ") for row in ctl("undelete", prefix).splitlines()]


class Procedure(unittest.TestCase):
    def follow_the_manual(self, program, flags):
        ctl = Ctl(self.enterContext(Cluster(program, 1, flags=flags)))
        data = fill(ctl, numbered("app/", 300) | {"app/a": "old", "app/b": "old", "app/c": "old", "other": "v"})
        ctl("put", "app/lock", "held", "--lease", ctl("lease", "grant", 3600).split()[1])
        earlier = delete(ctl, "app/c")
        mistake = delete(ctl, "app/", "--prefix")
        fill(ctl, {"app/a": "new", "app/b": "new"})
        later = delete(ctl, "app/b")
        ctl("put", "other", "v")  # the history does not end with a deletion

        section = MANUAL.read_text().split("## Undo a delete")[1].split("\n## ")[0]
        find, preview, restore = (line.replace("1207", str(mistake)).split()
                                  for line in re.findall(r"^ +conclavectl (.*)", section, re.MULTILINE))
        self.assertEqual(ctl(*find), f"{earlier}, 1, app/c, app/c\n{mistake}, 303, app/00000, app/lock\n"
                                     f"{later}, 1, app/b, app/b\n")
        skipped = "keys; deleted again: 1; exists: 1; leased: 1"
        self.assertEqual(ctl(*preview).splitlines()[299:], [
            f"{mistake}, restore, app/00299", f"{mistake}, exists, app/a", f"{mistake}, deleted again, app/b",
            f"{mistake}, leased, app/lock", f"Would restore 300 {skipped}"])
        self.assertEqual(stored(ctl), {"app/a": "new", "other": "v"})
        self.assertEqual(ctl(*restore), f"Restored 300 {skipped}\n")
        self.assertEqual(stored(ctl), {k: v for k, v in data.items() if k not in ("app/b", "app/c")} | {"app/a": "new"})
        self.assertEqual(ctl(*restore), "Restored 0 keys; deleted again: 1; exists: 301; leased: 1\n")

        ctl("compact", mistake)
        self.assertRegex(ctl.fails(1, *restore), "has been compacted; .* from a backup")
        remaining = ctl.run(*find)
        self.assertEqual(remaining.stdout, f"{later}, 1, app/b, app/b\n")
        self.assertIn(f"revisions 1-{mistake} are not listed: the history was compacted", remaining.stderr)

    def test_conclave(self):
        self.follow_the_manual(SERVER, ())

    def test_etcd(self):
        self.follow_the_manual(etcd_program(), QUICK_PROGRESS)

    def test_history_ends_with_default_server_settings(self):
        ctl = Ctl(self.enterContext(Cluster(SERVER, 1)))
        data = fill(ctl, {"app/a": "v"})
        mistake = delete(ctl, "app/", "--prefix")
        ctl("put", "other", "v")
        ctl("undelete", "app/", "--rev", mistake)
        self.assertEqual(stored(ctl, "app/"), data)

    def test_the_last_write_before_a_forced_start(self):
        cluster = self.enterContext(Cluster(SERVER, 1))
        (member,) = cluster
        ctl = Ctl(cluster)
        data = fill(ctl, {"app/a": "v", "app/b": "v"})
        mistake = delete(ctl, "app/", "--prefix")
        member.kill()
        member.flags = ["--force-new-cluster"]
        member.start()
        fill(ctl, {"app/b": "new"})
        later = delete(ctl, "app/b")
        self.assertGreater(later, 10**9)
        self.assertEqual([int(row[0]) for row in listed(ctl, "app/")], [mistake, later])
        self.assertEqual(ctl("undelete", "app/", "--rev", mistake), "Restored 1 keys; deleted again: 1\n")
        self.assertEqual(stored(ctl, "app/"), {"app/a": data["app/a"]})

    def test_everything_with_config_releases_and_a_backup_record(self):
        ctl = Ctl(self.enterContext(Cluster(SERVER, 1, flags=QUICK_PROGRESS)))
        for value in "12":
            ctl("config", "publish", "config/a/", "--set", f"k={value}")
        data, history = stored(ctl), ctl("config", "history", "config/a/")
        ctl("backup", "run", "--location", self.enterContext(tempfile.TemporaryDirectory()))
        ctl("undelete", "", "--rev", delete(ctl, "", "--prefix", "--yes"))
        self.assertEqual(stored(ctl), data)
        self.assertIn("; backup record: 1", ctl("undelete", "", "--rev", listed(ctl, "")[-1][0]))
        self.assertEqual(ctl("config", "history", "config/a/"), history)
        ctl("config", "rollback", "config/a/", 1)
        self.assertEqual(stored(ctl, "config/a/"), {"config/a/k": "1"})


class Restore(ClusterTest):
    flags = QUICK_PROGRESS

    def test_batches_are_listed_as_one_span(self):
        data = fill(self.ctl, numbered("batch/", 2500))
        last = delete(self.ctl, "batch/", "--prefix", "--batch-size", 110)
        span = f"{last - 22}-{last}"
        self.assertEqual(listed(self.ctl, "batch/"), [[span, "2500", "batch/00000", "batch/02499"]])
        self.assertEqual(self.ctl("undelete", "batch/", "--rev", span), "Restored 2500 keys\n")
        self.assertEqual(stored(self.ctl, "batch/"), data)

    def test_a_span_restores_the_last_value_of_each_key(self):
        fill(self.ctl, {"span/a": "old", "span/b": "old", "span/c": "old"})
        first = delete(self.ctl, "span/a", "span/c", "--range")
        data = fill(self.ctl, {"span/a": "new", "span/c": "new", "span/d": "new"})
        last = delete(self.ctl, "span/", "--prefix")
        self.ctl("undelete", "span/", "--rev", f"{first}-{last}")
        self.assertEqual(stored(self.ctl, "span/"), data | {"span/b": "old"})

    def test_small_deletions_do_not_hide_a_large_one(self):
        fill(self.ctl, numbered("busy/", 5))
        mistake = delete(self.ctl, "busy/", "--prefix")
        for _ in range(25):
            self.ctl("put", "busy/lock", "v")
            newest = delete(self.ctl, "busy/lock")
        rows = listed(self.ctl, "busy/")
        self.assertEqual((len(rows), rows[0][:2], rows[-1][0]), (20, [str(mistake), "5"], str(newest)))

    def test_the_list_reports_what_it_omits(self):
        keys = sorted(fill(self.ctl, numbered("single/", 25)), reverse=True)
        revisions = [delete(self.ctl, key) for key in keys]
        self.assertIn(f"omits smaller deletions of 5 keys in revisions {revisions[0]}-{revisions[4]};",
                      self.ctl.run("undelete", "single/").stderr)
        whole = self.ctl.run("undelete", "single/", "--limit=25")
        self.assertEqual((len(whole.stdout.splitlines()), "omits" in whole.stderr), (25, False))
        refused = self.ctl.run("undelete", "single/", "--limit=1", "--rev", revisions[0], code=None)
        self.assertIn("cannot be combined with --rev", refused.stderr)

    def test_a_restore_that_would_fill_the_quota_goes_through_a_file(self):
        ctl = Ctl(self.enterContext(Cluster(SERVER, 1, flags=["--quota-backend-bytes=4000000"])))
        data = fill(ctl, numbered("rows/", 200, "x" * 10_000))
        ctl("put", "rows/lock", "held", "--lease", ctl("lease", "grant", 3600).split()[1])
        mistake = delete(ctl, "rows/", "--prefix")
        self.assertIn("Add --save FILE", ctl.run("undelete", "rows/", "--rev", mistake, "--dry-run").stderr)
        self.assertIn("nothing was restored", ctl.fails(1, "undelete", "rows/", "--rev", mistake))
        self.assertEqual(stored(ctl), {})
        self.assertEqual(ctl("undelete", "rows/00007", "--rev", mistake), "Restored 1 keys\n")
        file = Path(self.enterContext(tempfile.TemporaryDirectory())) / "keys.jsonl"
        self.assertEqual(ctl("undelete", "rows/", "--rev", mistake, "--save", file), "Saved 199 keys; exists: 1; leased: 1\n")
        self.assertIn("exists", ctl.run("undelete", "rows/00008", "--rev", mistake, "--save", file, code=None).stderr)
        ctl("compaction", "--physical", mistake)
        ctl("import", file)
        self.assertTrue(stored(ctl) == data)

    def test_large_values(self):
        data = fill(self.ctl, numbered("large/", 8, "x" * 1_200_000))
        self.ctl("undelete", "large/", "--rev", delete(self.ctl, "large/", "--prefix"))
        self.assertTrue(stored(self.ctl, "large/") == data)

    def test_a_value_too_large_to_restore_does_not_stop_the_others(self):
        data = fill(self.ctl, {"full/a": "v", "full/c": "v", "full/e": "v"})
        for key in ("full/b", "full/d"):
            self.ctl("put", key, stdin="x" * 1_572_848)
        done = self.ctl.run("undelete", "full/", "--rev", delete(self.ctl, "full/", "--prefix"), code=1)
        self.assertEqual((done.stdout, stored(self.ctl, "full/")), ("Restored 3 keys; too large: 2\n", data))
        self.assertEqual(re.findall(r'"(.*)" with its value of 1572848 bytes', done.stderr), ["full/b", "full/d"])
        self.assertIn("raise --max-request-bytes", done.stderr)

    def paused_restore(self, ctl, prefix):
        """Starts a restore that blocks on its debug output after its first writes, until stderr is read."""
        data = fill(ctl, numbered(prefix, 20_000))
        arguments = ("undelete", prefix, "--rev", delete(ctl, prefix, "--prefix"))
        process = ctl.start(self, *arguments, "--debug", pipesize=4096)
        while not ctl("get", prefix + "00000"):
            self.assertTrue(os.read(process.stderr.fileno(), 200))
        return data, arguments, process

    def test_an_interrupted_restore_can_be_repeated(self):
        data, arguments, process = self.paused_restore(self.ctl, "stop/")
        process.send_signal(signal.SIGINT)
        self.assertRegex(process.communicate(timeout=TIMEOUT)[1].decode(), r"Restored \d+ keys before the error")
        self.assertEqual(process.returncode, 5)
        self.ctl("del", "stop/00000")  # as a consumer of a queue does
        del data["stop/00000"]
        self.assertIn("deleted again: 1;", self.ctl(*arguments))
        self.assertTrue(stored(self.ctl, "stop/") == data)

    def test_writes_during_the_restore_win(self):
        data, _, process = self.paused_restore(self.ctl, "race/")
        self.ctl("put", "race/19999", "new")
        self.assertEqual(process.communicate(timeout=TIMEOUT)[0], b"Restored 19999 keys; exists: 1\n")
        self.assertTrue(stored(self.ctl, "race/") == data | {"race/19999": "new"})

    def test_compaction_during_the_restore(self):
        ctl = Ctl(self.enterContext(Cluster(SERVER, 1)))
        _, arguments, process = self.paused_restore(ctl, "gone/")
        ctl("compact", arguments[-1])
        self.assertRegex(process.communicate(timeout=TIMEOUT)[1].decode(), r"Restored \d+ keys.*\nError: .* a backup")
        self.assertEqual(process.returncode, 1)

    def test_wrong_revisions_are_named(self):
        put = self.ctl.json("put", "wrong/k", "v")["header"]["revision"]
        for code, message, revision in ((128, "FIRST", 0), (128, "FIRST", "9-8"), (128, "whole number", "3-"),
                                        (128, "whole number", ""), (1, "after the current", put + 1), (1, "none of", put)):
            self.assertIn(message, self.ctl.fails(code, "undelete", "wrong/", f"--rev={revision}"))
        self.assertIn("no deletion", self.ctl.fails(1, "undelete", "wrong/"))


class OnTerminal(ClusterTest):
    flags = QUICK_PROGRESS

    def hint(self, terminal):
        terminal.expect(" undelete ")
        self.assertEqual(terminal.wait(), 0)
        os.write(terminal.slave, b"END")
        terminal.expect("END")
        return re.search(r"To undo: (.*)\r\n", terminal.screen.decode())[1]

    def paste(self, line, **variables):
        environment = Ctl().env | {"PATH": f"{Path(CTL).parent}:{os.environ['PATH']}"} | variables
        return subprocess.check_output(["bash", "-c", line], env=environment, text=True, timeout=TIMEOUT)

    def test_deleting_everything_needs_yes_and_can_be_undone(self):
        fill(self.ctl, {"a": "v", "b": "v"})
        data = stored(self.ctl)
        for options in (["--prefix"], ["--from-key"], ["--prefix", "--batch-size=1"]):
            terminal = Terminal(self, self.ctl, "del", "", *options)
            terminal.expect("pass --yes")
            self.assertEqual((terminal.wait(), stored(self.ctl)), (128, data))
            line = self.hint(Terminal(self, self.ctl, "del", "", *options, "--yes"))
            self.assertEqual(stored(self.ctl), {})
            self.paste(line)
            self.assertEqual(stored(self.ctl), data)

    def test_scripts_get_no_hint(self):
        self.ctl("put", "k", "v")
        done = self.ctl.run("del", "k", "--prefix")
        self.assertEqual((done.stdout, done.stderr), ("1\n", ""))
        self.ctl("put", "k", "v")
        script = shlex.join([*self.ctl.command, "del", "k", "--prefix"]) + "; echo done"
        terminal = Terminal(self, Ctl(program="sh"), "-c", script)
        terminal.expect("done\r\n")
        self.assertEqual(terminal.screen, b"1\r\ndone\r\n")

    def test_the_printed_command_can_be_pasted(self):
        ctl = Ctl(env={"CONCLAVE_ENDPOINTS": self.ctl.command[2], "CONCLAVE_KEY_PREFIX": "name space/"})
        for prefix in ("it's \"$(echo x)\" `y` *!\\", "-dash", "\x1b[2Jab\n'\udcff\u202e", "ü/"):
            for selection in (["--prefix", "--", prefix], ["--range", "--", prefix, prefix + "z"]):
                ctl("put", "--", prefix + "k", "v")
                line = self.hint(Terminal(self, ctl, "del", *selection))
                self.assertTrue(line.isprintable(), line)
                self.assertEqual(self.paste(line), "Restored 1 keys\n")
                self.assertEqual(stored(ctl, prefix), {prefix + "k": "v"})

    def test_a_user_restores_their_prefix_and_no_password_is_printed(self):
        members = self.enterContext(Cluster(SERVER, 1, flags=QUICK_PROGRESS))
        for line in ("user add root:root", "user grant-role root root", "user add app:hunter2", "role add app",
                     "role grant-permission app readwrite --prefix app/", "user grant-role app app", "auth enable"):
            Ctl(members)(*line.split())
        user = Ctl(members, "--user", "app:hunter2")
        data = fill(user, numbered("app/", 3))
        for ctl in (user, Ctl(members, "--user", "app", "--password", "hunter2")):
            line = self.hint(Terminal(self, ctl, "del", "app/", "--prefix", "--batch-size=2"))
            self.assertNotIn("hunter2", line)
            self.assertEqual(self.paste(line + " --password hunter2"), "Restored 3 keys\n")
        self.assertEqual((stored(user, "app/"), len(listed(user, "app/"))), (data, 4))
        self.assertIn("permission denied", user.fails(1, "undelete", ""))


if __name__ == "__main__":
    unittest.main()
