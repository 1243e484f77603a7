"""Runs the backup job and the manual's recovery procedures. Needs helm_test.py's programs, minio, weed and age-keygen."""
import json
import os
import re
import shutil
from pathlib import Path
from unittest import mock

from certificates import Authority
from cluster import eventually
from control_plane import issue
from manual import commands_in
from namespaces import CONTROLLER
from procedures_test import MANUAL, ProcedureTest
from release import BACKUP_CLAIM, CHART, FAST, PASSWORD, ROOT_USER, WAIT, main
from s3_servers import Minio, Seaweed

PODS = ("conclave-0", "conclave-1", "conclave-2")
JUMP_MIN = 1_000_000_000


def steps(heading):
    return commands_in("operate/kubernetes-recovery.md", heading)


def recover(pod, arguments):
    return f"kubectl exec {pod} -- conclave-kubernetes-recover {arguments}"


class Recovery(ProcedureTest):
    def settle(self):
        """`kubectl rollout status` does not support OnDelete."""
        self.sh(f"kubectl wait --for=condition=Complete job --all --timeout={WAIT}s")
        self.wait_for_ready(0, 1, 2)

    def install(self, options="", tls=True):
        self.secret("root", {"password": PASSWORD})
        self.user = self.client = ROOT_USER
        if tls:
            self.certificate("peer", "*.conclave-members")
            self.client += f" --cacert={self.certificate('client', '*.conclave-members').cert}"
            options += " --set tls.clientSecret=client,tls.peerSecret=peer"
        self.deploy(f"{FAST} --set auth.rootSecret=root --set-string flags.bcrypt-cost=4 {options}")
        for command in ("role add app", "role grant-permission app --prefix readwrite written/", "user add app:secret",
                        "user grant-role app app", "put written/key kept"):
            self.ctl(command)
        for size in (1, 2):
            self.path("app.yaml").write_text(f"pool: {size}\n")
            self.ctl(f"config publish config/app/ {self.path('app.yaml')} -m size-{size}")

    def contents(self, revision=0):
        self.assertIn("kept", self.sh("kubectl exec conclave-0 -- conclavectl --user app:secret get written/key"))
        self.assertIn("size-2", history := self.ctl("config history config/app/ -w json"))
        return json.loads(self.ctl(f"get --prefix '' --rev={revision} -w json"))["kvs"], self.ctl("user list"), history

    def stop_members(self, options=""):
        *preparation, upgrade = steps("Stop the members")
        for command in (*preparation, f"{upgrade} {options}"):
            self.sh(command)
        for pod in PODS:
            self.wait_for_log(pod, "recovery mode")

    def start_members(self, expected):
        for command in steps("Start the members"):
            self.sh(command)
        self.settle()
        self.assertEqual(self.contents(), expected)
        self.assertEqual(sorted(self.members()), list(PODS))
        self.assertGreater(int(json.loads(self.ctl("put after restore -w json"))["header"]["revision"]), JUMP_MIN)

    def restore_each(self, *commands):
        output = "".join(self.sh(command.replace("POD", pod)) for pod in PODS for command in commands)
        first, *others = re.findall(r"of cluster (\w+)", output)
        self.assertEqual(others, [first] * 2)

    def lose_volumes(self, *pods):
        before = list(map(self.pod, pods))
        self.node.unschedulable = set(pods)
        self.sh(f"kubectl delete pod {' '.join(pods)}")
        for pod in before:
            pod.join(WAIT)
            shutil.rmtree(pod.volumes["data"])
        self.node.unschedulable = set()

    def files(self, pod):
        directory = self.node.volume(f"data-{pod}") / "data"
        return {file.relative_to(directory): file.read_bytes() for file in directory.rglob("*") if file.is_file()}

    def back_up(self, s3=None, options=""):
        """Returns the contents at the backup's revision."""
        secret, enable, *run = commands_in(MANUAL, "Backups")
        if s3:
            self.path("s3.env").write_text("".join(f"{key}={value}\n" for key, value in s3.environment.items() if "KEY" in key))
            self.sh(secret.replace("s3.env", str(self.path("s3.env"))))
            self.sh(enable.replace("BUCKET", s3.bucket).replace("REGION", "us-east-1") + f",backupJob.s3.endpoint={s3.url}{options}")
        with self.writing(self.client):
            eventually(lambda: len(self.ctl("get --prefix --keys-only written/").split()) > 10, WAIT, "load")
            for command in run:
                self.sh(command)
        return self.contents(re.search(r"Z-r(\d+)-", self.pod("first-backup").log.read_text())[1])

    def restore_commands(self):
        """For a plain and an encrypted backup."""
        listing, *commands = steps("Restore each member")
        (row,) = self.sh(listing).splitlines()
        return [command.replace(" BACKUP", " " + row.split(", ")[0]) for command in commands]

    def test_an_encrypted_backup_in_minio_with_a_private_ca(self):
        s3 = Minio(self.path("s3"), CONTROLLER)
        (certificates := s3.directory / ".minio/certs").mkdir(parents=True)
        authority = Authority(str(s3.directory))
        for source, name in zip(issue(authority, "s3", "/O=Test", f"IP:{CONTROLLER}"), ("public.crt", "private.key"), strict=True):
            shutil.copy(source, certificates / name)
        s3.url = s3.url.replace("http:", "https:")
        with mock.patch.dict(os.environ, CURL_CA_BUNDLE=authority.cert):
            self.enterContext(s3)
        self.secret("s3-ca", {"ca.crt": Path(authority.cert).read_text()})
        for key in ("right", "wrong"):
            self.sh(f"age-keygen -o {self.path(key)}")
        recipient = self.sh(f"age-keygen -y {self.path('right')}").strip()
        self.install()
        expected = self.back_up(s3, f",backupJob.s3.caSecret=s3-ca,backupJob.recipients={{{recipient}}}")

        self.lose_volumes(*PODS)
        self.stop_members()
        plain, encrypted = self.restore_commands()
        for command in (plain, encrypted.replace("KEY_FILE", str(self.path("wrong")))):
            self.refused(command.replace("POD", PODS[0]), "identity")
        self.restore_each(encrypted.replace("KEY_FILE", str(self.path("right"))))
        self.start_members(expected)

        # Neither later losses nor a return to recovery mode restore again.
        for lost in (PODS[2:], PODS):
            self.assertIn("restore", self.ctl("get after"))
            self.lose_volumes(*lost)
            for pod in lost:
                eventually(lambda pod=pod: self.pod(pod).exits >= 2, WAIT, f"{pod} refuses to start")
        self.stop_members()
        self.assertEqual([pod for pod in PODS if Path("CURRENT") in self.files(pod)], [])

    def test_a_backup_in_seaweedfs_after_the_release_is_lost(self):
        s3 = self.enterContext(Seaweed(self.path("s3"), CONTROLLER))
        self.install(tls=False)
        expected = self.back_up(s3)
        self.path("values.yaml").write_text(self.sh("helm get values conclave -o yaml"))
        self.sh("helm uninstall conclave --cascade=foreground --wait")
        self.sh("kubectl delete pvc,configmap,job --all")
        self.sh("kubectl delete secret conclave-generated-peer")

        self.sh(f"helm install conclave {CHART} -f {self.path('values.yaml')} --set recovery=true")
        self.wait_for_log(PODS[0], "recovery mode")
        self.refused(recover(PODS[0], "restore name"), "the ConfigMap conclave-state is missing")
        self.sh("helm uninstall conclave --cascade=foreground --wait")
        self.sh("kubectl delete pvc --all")

        self.stop_members(f"-f {self.path('values.yaml')}")
        self.restore_each(self.restore_commands()[0])
        self.start_members(expected)

    def test_a_backup_on_a_claim_after_a_mistaken_deletion(self):
        self.sh("kubectl apply -f -", BACKUP_CLAIM)
        self.install("--set backupJob.claim=backups,updateStrategy=OnDelete", tls=False)
        expected = self.back_up()
        self.ctl("del --prefix written/")
        self.stop_members()
        restore, before = self.restore_commands()[0], self.files(PODS[0])
        first = restore.replace("POD", PODS[0])
        self.refused(first.replace("--replace ", ""), "conclave-0 has data")
        self.refused(first.replace("Z-r", "Z-r9"), "Z-r9")
        self.refused(recover(PODS[0], "restore --replace ''"), "usage")
        self.refused(recover(PODS[0], f"restore --replace {self.path('app.yaml')}"), "snapshot")
        self.assertEqual(self.files(PODS[0]), before)
        self.restore_each(restore)
        (old,) = self.node.volume("data-conclave-0").glob("old-*")
        self.assertEqual({name: (old / name).read_bytes() for name in before}, before)
        self.start_members(expected)

    def test_one_survivor(self):
        self.install()
        expected = self.contents()
        self.lose_volumes(*PODS[1:])
        self.stop_members()
        export, download = steps("Continue from one survivor")
        self.refused(export.replace("POD", PODS[1]), "conclave-1 has no data")
        before = self.files(PODS[0])
        self.assertIn("RAFT INDEX", self.sh(export.replace("POD", PODS[0])))
        self.sh(download.replace("POD", PODS[0]))
        self.refused(export.replace("POD", PODS[0]), "already exists")
        self.assertEqual(self.files(PODS[0]), before)
        self.restore_each(*steps("Restore a file"))
        self.start_members(expected)

    def reset_password(self, tls):
        self.install(tls=tls)
        enter, reset, leave = steps("Reset the root password")
        self.refused(reset, "not in recovery mode")
        self.secret("root", {"password": "new\n"})
        running = list(map(self.pod, PODS[:2]))
        with self.writing(self.client.replace(ROOT_USER, "--user app:secret")):
            self.sh(enter)
            self.wait_for_log(PODS[2], "recovery mode")
            for command in ("restore --replace name", "export /var/lib/conclave/file"):
                self.refused(recover(PODS[2], command), "conclave-0 is still running")
            self.sh(reset)
            self.sh(leave)
            self.settle()
            self.user = "--user root:new"
        self.assertEqual(list(map(self.pod, PODS[:2])), running)
        self.refused(f"kubectl exec conclave-2 -- conclavectl {ROOT_USER} get key", "authentication failed")

    def test_a_password_reset_with_tls(self):
        self.reset_password(tls=True)

    def test_a_password_reset_without_tls(self):
        self.reset_password(tls=False)


if __name__ == "__main__":
    main("long_kubernetes_recovery")
