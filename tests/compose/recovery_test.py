"""The procedures of docs/operate/compose.md as written, and the image's users and volumes. Needs a Docker engine.

    recovery_test.py [--image NAME] [TEST...]
"""
import contextlib
import json
import os
import pty
import re
import select
import shutil
import subprocess
import tempfile
import threading
import unittest
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from pathlib import Path

from compose_test import (
    NAMES,
    ROOT,
    Compose,
    age_certificates,
    call,
    credentials,
    inspect,
    prepare_image,
    run,
    says_well,
    secure_console,
    secure_up,
    until,
    wait_for_backup,
)
from manual import commands_in, when_healthy
from ports import reserve_port
from s3_servers import Minio, Seaweed
from server import b64

SECURE = "docker-compose.secure.yml"


def steps(heading):
    return commands_in("operate/compose.md", heading)


class Image(unittest.TestCase):
    def test_the_user_is_numeric_and_public_cas_are_trusted(self):
        self.assertEqual(inspect(IMAGE, ".Config.User"), "2379")
        run("docker", "run", "--rm", "--entrypoint", "test", IMAGE, "-s", "/etc/ssl/certs/ca-certificates.crt")

    def test_the_default_and_an_arbitrary_user_can_write_to_new_volumes(self):
        for user in ([], ["--user", "1000680000"]):
            with self.subTest(user):
                volume = run("docker", "volume", "create")
                self.addCleanup(run, "docker", "volume", "rm", volume)
                name = run("docker", "run", "--detach", *user, "--read-only", "--cap-drop=ALL", "--volume",
                           f"{volume}:/var/backups/conclave", IMAGE, "--backup-dir=/var/backups/conclave")
                self.addCleanup(run, "docker", "rm", "--force", "--volumes", name)
                until(lambda name=name: run("docker", "exec", name, "find", "/var/backups/conclave", "-name", "*.snap"))
                self.assertTrue(says_well(name))


class Procedures(unittest.TestCase):
    def setUp(self):
        self.directory = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.tls, self.options = None, []

    def create(self, file="docker-compose.yml", **variables):
        self.secure = file == SECURE
        self.cluster = self.enterContext(Compose(IMAGE, file))
        self.cluster.environment.update(variables)
        self.addCleanup(lambda: print(self.cluster("logs", "--no-color", "--tail", "8")))

    def up(self):
        if self.secure:
            secure_up(self.cluster)
            self.tls = credentials(self.cluster, "root", self.directory)
            self.options = [f"--{option}={self.directory}/{file}"
                            for option, file in (("cacert", "ca.crt"), ("cert", "root.crt"), ("key", "root.key"))]
        else:
            self.cluster("up", "--detach", "--no-build")
            self.cluster.wait_healthy()

    def command(self, step, **values):
        values["docker-compose"] = " ".join(self.cluster.command)
        return ["bash", "-o", "pipefail", "-c", re.sub(rf"\b({'|'.join(values)})\b", lambda m: str(values[m[0]]), step)]

    def follow(self, *lines, **values):
        return [run(*self.command(line, **values), env=self.cluster.environment) for line in lines][-1]

    def ctl(self, *arguments, member=NAMES[1]):
        return run("conclavectl", f"--endpoints=127.0.0.1:{self.cluster.ports[member]}", *self.options, *arguments)

    def value(self, key, *options, **where):
        return self.ctl("get", key, "--print-value-only", *options, **where)

    def header(self):
        return json.loads(self.ctl("get", "key", "-w", "json"))["header"]

    def password(self):
        return (self.directory / "root.password").read_text().strip()

    def newest_backup(self):
        return self.follow(steps("Restore a backup")[0]).splitlines()[-1].split(",")[0]

    @contextlib.contextmanager
    def load(self):
        """Writes numbered keys to each member in turn, and yields the list of those that were acknowledged."""
        written, stop = [], threading.Event()

        def write():
            while not stop.is_set():
                key, port = f"load/{len(written):08}", self.cluster.ports[NAMES[len(written) % 3]]
                status, response = call(port, "/v3/kv/put", {"key": b64(key), "value": b64(key * 4000)}, tls=self.tls)
                self.assertEqual(status, 200, response)
                written.append(key)

        with ThreadPoolExecutor() as pool:
            writer = pool.submit(write)
            try:
                yield written
            finally:
                stop.set()
                writer.result()

    def restore_from_bucket(self, server, encrypted):
        bridge = re.search(r"inet ([\d.]+)", run("ip", "-4", "address", "show", "docker0"))[1]  # this machine, for containers
        s3 = self.enterContext(server(self.directory / "s3", host=bridge))
        self.create(SECURE, **s3.environment, CONCLAVE_BACKUP_LOCATION=f"s3://{s3.bucket}/compose")
        _, stop, set_aside, restore, up = steps("Restore a backup")
        key_file = self.directory / "age.key"
        if encrypted:
            run("age-keygen", "-o", key_file)
            self.cluster.environment["CONCLAVE_BACKUP_RECIPIENT"] = run("age-keygen", "-y", key_file)
            (restore,) = steps("An encrypted backup")
        self.up()
        wait_for_backup(self.cluster, self.tls)
        for command in ("role add app", "role grant-permission app --prefix read config/", "user add app:secret",
                        "user grant-role app app"):
            self.ctl(*command.split())
        for workers in (4, 16):
            (self.directory / "app.yaml").write_text(f"workers: {workers}")
            self.ctl("config", "publish", "config/app/", f"{self.directory}/app.yaml")
        with self.load() as written:
            until(lambda: len(written) >= 400)
            before = len(written)
            self.follow(*steps("Back up now"))
            self.assertGreater(len(written), before)
        users, old_password, old = self.ctl("user", "list"), self.password(), self.header()

        self.cluster("down", "--volumes")
        self.assertNotIn(self.cluster.project, run("docker", "volume", "ls"))
        name = self.newest_backup()
        self.assertEqual(name.endswith(".age"), encrypted)
        self.follow(stop, set_aside, restore, up, NAME=name, KEY_FILE=key_file)
        self.up()

        for member in NAMES:
            values = self.value("load/", "--prefix", member=member).split()
            self.assertGreaterEqual(len(values), before)
            self.assertTrue(values == [key * 4000 for key in written[:len(values)]], member)
        self.assertGreater(self.header()["revision"], old["revision"])
        self.assertEqual(self.ctl(f"--user=root:{old_password}", "user", "list"), users)
        self.assertEqual(self.value("config/app/app.yaml", "--user=app:secret"), "workers: 16")
        self.assertRaisesRegex(AssertionError, "permission denied", self.value, written[0], "--user=app:secret")
        self.ctl("config", "rollback", "config/app/", "1")
        self.assertRaisesRegex(AssertionError, "holds data", self.follow, restore, NAME=name, KEY_FILE=key_file)
        self.assertEqual(self.value("config/app/app.yaml"), "workers: 4")
        until(lambda: self.newest_backup() != name)  # The restored cluster is backed up too.

        self.assertIn("reset-root-password", self.cluster("logs", "enable-auth"))
        self.follow(*steps("With docker-compose.secure.yml"), DIRECTORY=self.directory)
        secure_console(self.cluster.console_port, self.tls, self.password())
        self.assertRaisesRegex(AssertionError, "authentication failed", self.value, "key", f"--user=root:{old_password}")

    def test_restore_from_minio(self):
        self.restore_from_bucket(Minio, encrypted=True)

    def test_restore_from_seaweedfs(self):
        self.restore_from_bucket(Seaweed, encrypted=False)

    def test_restore_from_the_volume_after_a_deletion(self):
        self.create()
        self.up()
        wait_for_backup(self.cluster)
        self.ctl("put", "key", "saved")
        self.follow(*steps("Back up now"))
        self.ctl("del", "key")
        self.assertRaisesRegex(AssertionError, "is running", self.follow, steps("Restore a backup")[2])
        self.follow(*steps("Restore a backup"), NAME=self.newest_backup())
        self.cluster.wait_healthy()
        self.on_terminal(*steps("Delete the data that was set aside"))
        self.assertNotIn("lost+found", self.cluster("exec", "-T", NAMES[0], "ls", "/var/lib/conclave"))
        self.assertEqual(self.value("key"), "saved")

    def test_a_host_directory_outlives_the_volumes(self):
        backups, ca = f"{self.directory}/backups", self.directory / "s3-ca.crt"
        as_root = ["docker", "run", "--rm", "--user=0", f"--volume={self.directory}:{self.directory}", "--entrypoint=env", IMAGE]
        run(*as_root, "install", "-d", "-o", "2382", "-m", "700", backups)
        self.addCleanup(run, *as_root, "rm", "-r", backups)
        ca.write_text("the CA")
        ca.chmod(0o644)
        self.create(CONCLAVE_BACKUP_VOLUME=backups, CONCLAVE_BACKUP_CA_FILE=str(ca))
        self.up()
        wait_for_backup(self.cluster)
        self.assertEqual(self.cluster("exec", "-T", "backup", "sh", "-c", 'cat "$AWS_CA_BUNDLE"'), "the CA")
        name = self.newest_backup()
        self.cluster("down", "--volumes")
        self.assertEqual(self.newest_backup(), name)

    def test_replace_a_member(self):
        self.create()
        self.up()
        self.ctl("put", "key", "kept")
        (member,) = (line.split(",")[0] for line in self.ctl("member", "list").splitlines() if NAMES[2] in line)
        self.cluster("rm", "--force", "--stop", NAMES[2])
        for change in (["remove", member], ["add", NAMES[2], f"--peer-urls=http://{NAMES[2]}:2380"]):
            command = ["conclavectl", f"--endpoints=127.0.0.1:{self.cluster.ports[NAMES[0]]}", "member", *change]
            when_healthy(partial(subprocess.run, command, capture_output=True, text=True, timeout=60)).check_returncode()
        run("docker", "volume", "rm", f"{self.cluster.project}_data3")
        self.cluster.up(NAMES[2])
        self.cluster.wait_healthy()
        self.assertEqual(self.value("key", member=NAMES[2]), "kept")

    def continue_from_survivor(self, file):
        self.create(file)
        self.up()
        self.ctl("put", "key", "survived")
        old = self.header()
        self.cluster.lose(NAMES[0], NAMES[2])
        stop, set_aside, *rest = steps("Continue from one survivor")
        self.follow(*rest, NAME=self.follow(stop, set_aside))
        self.up()
        for member in NAMES:
            self.assertEqual(self.value("key", member=member), "survived")
        self.assertNotEqual(self.header()["cluster_id"], old["cluster_id"])
        self.assertGreater(self.header()["revision"], 10**9)

    def test_continue_from_one_survivor(self):
        self.continue_from_survivor("docker-compose.yml")

    def test_continue_from_one_secure_survivor(self):
        self.continue_from_survivor(SECURE)

    def on_terminal(self, step, *replies):
        terminal, device = pty.openpty()
        self.addCleanup(os.close, terminal)
        self.addCleanup(os.close, device)
        process = subprocess.Popen(self.command(step), stdin=device, stdout=device, stderr=device, cwd=ROOT,
                                   env=self.cluster.environment)
        self.addCleanup(process.kill)
        for reply in replies:
            shown = b""
            while not re.search(rb"(?i)password.*: $", shown):
                self.assertTrue(select.select([terminal], [], [], 60)[0], shown)
                shown += os.read(terminal, 4096)
            os.write(terminal, f"{reply}\n".encode())
        self.assertEqual(process.wait(60), 0)

    def test_reset_the_root_password_without_tls(self):
        self.create()
        self.up()
        for command in ("put key kept", "user add root:forgotten", "user grant-role root root", "auth enable"):
            self.ctl(*command.split())
        stop, reset, start = steps("With docker-compose.yml")
        self.follow(stop)
        self.on_terminal(reset, "new $ecret", "new $ecret")
        self.follow(start)
        self.cluster.wait_healthy()
        self.assertEqual(self.value("key", "--user=root:new $ecret", member=NAMES[0]), "kept")
        self.assertRaisesRegex(AssertionError, "user name is empty", self.follow, *steps("Back up now"))
        self.cluster.environment["CONCLAVE_BACKUP_USER"] = "root:new $ecret"
        self.follow(*steps("Back up now"))

    def test_the_secure_cluster_starts_without_its_first_member(self):
        self.create(SECURE)
        self.up()
        self.cluster.lose(NAMES[0])
        self.cluster("down")
        self.cluster("up", "--detach", "--no-build")
        containers = [self.cluster.container(name) for name in ("console", "gateway")]
        until(lambda: all(inspect(name, ".State.Health.Status") == "healthy" for name in containers))
        secure_console(self.cluster.console_port, self.tls, self.password())
        self.assertNotIn("reset-root-password", self.cluster("logs", "enable-auth"))
        self.follow(*steps("Back up now"))

    def monitor(self, file):
        """Runs this machine's Prometheus as the user of its official image, so that nothing is pulled."""
        port, override = reserve_port(), self.directory / "override.yml"
        override.write_text(json.dumps({"services": {"grafana": {"profiles": ["unused"]}, "prometheus": {
            "image": IMAGE, "user": "nobody", "volumes": [f"{shutil.which('prometheus')}:/usr/bin/prometheus:ro"],
            "entrypoint": ["prometheus", "--config.file=/etc/prometheus/prometheus.yml", "--storage.tsdb.path=/tmp/data"]}}}))
        self.create(file, CONCLAVE_PROMETHEUS_PORT=str(port))
        self.cluster.command += ["--file", "docker-compose.monitoring.yml", "--file", str(override)]
        self.up()

        def scrapes_members_and_gateway():
            status, response = call(port, "/api/v1/targets")
            return status == 200 and [target["health"] for target in response["data"]["activeTargets"]] == ["up"] * 4

        until(scrapes_members_and_gateway)
        self.assertTrue(call(port, "/api/v1/rules")[1]["data"]["groups"])
        if self.secure:
            self.cluster("stop", "renew", "prometheus")
            age_certificates(self.cluster)
            run("docker", "start", self.cluster.container("prometheus"))
            until(lambda: "expired" in str(call(port, "/api/v1/targets")[1]))
            run("docker", "start", self.cluster.container("renew"))
            until(scrapes_members_and_gateway)

    def test_monitoring(self):
        self.monitor("docker-compose.yml")

    def test_secure_monitoring(self):
        self.monitor(SECURE)
        self.assertRaisesRegex(
            AssertionError, "permission denied", self.cluster, "exec", "-T", "--workdir=/etc/conclave-prometheus", "prometheus",
            "conclavectl", "--endpoints=conclave1:2379", "--cacert=ca.crt", "--cert=client.crt", "--key=client.key", "get", "key")


if __name__ == "__main__":
    IMAGE = prepare_image("long_compose_recovery")
    unittest.main(buffer=True, verbosity=2)
