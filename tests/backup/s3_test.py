"""Backups in MinIO and SeaweedFS, directly and through a proxy that injects faults."""
import functools
import random
import re
import shutil
import signal
import ssl
import subprocess
import tempfile
import threading
import time
import unittest
from pathlib import Path

from backup_case import BackupCase, flipped
from certificates import Authority
from ctl_harness import CTL, SERVER, TIMEOUT, read_until
from s3_proxy import Exchange, proxy
from s3_servers import ACCESS_KEY, SECRET_KEY, Minio, Seaweed
from server import Server, b64

SECOND_PART, COMPLETION = r"PUT .*partNumber=2", r"POST .*uploadId"
large = Server(SERVER)  # its snapshot has three parts, and over 256 chunks of age


def setUpModule():
    unittest.enterModuleContext(large)
    for number in range(18):
        request = {"key": b64(str(number)), "value": b64(random.Random(number).randbytes(1_000_000))}
        assert large.post("/v3/kv/put", request, timeout=TIMEOUT)[0] == 200


class AnyServer:
    @classmethod
    def setUpClass(cls):
        cls.s3 = cls.enterClassContext(cls.kind(cls.enterClassContext(tempfile.TemporaryDirectory())))

    def setUp(self):
        super().setUp()
        self.prefix = self.scratch.name
        self.environment |= self.s3.environment | {"CONCLAVE_BACKUP_LOCATION": f"s3://{self.s3.bucket}/{self.prefix}"}
        self.ctl = self.client([large])
        self.ctl("del", "--prefix", "__backups/")  # the job records of earlier tests

    def fault(self, pattern, action, times=1):
        """Returns the option for a proxy that applies `action` to the first matching requests."""
        hits = self.hits = []

        def script(exchange):
            if len(hits) >= times or not re.match(pattern, f"{exchange.command} {exchange.path}"):
                return exchange.relay()
            hits.append(exchange.path.removeprefix(f"/{self.s3.bucket}/").partition("?")[0])
            return action(exchange)

        self.addCleanup(lambda: self.assertTrue(hits, f"no request matched {pattern}"))
        return "--s3-endpoint=" + self.enterContext(proxy(self.s3.port, script))

    def has_upload(self, key):
        return b"<Upload>" in self.s3.request("GET", f"?prefix={key.replace('/', '%2F')}&uploads=")

    def test_encryption_a_wrong_key_and_a_corrupt_object(self):
        public, identity = self.new_key()
        good, name = self.save(), self.save("--recipient", public)
        stored = self.s3.request("GET", f"{self.prefix}/{name}")
        plain = subprocess.check_output(["age", "-d", "-i", identity], input=stored)
        self.assertTrue(self.fetch(name, "--identity", identity).read_bytes() == plain)
        self.assertIn("another key", self.fetch_error(1, name, "--identity", self.new_key()[1]))
        self.s3.request("PUT", f"{self.prefix}/{name}", flipped(stored, 9_000_000))
        self.assertIn("corrupt", self.fetch_error(3, name, "--identity", identity))
        self.fetch(good)

    def test_wrong_credentials_and_a_missing_bucket(self):
        member = self.start_member()
        good = self.save()
        for variable in ("AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY"):
            error = self.client([member], **{variable: "mistyped"}).fails(1, "backup", "run", "--keep", 1)
            self.assertRegex(error, "^Error: .* 403, .*check the S3 credentials")
        self.assertIn("NoSuchBucket", self.ctl.fails(1, "backup", "run", "--location", "s3://absent"))
        self.assertEqual(self.names(), [good])

    def test_both_addressing_styles_with_an_unusual_prefix(self):
        self.environment["CONCLAVE_BACKUP_LOCATION"] += "//a b+c=d&é%20~/"
        self.start_member()
        self.save()
        name = self.save("--keep=1", "--s3-addressing=Virtual", f"--s3-endpoint=http://s3.localhost:{self.s3.port}/")
        self.assertEqual(self.names(), [name])
        self.fetch(name)

    def test_a_plus_sign_with_a_libcurl_that_would_sign_it_as_a_space(self):
        libraries = str(Path(shutil.which("minio")).parents[1] / "lib")  # programs.txt selects the version
        self.environment |= {"LD_LIBRARY_PATH": libraries, "CONCLAVE_BACKUP_LOCATION": f"s3://{self.s3.bucket}/{self.prefix}/a+b"}
        self.ctl = self.client([large])
        self.ctl("del", "--prefix", "__backups/")  # the job records of earlier tests
        self.assertIn(f"{libraries}/libcurl.so", subprocess.check_output(["ldd", CTL], env=self.ctl.env, text=True))
        self.fetch(self.save())

    def test_two_clusters_and_1500_existing_objects(self):
        self.start_member()
        other = [self.save(), self.save()]
        self.start_member()
        cluster = self.save().partition("/")[0]
        self.s3.request("PUT", f"{self.prefix}/{cluster}/20200101T000000Z-r1-0000[0001-1500].snap", b"x")
        newest = self.save("--keep", 1)  # finds its predecessor on the second page
        existing = [f"{cluster}/20200101T000000Z-r1-{number:08}.snap" for number in range(1, 1501)]
        self.assertCountEqual(self.names(), [*existing, *other, newest])

    def test_a_cut_upload_is_aborted_and_deletes_nothing(self):
        good = self.save()
        cut = self.fault(SECOND_PART, lambda exchange: exchange.rfile.read(100_000), times=100)
        self.assertIn("Error: PUT ", self.ctl.fails(1, "backup", "run", "--keep=1", cut))
        self.assertEqual((len(self.hits), self.has_upload(self.hits[0]), self.names()), (6, False, [good]))
        self.fetch(good)

    def test_a_signal_aborts_the_upload(self):
        reached = threading.Event()
        job = self.ctl.start(self, "backup", "run", self.fault(SECOND_PART, lambda exchange: (reached.set(), exchange.rfile.read())))
        self.assertTrue(reached.wait(TIMEOUT) and self.has_upload(self.hits[0]))
        job.send_signal(signal.SIGTERM)
        self.assertEqual((job.wait(TIMEOUT), self.has_upload(self.hits[0]), self.names()), (5, False, []))

    def test_lost_responses_and_changed_bytes(self):
        for pattern, action in ((COMPLETION, Exchange.forward), (r"PUT .*sha256", Exchange.forward),
                                (SECOND_PART, lambda exchange: exchange.respond(*exchange.forward(flipped(exchange.read(), 9))))):
            with self.subTest(pattern):
                self.fetch(self.save(self.fault(pattern, action)))

    def test_an_object_that_appears_meanwhile_is_not_overwritten(self):
        def overtake(exchange):
            self.s3.request("PUT", self.hits[0], b"first")
            exchange.relay()

        self.assertIn("PreconditionFailed", self.ctl.fails(1, "backup", "run", self.fault(COMPLETION, overtake)))
        self.assertEqual(self.s3.request("GET", self.hits[0]), b"first")


class OnSeaweed(AnyServer, BackupCase):
    kind = Seaweed

    def test_only_old_uploads_of_this_cluster_are_discarded(self):
        self.start_member()
        name = self.save()
        old = re.sub(r"/\d{4}", "/2020", name)
        keys = [f"{self.prefix}/{one}" for one in (old, name + ".age", re.sub(".*/", "abc/", old))]
        for key in keys:
            self.s3.request("POST", f"{key}?uploads=")
        self.save()
        self.assertEqual(list(map(self.has_upload, keys)), [False, True, True])


class OnMinio(AnyServer, BackupCase):
    kind = Minio

    def test_temporary_failures_are_retried(self):
        for number, (pattern, action) in enumerate((
                (COMPLETION, lambda exchange: exchange.refuse(200, "InternalError")),
                (COMPLETION, lambda exchange: (exchange.read(), exchange.respond(200, b"  "))),
                (COMPLETION, lambda exchange: exchange.refuse(501, "NotImplemented")),
                (SECOND_PART, lambda exchange: exchange.refuse(503, "SlowDown")),
                (SECOND_PART, lambda exchange: exchange.rfile.read()))):
            with self.subTest(number):
                self.fetch(self.save("--stall-timeout=2s", self.fault(pattern, action)))

    def test_a_slow_upload_outlasts_the_stall_timeout(self):
        def slowly(exchange):
            pieces = []
            for _ in range(32):
                time.sleep(0.25)
                pieces.append(exchange.rfile.read(exchange.length // 32))
            exchange.respond(*exchange.forward(b"".join(pieces)))

        self.fetch(self.save("--stall-timeout=6s", self.fault(SECOND_PART, slowly, times=100)))
        self.assertEqual(len(self.hits), 1)

    def test_a_download_continues_after_each_cut(self):
        cut = self.fault(r"GET [^?]*snap$", lambda exchange: exchange.respond(*exchange.forward(), cut_at=2_500_000), times=100)
        self.fetch(self.save(), cut)
        self.assertEqual(len(self.hits), 8)

    def test_failures_say_what_happened(self):
        self.start_member()
        good = self.save()
        endless = b"<ListBucketResult><IsTruncated>true</IsTruncated></ListBucketResult>"
        for message, command, pattern, action in (
                ("set --s3-region eu-west-1", "list", "GET", lambda e: e.refuse(400, "Malformed", "<Region>eu-west-1</Region>")),
                ("continuation token", "list", "GET", lambda e: e.respond(200, endless)),
                ("does not list it", "run --keep=1 --stall-timeout=2s", "PUT", lambda e: (e.read(), e.respond(200, b""))),
                ("requests of 8 MiB", "run --keep=1", "PUT", lambda e: e.refuse(413, ""))):
            self.assertIn(message, self.ctl.fails(1, "backup", *command.split(), self.fault(pattern, action)))
        self.fetch(good)

    def test_a_cluster_that_is_emptied_during_the_upload_keeps_its_backups(self):
        self.start_member()
        empty = self.fault("PUT", lambda exchange: (self.ctl("del", "--prefix", "", "--yes"), exchange.relay()))
        self.save()
        self.assertIn("lost data meanwhile", self.ctl.fails(8, "backup", "run", "--keep=1", empty))
        self.save("--keep=1")
        self.assertEqual(len(self.names()), 3)

    def test_a_refused_deletion_or_checksum_file_does_not_stop_retention(self):
        self.start_member()
        refuse = functools.partial(Exchange.refuse, status=403, code="AccessDenied")
        held, _ = self.save(), self.save(self.fault("PUT .*sha256", refuse))
        self.assertIn("retention failed", self.ctl.fails(8, "backup", "run", "--keep=1", self.fault("DELETE", refuse)))
        self.assertEqual(self.names()[:-1], [held])

    def test_an_upload_outlasts_a_member_restart_and_an_empty_credentials_file(self):
        member, path = self.start_member(), self.scratch / "credentials"
        path.write_text(f"aws_access_key_id: {ACCESS_KEY} # comment\naws_secret_access_key={SECRET_KEY}")
        restart = threading.Timer(4, member.start)
        fault = self.fault("PUT", lambda exchange: (path.write_text(""), member.kill(), restart.start(), exchange.relay()))
        self.addCleanup(restart.join)
        self.fetch(self.save("--command-timeout=3s", "--s3-credentials", path, fault))

    def test_a_private_ca(self):
        authority = Authority(self.scratch)
        tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        tls.load_cert_chain(*authority.member)
        endpoint = "--s3-endpoint=" + self.enterContext(proxy(self.s3.port, Exchange.relay, tls))
        self.assertIn("for a private CA, set --s3-cacert", self.ctl.fails(1, "backup", "run", endpoint))
        self.fetch(self.save(endpoint, "--s3-cacert", authority.cert))

    def test_a_running_job_reads_a_renewed_session_token(self):
        response = self.s3.curl("POST", "", b"Action=AssumeRole&Version=2011-06-15", "sts").stdout.decode()
        key, secret, token = (re.search(f"<{name}>(.*?)<", response)[1] for name in ("AccessKeyId", "SecretAccessKey", "SessionToken"))
        path = self.scratch / "credentials"
        path.write_text(f"\ufeff[default]\r\naws_access_key_id={ACCESS_KEY}\r\naws_secret_access_key={SECRET_KEY}\r\n"
                        f"[ backup ] # comment\r\nAWS_ACCESS_KEY_ID = {key}\r\naws_secret_access_key = \"{secret}\"\r\n")
        ctl = self.client([self.start_member()], AWS_PROFILE="backup")
        job = ctl.start(self, "backup", "run", "--interval=1s", "--s3-credentials", path)
        read_until(job.stderr.fileno(), b"check the S3 credentials")
        with path.open("a") as file:
            file.write(f"aws_session_token = {token}")
        read_until(job.stdout.fileno(), b"Backup saved")
        variables = self.client(AWS_ACCESS_KEY_ID=key, AWS_SECRET_ACCESS_KEY=secret, AWS_SESSION_TOKEN=token + "\n")
        self.assertTrue(variables.json("backup", "list"))


if __name__ == "__main__":
    unittest.main()
