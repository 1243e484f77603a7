"""What doctor reports for real members in each state, and for a mock member's figures that are hard to provoke."""
import json
import os
import tempfile
import time
import unittest
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import member_states as states
from accounts import FAST_HASHES, call, enable_auth, password
from cluster import Cluster, eventually
from ctl_harness import SERVER, TIMEOUT, Ctl, etcd_program, url
from mock_members import mock_members
from server import Server, b64

CHECKS = ["quorum", "alarms", "lag", "disk", "space", "versions", "certificates", "access", "backups", "clients"]


def doctor(members, *options, code=0):
    """Returns the findings as {check: "result: finding -> advice\n..."}."""
    done = Ctl(members).run("doctor", "-w", "json", *options, code=code)
    report = {}
    for row in json.loads(done.stdout):
        report[row["check"]] = report.get(row["check"], "") + f"{row['result']}: {row['finding']} -> {row['advice']}\n"
    return report


class RealMembers(unittest.TestCase):
    def test_healthy_cluster_then_a_diverged_member_then_its_removal(self):
        with Cluster(SERVER, 3) as cluster:
            first, second, third = cluster
            report = doctor([first])  # finds the others by their advertised URLs
            self.assertEqual(list(report), CHECKS)
            self.assertRegex(report["quorum"], r"^ok: 3 of 3 voting members serve reads; the leader is m\d")
            self.assertRegex(report["versions"], r"^ok: Conclave \d\S+ -> \n$")
            for check in ("alarms", "lag", "certificates", "access"):
                self.assertRegex(report[check], "^ok: ")
            self.assertRegex(report["backups"], "^warning: no checked member makes scheduled backups -> Set --backup-dir")
            doctor([first], "--strict", code=1)

            states.diverge(cluster, third)
            third_id = f"{int(third.member_id):x}"
            output = Ctl([third]).run("doctor", "--command-timeout=3s", code=1).stdout
            print(output)
            self.assertRegex(output, r"warning +quorum +2 of 3 voting members serve reads")
            self.assertRegex(output, r"critical +quorum +m2 does not serve reads")
            self.assertRegex(output, r"critical +alarms +CORRUPT on m2: its data differs from that of the majority\n"
                                     rf" +-> Replace the member: run conclavectl member remove {third_id}")
            eventually(lambda: Ctl([first, second]).run("member", "remove", third_id, code=None).returncode == 0,
                       TIMEOUT, "the member is removed")
            eventually(lambda: not states.alarms(first) and not states.alarms(second), TIMEOUT, "the alarm clears")
            self.assertRegex(doctor([first])["alarms"], "^ok: ")

    def test_stopped_members_and_a_foreign_endpoint(self):
        with Cluster(SERVER, 3) as cluster, Cluster(SERVER, 1) as other:
            leader, (first, second) = cluster.leader(), cluster.followers()
            self.assertIn(f"critical: endpoint {url(other.leader())} is not a member of this cluster",
                          doctor([leader, *other], code=1)["quorum"])
            first.kill()
            quorum = doctor([leader], "--command-timeout=3s")["quorum"]
            self.assertRegex(quorum, "^warning: 2 of 3 .* cannot lose another member")
            self.assertIn(f"warning: {first.name} was not checked: {url(first)}", quorum)
            second.kill()
            eventually(lambda: not cluster.leader_now(), TIMEOUT, "the leader steps down")
            quorum = doctor([leader], "--command-timeout=2s", code=1)["quorum"]
            self.assertRegex(quorum, '^critical: 0 of 3 .* a quorum needs 2 -> .*"Quorum loss"')
            self.assertNotIn("member remove", quorum)
            self.assertIn("cannot inspect the cluster", Ctl([first]).fails(2, "doctor", "--command-timeout=200ms"))

    def test_a_split_cluster(self):
        with Cluster(SERVER, 3) as cluster:
            forced, *majority = cluster
            forced.kill()
            forced.flags.append("--force-new-cluster")
            forced.start()
            for member in majority:
                member.wait_ready()
            for members in ([forced, *majority], [*majority, forced]):
                self.assertRegex(doctor(members, code=1)["quorum"], "^critical: .* follow different leaders")

    def test_history_that_can_fill_the_quota(self):
        with Cluster(SERVER, 1, flags=["--auto-compaction-before-quota=false"]) as cluster:
            self.assertRegex(doctor(cluster)["space"],
                             "warning: m0: history can fill the quota .* -> Remove --auto-compaction-before-quota=false")
        for flags in ([], ["--auto-compaction-before-quota=false", "--quota-backend-bytes=-1"]):
            with Cluster(SERVER, 1, flags=flags) as cluster:
                self.assertNotIn("history", doctor(cluster)["space"])

    def test_quota_alarm(self):
        with Cluster(SERVER, 1, flags=[*states.QUOTA_FLAGS, "--auto-compaction-before-quota=false"]) as cluster:
            (member,) = cluster
            states.exhaust_quota(member)
            report = doctor(cluster, code=1)
            print(Ctl(cluster).run("doctor", code=1).stdout)
            self.assertRegex(report["alarms"], "^critical: NOSPACE on m0: the cluster rejects writes -> .*compaction")
            self.assertRegex(report["space"], r"^warning: m0: .* of the 1.0 MB quota in use")
            states.free_quota(member)
            report = doctor(cluster)
            self.assertEqual([report[check][:3] for check in ("alarms", "space")], ["ok:", "ok:"])

    def test_backups(self):
        directory = os.path.join(self.enterContext(tempfile.TemporaryDirectory()), "backups")
        with Cluster(SERVER, 1, flags=["--backup-dir", directory, "--backup-interval", "1s"]) as cluster:
            (member,) = cluster
            states.await_backup(member)
            self.assertRegex(doctor(cluster)["backups"], r"^ok: the last backup is \d+ s old, on m0 -> \n"
                             "warning: m0: the only backups are on the data disk")
            with states.failing_backups(member, directory):
                def overdue():
                    time.sleep(1)
                    return "is due" in (found := doctor(cluster)["backups"]) and found
                self.assertRegex(eventually(overdue, TIMEOUT, "the backup is overdue"),
                                 r"^warning: m0: the last backup is \d+ s old; one is due every 1 s -> .*--backup-dir")
                print(Ctl(cluster)("doctor"))

    def test_certificates(self):
        with Cluster(SERVER, 1, tls=True) as cluster:
            cert, key = cluster.authority.anonymous
            report = doctor(cluster, "--cacert", cluster.authority.cert, "--cert", cert, "--key", key)
            self.assertIn("warning: m0: the cert file of the peer port expires in 24 h", report["certificates"])

    def test_slow_syncs_after_many_fast_ones(self):
        server = Server(SERVER)
        hold = Path(server.folder, "disk.syncs")
        server.environment = {"LD_PRELOAD": os.environ["TEST_STUCK_DISK"], "STUCK_DISK": str(hold.with_suffix("")),
                              "ASAN_OPTIONS": os.environ.get("ASAN_OPTIONS", "") + ":verify_asan_link_order=0"}
        with server, ThreadPoolExecutor(1) as pool:
            for _ in range(8000):
                call(server, "kv/put", key=b64("k"))
            for _ in range(8):
                hold.touch()
                put = pool.submit(call, server, "kv/put", key=b64("k"))
                time.sleep(0.5)
                hold.unlink()
                put.result()
            self.assertRegex(doctor([server])["disk"], r"^warning: m0: the 99th percentile of WAL syncs is \d{3,} ms")

    def test_without_a_login(self):
        with Cluster(SERVER, 3, flags=FAST_HASHES) as cluster:
            enable_auth(*cluster)
            first, *others = cluster
            for options in ([], ["--user=root:wrong"]):
                report = doctor([first], *options, code=1)
                self.assertEqual(list(report), ["login", *CHECKS])
                self.assertIn(f"critical: the login failed on {url(first)}: etcdserver: ", report["login"])
                self.assertIn(f"ok: {url(first)} passes /health", report["quorum"])
                self.assertEqual([report[check].split(":")[0] for check in ("alarms", "lag", "space", "versions")],
                                 ["unknown", "unknown", "ok", "ok"])
            for member in others:
                member.kill()
            report = doctor(cluster, f"--user=root:{password('root')}", "--command-timeout=3s", code=2)
            self.assertIn(f"the login failed on {url(first)}", report["login"])
            self.assertIn(f"critical: {url(first)} fails /health", report["quorum"])
            self.assertIn(f"warning: {url(others[0])} was not checked", report["quorum"])

    def test_etcd(self):
        with Cluster(etcd_program(), 1) as cluster:
            report = doctor(cluster)
            self.assertRegex(report["quorum"], "^warning: 1 of 1 .* Run three members")
            self.assertRegex(report["versions"], r"^ok: etcd 3\.")
            self.assertRegex(report["space"], "^ok: .* of the 2.1 GB quota in use")
            self.assertRegex(report["access"], "^unknown: ")
            self.assertRegex(report["backups"], "^unknown: ")


class MockMembers(unittest.TestCase):
    def test_members_that_report_only_syncs_since_their_start(self):
        degraded, recovered, idle = mock_members(self, 3)
        fast = {"0.004": 8000, "0.256": 8000, "0.512": 8000, "+Inf": 8000}
        degraded.syncs, degraded.syncs_per_scrape = dict(fast), {"0.512": 6, "+Inf": 6}
        recovered.syncs, recovered.syncs_per_scrape = fast | {"0.004": 0, "0.256": 0}, fast
        idle.syncs = dict(recovered.syncs)
        findings = [line.split(" -> ")[0] for line in doctor([degraded])["disk"].splitlines()]
        self.assertEqual(findings, ["warning: n1: the 99th percentile of WAL syncs is 510 ms",
                                    "unknown: n3 reported no recent WAL sync, although others did"])

    def test_recent_syncs_replace_those_since_the_start(self):
        [member] = mock_members(self, 1)
        member.syncs = {"0.256": 0, "+Inf": 8000}
        for fast, slow, result in ((50, 0, "ok"), (0, 0, "unknown"), (50, 2, "unknown"), (50, 3, "warning"), (597, 3, "ok")):
            member.metrics = "".join(f'conclave_wal_recent_syncs{{max_seconds="{bound}"}} {count}\n'
                                     for bound, count in (("0.004", fast), ("0.256", fast), ("+Inf", fast + slow)))
            self.assertRegex(doctor([member])["disk"], f"^{result}: ")

    def test_a_duplicate_id_is_reported_until_its_member_is_replaced(self):
        first, _ = mock_members(self, 2)
        first.metrics = 'conclave_peer_duplicate_id_total{From="2"} 1\nconclave_peer_duplicate_id_total{From="9"} 1'
        quorum = doctor([first])["quorum"]
        self.assertIn("member ID 2", quorum)
        self.assertNotIn("member ID 9", quorum)

    def test_backups_on_the_data_disk(self):
        first, second = mock_members(self, 2)
        idle = 'conclave_build_info{version="0.5.0"} 1\nconclave_backup_interval_seconds 3600\n'
        saved = f"{idle}conclave_backup_last_success_timestamp_seconds {time.time()}\n"
        disk = "conclave_backup_on_data_disk {}\n".format
        job = 'conclave_backup_job_last_success_timestamp_seconds{{name="j"}} {}\n'.format
        warning = "warning: {}: the only backups are on the data disk, so losing that disk loses both".format
        first.metrics = saved + disk(1)
        for metrics, expected in (
                (idle, [warning("n1")]), (saved + disk(1), [warning("n1, n2")]), (saved + disk(0), []),
                (idle + "conclave_backup_last_success_timestamp_seconds 0\n" + disk(0), [warning("n1")]),
                (idle + job(time.time()), []), (idle + job(0), [warning("n1")]),
                (saved, ["unknown: n2: this release does not report which disk holds the backups"])):
            second.metrics = metrics
            findings = [line.split(" -> ")[0] for line in doctor([first])["backups"].splitlines()]
            self.assertEqual([finding for finding in findings if "disk" in finding], expected, metrics)

    def test_a_login_that_hangs(self):
        [member] = mock_members(self, 1)
        member.login_hangs, member.metrics = True, AILING
        report = doctor([member], "--user=a:b", "--command-timeout=2s", code=2)
        self.assertIn("critical: the login failed", report["login"])
        self.assertIn("only 50 MB are free", report["space"])

    def test_a_stalled_member(self):
        first, _, third = mock_members(self, 3)
        third.stalled = True
        for login, reason in (([], "the store has made no progress for 12 s"), (["--user=a:b"], "no progress in the store")):
            for endpoint, name, code in ((first, "n3", 1), (third, url(third), 2)):
                report = doctor([endpoint], *login, "--command-timeout=2s", code=code)
                self.assertIn(f"critical: {name} is stalled: {reason} -> ", report["quorum"])
                self.assertEqual("login" in report, bool(login))
                self.assertNotIn("ok: ", report["disk"])

    def test_a_stalled_majority(self):
        first, *others = mock_members(self, 3)
        for member in others:
            member.stalled = True
        self.assertRegex(doctor([first], "--command-timeout=2s", code=1)["quorum"],
                         "^critical: 1 of 3 voting members serve reads, and 2 stalled; writes may fail -> Repair ")

    def test_figures(self):
        healthy, server = mock_members(self, 2)
        healthy.index, healthy.metrics, healthy.syncs_per_scrape = "9000", HEALTHY, {"0.008": 199, "+Inf": 200}
        server.index, server.metrics, server.syncs_per_scrape = "3000", AILING, {"0.016": 9810, "0.032": 10000, "+Inf": 10000}
        report = doctor([server], code=1)
        findings = [line.split(" -> ")[0] for check in CHECKS[2:] for line in report[check].splitlines()]
        self.assertEqual(findings, [
            "warning: n2 is 6000 entries behind",
            "warning: n2: the 99th percentile of WAL syncs is 24 ms",
            "warning: n2: 300 MB of the database file are free pages",
            "warning: n2: only 50 MB are free on its disk",
            "warning: versions differ: Conclave 0.2.0 on n1; Conclave 0.3.0 on n2",
            "critical: n2: the ca file of the client port expired 3 days ago",
            "warning: n2: a TLS file of the peer port is unusable",
            "warning: n2: any host that reaches the client port can read and change all data",
            "warning: n2: every backup has failed",
            "unknown: n1, n2: cannot list the clients: this needs a Conclave release after 0.4.0, and a proxy must forward /v3/clients/"])


HEALTHY = f"""conclave_build_info{{version="0.2.0"}} 1
conclave_open_listeners{{reason="client_without_authentication"}} 0
conclave_tls_expiry_timestamp_seconds{{file="ca",port="client"}} {time.time() + 90 * 86400}
"""
AILING = f"""# HELP a comment
unreadable{{ 1
conclave_build_info{{version="0.3.0"}} 1
conclave_open_listeners{{reason="client_without_authentication"}} 1
conclave_tls_expiry_timestamp_seconds{{file="ca",port="client"}} {time.time() - 3 * 86400}
conclave_tls_reload_failing{{port="peer"}} 1
conclave_disk_available_bytes{{directory="data"}} 9e9
conclave_disk_available_bytes{{directory="wal"}} 5e7
conclave_backup_last_success_timestamp_seconds 0
conclave_backup_failures_total 2
etcd_mvcc_db_total_size_in_bytes 4e8
etcd_mvcc_db_total_size_in_use_in_bytes 1e8
"""

if __name__ == "__main__":
    unittest.main()
