"""A job's choice of member, retention, schedule and monitoring."""
import re
import shutil
import signal
import subprocess
import time
import unittest
from pathlib import Path

import member_states as states
from backup_case import BackupCase
from cluster import Cluster, eventually
from ctl_harness import SERVER, TIMEOUT, read_until
from server import b64


def dated(name, days_ago):
    return re.sub(r"\d{8}T\d{6}Z", time.strftime("%Y%m%dT%H%M%SZ", time.gmtime(time.time() - days_ago * 86400)), name)


class Retention(BackupCase):
    def setUp(self):
        super().setUp()
        self.member = self.start_member()
        self.data = Path(self.member.folder, "data")

    def save_dated(self, days_ago):
        name = self.save()
        renamed = dated(name, days_ago)
        for path in list(self.location.glob(f"{name}*")):
            path.rename(str(path).replace(name, renamed))
        return renamed

    def register(self, count):
        lease = self.ctl("lease", "grant", 600).split()[1]
        for number in range(count):
            self.ctl("put", f"/services/{number}", "up", "--lease", lease)
        return lease

    def assert_survive(self, names):
        for _ in range(10):  # passes the revisions of the lost data
            self.ctl("put", "new", "data")
        later = [self.save("--keep", 1) for _ in range(3)]
        self.assertCountEqual(self.names(), [*names, later[-1]])

    def test_a_backup_stays_while_either_rule_keeps_it(self):
        names = [self.save_dated(days) for days in (40, 35, 20, 1)]
        self.assertEqual(self.names(), names)
        for options, deleted in ((["--keep=4", "--keep-for=30d"], 1), (["--keep=1", "--keep-for=30d"], 2), (["--keep-for=2d"], 3)):
            names.append(self.save(*options))
            self.assertEqual(self.names(), names[deleted:])
        self.assertEqual(len(list(self.location.glob("*/*"))), 3 * len(names[3:]))

    def test_an_age_far_below_the_spacing_deletes_nothing(self):
        names = [self.save_dated(days) for days in (3, 2, 1)]
        for options in ([], [], ["--keep=1"]):  # the later runs follow a backup closely
            self.assertRegex(self.ctl.run("backup", "run", "--keep-for=6m", *options).stderr, "Warning: .*--keep-for.* m means minutes")
            self.assertEqual(self.names()[:3], names)
        self.assertEqual(self.warnings(), ["job default: retention did not complete in the last 3 runs"])
        self.save("--keep-for=36h")
        self.assertEqual((self.names()[0], self.warnings()), (names[2], []))

    def test_one_wrong_date_does_not_suspend_retention(self):
        names = [self.save_dated(days) for days in (9000, 3, 2, 1)]
        self.save("--keep-for=36h")
        self.assertEqual((self.names()[0], self.warnings()), (names[3], []))

    def test_the_help_describes_retention(self):
        text = " ".join(self.ctl("backup", "run", "--help").split())
        self.assertIn("Either option alone deletes", text)
        self.assertIn("Smaller deletions and overwritten values are not noticed", text)

    def test_a_wrong_clock_does_not_change_the_order(self):
        names = [self.save_dated(-365), self.save(), self.save("--keep", 2)]
        self.assertEqual(self.names(), names[1:])

    def test_other_jobs_keep_their_backups(self):
        self.assert_survive([self.save("--job", "Weekly") for _ in range(2)])

    def test_a_lost_data_directory(self):
        names = [self.save(), self.save()]
        self.member.kill()
        shutil.rmtree(self.data)
        self.member.start()
        self.assert_survive(names)
        self.assertEqual(len(list(self.location.iterdir())), 1, "the new cluster has the same ID")

    def test_deleted_keys(self):
        for number in range(12):
            self.ctl("put", f"order/{number}", "paid")
        names = [self.save(), self.save()]
        self.ctl("del", "--prefix", "order")
        self.register(5)
        self.assert_survive(names)

    def put_many(self, prefix, count, value, lease=0):
        for first in range(0, count, 100):
            puts = [{"request_put": {"key": b64(f"{prefix}{number}"), "value": b64(value), "lease": lease}}
                    for number in range(first, min(first + 100, count))]
            self.assertEqual(self.member.post("/v3/kv/txn", {"success": puts}, timeout=TIMEOUT)[0], 200)

    def assert_leases_hide_no_loss(self, instances, value):
        self.put_many("/services/", instances, value, int(self.register(0), 16))
        self.put_many("config/", 500, "setting")
        good = self.save()
        self.ctl("del", "--prefix", "config/")
        self.assertIn("fell from 501 to 1,", self.ctl.run("backup", "run", "--keep=1").stderr)
        self.assert_survive([good])

    def test_deleted_keys_among_many_leased_ones(self):
        self.assert_leases_hide_no_loss(12_000, "up")

    def test_deleted_keys_among_large_leased_ones(self):
        self.assert_leases_hide_no_loss(1000, "x" * 10_000)

    def test_leased_keys_that_expire_are_no_data_loss(self):
        lease = self.register(20)
        self.save()
        self.ctl("lease", "revoke", lease)
        self.assertEqual([self.save("--keep", 1)], self.names())

    def test_a_copied_record(self):
        names = [self.save(), self.save()]
        record, export = self.ctl("get", "__backups/default", "--print-value-only"), self.ctl("export")
        self.ctl("del", "--prefix", "", "--yes")
        self.assertEqual(self.ctl("import", stdin=export), "Imported 1 keys\n")
        self.ctl("put", "__backups/default", record)
        self.assert_survive(names)

    def test_a_truncated_backup_displaces_no_good_one(self):
        good = self.save()
        (self.location / self.save()).write_bytes(b"x")
        self.save("--keep", 2)
        self.fetch(good)

    def test_a_rolled_back_data_directory(self):
        self.save()
        self.member.kill()
        shutil.copytree(self.data, self.scratch / "copy")
        self.member.start()
        names = [self.save(), self.save()]
        self.member.kill()
        shutil.rmtree(self.data)
        shutil.move(self.scratch / "copy", self.data)
        self.member.start()
        self.assert_survive(names)

    def test_a_restore(self):
        names = [self.save() for _ in range(3)]
        self.member.kill()
        shutil.rmtree(self.data)
        subprocess.run([SERVER, "snapshot", "restore", self.fetch(names[1]), *self.member.command()[1:]], check=True, capture_output=True)
        self.member.start()
        self.assertEqual(self.ctl("get", "order"), "order\npaid\n")
        self.assert_survive(names)

    def test_only_old_partial_backups_are_discarded(self):
        name = self.save()
        paths = [self.location / f"{one}.part-abcdef" for one in (dated(name, 2), name, Path(name).with_name("other"))]
        for path in paths:
            path.touch()
        self.save()
        self.assertEqual([path.exists() for path in paths], [False, True, True])

    def test_a_foreign_value_in_the_record_is_left_alone(self):
        self.save()
        self.ctl("put", "__backups/default", "mine")
        job = self.ctl.start(self, "backup", "run", "--keep=1", "--interval=1h")
        read_until(job.stderr.fileno(), b"is not a job record")
        self.assertEqual((len(self.names()), self.ctl("get", "__backups/default", "--print-value-only")), (2, "mine\n"))


class Sources(BackupCase):
    def test_only_a_member_with_correct_and_current_data_is_used(self):
        cluster = self.enterContext(Cluster(SERVER, proxied=True))
        bad, cut = cluster.followers()
        leader = cluster.leader()
        cluster.isolate([cut])
        leader.put("written", "later")
        quick = "--command-timeout=2s"
        self.assertIn(b"writtenlater", self.fetch(self.save(quick, ctl=self.client([cut, leader]))).read_bytes())
        self.assertIn("no leader", self.client([cut]).fails(2, "backup", "run", quick))
        cluster.heal()
        cluster.same_everywhere()
        states.diverge(cluster, bad)
        self.assertIn("CORRUPT", self.client([bad]).fails(2, "backup", "run"))
        self.assertIn(states.GOOD_VALUE.encode(), self.fetch(self.save(ctl=self.client([bad, leader]))).read_bytes())
        self.assertEqual(len(self.names()), 2)

    def test_endpoints_of_two_clusters_are_refused(self):
        self.assertIn("different clusters", self.client([self.start_member(), self.start_member()]).fails(1, "backup", "run"))

    def test_a_full_cluster_is_backed_up(self):
        states.exhaust_quota(self.start_member(*states.QUOTA_FLAGS))
        self.assertRegex(self.ctl.fails(8, "backup", "run"), "not recorded .* database space exceeded")
        self.fetch(*self.names())

    def test_authentication(self):
        self.start_member("--bcrypt-cost", "4")
        for command in ("user add root:secret", "user add app:secret", "auth enable"):
            self.ctl(*command.split())
        self.assertIn("log in with --user", self.ctl.fails(1, "backup", "run"))
        self.assertIn("needs the role root", self.ctl.fails(1, "backup", "run", "--user", "app:secret"))
        self.fetch(self.save("--user", "root:secret"))


class LostRecipient(BackupCase):
    def setUp(self):
        super().setUp()
        self.member = self.start_member()
        self.key, self.identity = self.new_key()
        self.encrypted = self.save("--recipient", self.key)

    def assert_refused(self, ctl, *options):
        before = set(self.location.rglob("*"))
        error = ctl.fails(128, "backup", "run", "--keep=1", *options)
        self.assertRegex(error, f"Error: cannot save an unencrypted backup .*{self.encrypted}.*--plaintext")
        self.assertEqual(set(self.location.rglob("*")), before)

    def test_an_unset_or_empty_variable(self):
        self.assert_refused(self.ctl)
        self.assert_refused(self.client([self.member], CONCLAVE_BACKUP_RECIPIENT=""))
        self.assertRegex(self.save("--recipient", self.key), r"\.age$")

    def test_a_location_that_is_not_mounted(self):
        self.location.rename(self.location.with_name("unmounted"))
        self.assertIn("last one was encrypted", self.ctl.fails(128, "backup", "run"))
        self.assertFalse(self.location.exists())

    def test_a_second_schedule_needs_its_own_name(self):
        elsewhere = ("backup", "run", "--location", self.scratch / "plain")
        self.assertIn("needs its own --job", self.ctl.fails(128, *elsewhere))
        self.assertIn("Backup saved", self.ctl(*elsewhere, "--job=plain"))
        self.test_a_location_that_is_not_mounted()

    def test_a_lost_record(self):
        self.ctl("del", "__backups/default")
        self.assert_refused(self.ctl)
        self.assertEqual(self.warnings(), ["job default has completed no backup"])

    def test_a_restored_cluster_with_another_id(self):
        self.member.restore(self.fetch(self.encrypted, "--identity", self.identity))
        self.assertNotEqual(f"{self.ctl.json('get', 'order')['header']['cluster_id']:x}", self.encrypted.partition("/")[0])
        self.assert_refused(self.ctl)

    def test_a_running_job_reports_the_refusal(self):
        job = self.ctl.start(self, "backup", "run", "--interval=1h")
        self.assertIn(b"Error: cannot save an unencrypted backup", read_until(job.stderr.fileno(), b"\n"))
        self.assertEqual(self.names(), [self.encrypted])

    def test_plain_text_must_be_requested_while_an_encrypted_backup_remains(self):
        self.assertRegex(self.save("--plaintext"), r"\.snap$")
        self.assert_refused(self.ctl)
        name = self.save("--keep=1", ctl=self.client([self.member], CONCLAVE_BACKUP_PLAINTEXT="true"))
        self.assertEqual(self.names(), [name])
        self.assertEqual((self.ctl.run("backup", "run").stderr, self.warnings()), ("", []))


class Schedule(BackupCase):
    def findings(self):
        return [f"{one['result']}: {one['finding']}" for one in self.ctl.json("doctor") if one["check"] == "backups"]

    def test_a_restart_repeats_a_recent_backup_only_for_a_new_key(self):
        self.start_member()
        first, second = self.new_key()[0], self.new_key()[0]
        for key, count in ((first, 1), (first, 1), (second, 2)):
            job = self.ctl.start(self, "backup", "run", "--interval", "1h", "--recipient", key)
            read_until(job.stderr.fileno(), b"The next backup is due")
            job.send_signal(signal.SIGTERM)
            self.assertEqual((job.wait(TIMEOUT), len(self.names())), (0, count))

    def test_a_time_in_the_future_is_reported(self):
        self.start_member()
        self.ctl("put", "__backups/early", f"conclave-backup-job 1 {int(time.time()) + 864000} 86400 0 1 -")
        self.assertEqual(self.findings(), ["warning: job early: the last backup is dated 10 days in the future"])

    def test_a_job_outlasts_failures_and_is_missed_when_it_stops(self):
        member = self.start_member()
        self.location.parent.touch()
        job = self.ctl.start(self, "backup", "run", "--interval", "1s", "--keep", 2)
        read_until(job.stderr.fileno(), b"Error: cannot create")
        self.assertEqual(self.findings(), ["warning: job default has completed no backup"])
        self.location.parent.unlink()
        read_until(job.stdout.fileno(), b"Backup deleted")
        self.assertRegex(*self.findings(), r"^ok: job default: the last backup is \d+ s old$")
        job.kill()
        member.kill()
        member.start()
        self.assertEqual(states.metric(member, 'conclave_backup_job_interval_seconds{name="default"}'), 1)
        time.sleep(10)
        eventually(lambda: self.findings()[0].startswith("warning"), TIMEOUT, "the backup is overdue")
        self.assertRegex(*self.findings(), r"the last backup is \d+ s old; one is due every 1 s$")


if __name__ == "__main__":
    unittest.main()
