"""The stored files: names, checksums, encryption, and what fetch refuses."""
import hashlib
import random
import re
import shutil
import socket
import subprocess
import unittest
from pathlib import Path

from backup_case import BackupCase, flipped
from ctl_harness import SERVER
from terminal import Terminal

GOLDEN = Path(__file__).resolve().parents[1] / "golden" / "backup-job-1"


class Files(BackupCase):
    def test_a_backup_is_named_and_checked_as_documented(self):
        self.start_member()
        name = self.save("--key-prefix", "ignored/")
        cluster = self.ctl.json("get", "order")["header"]["cluster_id"]
        self.assertRegex(name, rf"^{cluster:x}/\d{{8}}T\d{{6}}Z-r3-[0-9a-f]{{8}}\.snap$")
        path = self.location / name
        subprocess.run(["sha256sum", "--quiet", "-c", f"{path}.sha256"], cwd=path.parent, check=True)
        self.assertEqual(path.stat().st_mode & 0o777, 0o600)
        self.assertEqual(self.fetch(name).read_bytes(), path.read_bytes())
        self.assertRegex(self.ctl("get", "__backups/default", "--print-value-only"),
                         rf"^conclave-backup-job 1 \d{{10}} 86400 1 2 - [0-9a-f]{{8}} 0 0\n\n{name[-13:-5]}:{path.stat().st_size}\n\n$")

    def test_two_installations_with_one_cluster_id_have_different_origins(self):
        member = self.start_member()
        names = [self.save(), self.save()]
        member.kill()
        shutil.rmtree(Path(member.folder, "data"))
        member.start()
        names += [self.save(), self.save("--origin", " EU-West ")]
        self.assertEqual(len(list(self.location.iterdir())), 1)
        listed = {line.split(", ")[0]: line.split(", ")[-1] for line in self.ctl("backup", "list").splitlines()}
        first, same, other, labeled = (listed[name] for name in names)
        self.assertRegex(first, rf"^{re.escape(socket.gethostname().lower())}_default_[0-9a-f]{{8}}$")
        self.assertEqual((same, labeled), (first, f"eu-west_default_{other[-8:]}"))
        self.assertNotEqual(first, other)
        self.assertEqual({backup["name"]: backup["origin"] for backup in self.ctl.json("backup", "list")}, listed)
        self.assertIn(f"Origin of the backup: {other}", self.ctl.run("backup", "fetch", names[2], self.scratch / "file").stderr)
        self.assertEqual(len(self.ctl.json("backup", "run", "--origin", "o" * 104, "--job", "j" * 63)["saved"]["origin"]), 177)
        self.assertEqual(len(list(self.location.glob("*/*.origin"))), 5)

    def test_a_terminal_shows_progress(self):
        self.environment["TERM"] = "xterm"
        self.start_member()
        Terminal(self, self.ctl, "backup", "fetch", self.save(), self.scratch / "file").expect("100%")
        terminal = Terminal(self, self.ctl, "backup", "run")
        terminal.expect("100%")
        self.assertEqual(terminal.wait(), 0)

    def test_age_opens_a_backup_with_each_key(self):
        self.start_member()
        self.ctl("put", "large", stdin="x" * 300_000)
        keys = [self.new_key(), self.new_key()]
        name = self.save("--recipient", f" {keys[0][0]}, {keys[1][0].upper()}\r\n")
        self.assertNotIn(b"orderpaid", (self.location / name).read_bytes())
        status = subprocess.run([SERVER, "snapshot", "status", self.location / name], capture_output=True, check=False)
        self.assertIn(b"is encrypted", status.stderr)
        for _, identity in keys:
            plain = subprocess.check_output(["age", "-d", "-i", identity, self.location / name])
            self.assertIn(b"orderpaid", plain)
            identity.write_text("\ufeff" + identity.read_text().splitlines()[-1] + " \r\n")
            self.assertEqual(self.fetch(name, "--identity", identity).read_bytes(), plain)
        self.assertIn("pass the private key's file with --identity", self.fetch_error(128, name))
        self.assertIn("encrypted to another key", self.fetch_error(1, name, "--identity", self.new_key()[1]))

    def test_fetch_opens_what_age_encrypts_around_chunk_boundaries(self):
        public, identity = self.new_key()
        self.location.mkdir(parents=True)
        for size in (65535, 65536, 65537, 131072):
            content = random.Random(size).randbytes(size - 32)
            content += hashlib.sha256(content).digest()
            subprocess.run(["age", "-r", public, "-o", self.location / "file.age"], input=content, check=True)
            self.ctl("backup", "fetch", "file.age", self.scratch / str(size), "--identity", identity)
            self.assertEqual((self.scratch / str(size)).read_bytes(), content)

    def test_corruption_is_found_without_the_checksum_file(self):
        self.start_member()
        self.ctl("put", "large", stdin="x" * 150_000)
        public, identity = self.new_key()
        for name in (self.save(), self.save("--recipient", public)):
            path = self.location / name
            good = path.read_bytes()
            Path(f"{path}.sha256").write_text("0" * 64)
            self.assertIn("differs from its .sha256", self.fetch_error(3, name, "--identity", identity))
            Path(f"{path}.sha256").unlink()
            self.fetch(name, "--identity", identity)
            first_chunk_end = 184 + 65552
            for bad in (b"", good[:100], good[:first_chunk_end], good[:-1], good + b"\0",
                        *(flipped(good, offset) for offset in (0, 140, 170, 70_000, -1))):
                path.write_bytes(bad)
                self.assertIn("corrupt or truncated", self.fetch_error(3, name, "--identity", identity))

    def test_fetch_returns_only_the_named_backup_and_replaces_nothing(self):
        self.start_member()
        first, second = self.save(), self.save()
        existing = self.fetch(first)
        self.assertIn("already exists", self.ctl.fails(6, "backup", "fetch", second, existing))
        self.assertEqual(existing.read_bytes(), (self.location / first).read_bytes())
        existing.rename(self.location / second)
        self.assertIn("holds another snapshot: revision 3", self.fetch_error(3, second))
        self.assertIn("no such backup", self.fetch_error(1, "latest"))
        self.assertIn("relative to the location", self.fetch_error(128, f"../backups/{first}"))

    def test_bad_options_are_refused_before_anything_is_stored(self):
        self.start_member()
        public, identity = self.new_key()
        secret = identity.read_text().split()[-1]
        for code, message, *options in (
                (128, "typing errors", "--recipient", public[:-1] + ("q" if public[-1] != "q" else "p")),
                (128, "this is a private key", "--recipient", secret),
                (128, "--recipient is empty", "--recipient", ""),
                (128, "at least 1s", "--interval", "0"),
                (128, "--job", "--job", "a/b"),
                (128, "--origin: expected", "--origin", "a/b"),
                (128, "cannot be combined", "--plaintext", "--recipient", public),
                (4, '"gs:" is not supported', "--location", "gs://bucket"),
                (4, '"s3:" is not supported', "--location", "s3:/bucket"),
                (128, "--s3-endpoint", "--location", "s3://host:9000/bucket"),
                (128, "ambiguous", "--location", "bucket/prefix", "--s3-endpoint", "http://127.0.0.1:1"),
                (128, "ambiguous", "--location", "~/backups"),
                (128, "no S3 credentials", "--location", "s3://bucket")):
            error = self.ctl.fails(code, "backup", "run", *options)
            self.assertIn(message, error)
            self.assertNotIn(secret, error)
        self.assertNotIn(secret, self.fetch_error(128, "file.age", "--identity", secret))
        self.assertIn("RECIPIENTS is ignored", self.client(CONCLAVE_BACKUP_RECIPIENTS=public).fails(128, "backup", "run", "--job=/"))
        self.assertIn("No such file or directory", self.ctl.fails(6, "backup", "list"))
        self.assertEqual(self.ctl("get", "--prefix", "__"), "")

    def test_golden_files(self):
        self.start_member()
        self.location.mkdir(parents=True)
        subprocess.run(["tar", "-xf", GOLDEN / "location.tar.xz", "-C", self.location], check=True)
        self.assertEqual(self.ctl("backup", "list"), (GOLDEN / "list.txt").read_text())
        for name in self.names():
            self.assertIn(b"orderpaid", self.fetch(name, "--identity", self.location / "test.key").read_bytes())
        record = (GOLDEN / "record.txt").read_text()
        for _ in range(4):  # the version in the record
            self.ctl("put", "__backups/default", record)
        name = self.save("--plaintext")
        job_id = next(self.location.glob(f"{name}_*.origin")).stem[-8:]
        self.assertEqual(self.ctl("get", "__backups/default", "--print-value-only").split()[3:],
                         ["43200", "1", "6", "-", job_id, "0", "0", *record.split()[7:],
                          f"{name[-13:-5]}:{(self.location / name).stat().st_size}"])

    def test_golden_files_with_origins(self):
        golden = GOLDEN.with_name("backup-job-1-origin")
        self.start_member()
        self.location.mkdir(parents=True)
        subprocess.run(["tar", "-xf", golden / "location.tar.xz", "-C", self.location], check=True)
        self.assertEqual(self.ctl("backup", "list"), (golden / "list.txt").read_text())
        record = (golden / "record.txt").read_text()
        for _ in range(int(record.split()[5])):  # the version in the record
            self.ctl("put", "__backups/default", record)
        self.assertEqual(self.warnings()[-1], "job default: retention did not complete in the last run")
        saved = self.ctl.json("backup", "run", "--origin=new", "--plaintext")["saved"]
        self.assertEqual(saved["origin"], f"new_default_{record.split()[7]}")


if __name__ == "__main__":
    unittest.main()
