"""The base of tests that run helm and kubectl against a control plane and a node, in a private network."""
import itertools
import json
import shlex
import socket
import ssl
import subprocess
import tempfile
import threading
import unittest
from pathlib import Path

from accounts import Json
from certificates import Authority
from cluster import eventually
from control_plane import ControlPlane, issue
from manual import ROOT, Done, when_healthy
from namespaces import isolate
from node import Node, Pod
from pod_network import PodNetwork

CHART = "packaging/helm/conclave"
EVERYTHING = "tests/kubernetes/everything.yaml"
FAST = "--set readinessDelaySeconds=0"
IMMUTABLE = "updates to statefulset spec"
WAIT = 400
PASSWORD = "it's $(a) \"pass\" word"
ROOT_USER = f"--user root --password {shlex.quote(PASSWORD)}"
BACKUP_CLAIM = """
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: backups}
spec: {accessModes: [ReadWriteMany], resources: {requests: {storage: 1Gi}}}
"""


class ReleaseTest(unittest.TestCase):
    """Each test has its own namespace, which enforces the restricted Pod Security Standard."""
    network: PodNetwork
    plane: ControlPlane
    numbers = itertools.count()

    def setUp(self) -> None:
        self.namespace = f"test{next(self.numbers)}"
        self.network.cache_seconds = 0
        self.node = Node(self.plane, self.network, self.namespace)
        self.sh(f"kubectl create namespace {self.namespace}")
        self.sh(f"kubectl label namespace {self.namespace} pod-security.kubernetes.io/enforce=restricted")
        self.sh(f"kubectl config set-context --current --namespace={self.namespace}")
        self.crashes: list[threading.ExceptHookArgs] = []
        threading.excepthook = self.crashes.append
        self.node.start()

    def run(self, result: unittest.TestResult | None = None) -> unittest.TestResult | None:
        assert result
        before = len(result.failures + result.errors)
        super().run(result)
        if len(result.failures + result.errors) > before:
            for name, pod in self.node.pods.items():
                print(f"--- {name}\n{pod.log.read_text()[-1500:]}", flush=True)
        self.node.stop()
        return result

    def tearDown(self) -> None:
        self.assertEqual(self.crashes, [])

    def attempt(self, line: str, stdin: str = "") -> Done:
        match shlex.split(line):
            case ["kubectl", "exec", pod, "--", *command]:
                return when_healthy(lambda: self.node.pods[pod].execute(*command))
            case ["kubectl", "exec", "-i", pod, "--", *command, "<", file]:
                return self.node.pods[pod].execute(*command, stdin=Path(file).read_text())
            case ["kubectl", "cp", source, target]:
                line = f"cp {self.path(source)} {self.path(target)}"
        return subprocess.run(shlex.split(line), input=stdin, cwd=ROOT, capture_output=True, text=True, timeout=900,
                              check=False)

    def path(self, name: str) -> Path:
        """Locates POD:PATH, or a file of the operator."""
        pod, _, path = name.rpartition(":")
        return Path(self.node.pods[pod].localize(path)) if pod else self.node.directory / path

    def sh(self, line: str, stdin: str = "") -> str:
        for alternative in line.split(" || "):
            if (done := self.attempt(alternative, stdin)).returncode == 0:
                return done.stdout
        self.fail(f"{line}: {done.stdout}{done.stderr}")

    def refused(self, line: str, message: str, stdin: str = "") -> None:
        done = self.attempt(line, stdin)
        self.assertNotEqual(done.returncode, 0, line)
        self.assertIn(message, done.stderr)

    def ctl(self, arguments: str) -> str:
        return self.sh(f"kubectl exec conclave-0 -- conclavectl {arguments}")

    def deploy(self, options: str) -> None:
        self.sh(f"helm upgrade --install conclave {CHART} {options}")
        self.settle()

    def settle(self) -> None:
        self.sh(f"kubectl wait --for=condition=Complete job --all --timeout={WAIT}s")
        for name in self.sh("kubectl get statefulset,deployment -o name").split():
            self.sh(f"kubectl rollout status {name} --timeout={WAIT}s")

    def wait_for_ready(self, *numbers: int) -> None:
        """Waits until exactly these members are ready, according to the API server."""
        def ready() -> set[str]:
            return {name for name, pod in self.node.items("pods").items() if "subdomain" in pod["spec"]
                    and any(c["type"] == "Ready" and c["status"] == "True" for c in pod["status"].get("conditions", []))}
        eventually(lambda: ready() == {f"conclave-{number}" for number in numbers}, WAIT, f"ready members {numbers}")

    def strand(self, name: str) -> None:
        """Leaves the member's next pod Pending."""
        before = self.pod(name)
        self.node.unschedulable = {name}
        self.sh(f"kubectl delete pod {name}")
        eventually(lambda: self.node.pods[name] is not before, WAIT, f"a new {name}")
        before.join(WAIT)
        self.wait_for_ready(*(number for number in range(3) if name != f"conclave-{number}"))

    def pod(self, prefix: str) -> Pod:
        (pod,) = (pod for name, pod in self.node.pods.items() if name.startswith(prefix) and not pod.deleted.is_set())
        return pod

    def wait_for_log(self, prefix: str, text: str) -> None:
        eventually(lambda: any(name.startswith(prefix) and not pod.deleted.is_set() and text in pod.log.read_text()
                               for name, pod in self.node.pods.items()), WAIT, f"{prefix} logs {text}")

    def check_peer_ports(self) -> None:
        """Requires that each member's peer port accepts a member's certificate, and no other."""
        def connect(address: str, identity: tuple[Path | str, Path | str] | None) -> ssl.SSLSocket:
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
            context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
            context.maximum_version = ssl.TLSVersion.TLSv1_2  # whose handshake reports a refused certificate
            if identity:
                context.load_cert_chain(*identity)
            return context.wrap_socket(socket.create_connection((address, 2380), timeout=WAIT))

        authority = Authority(self.enterContext(tempfile.TemporaryDirectory()))
        foreign = issue(authority, "peer", "/CN=Conclave peer", f"DNS:*.conclave-members.{self.namespace}.svc")
        for number in range(3):
            pod = self.pod(f"conclave-{number}")
            self.assertIn("--listen-peer-urls=https://0.0.0.0:2380", pod.container["args"])
            connect(pod.address, (pod.volumes["files"] / "peer.crt", pod.volumes["files"] / "peer.key")).close()
            for identity in (None, foreign):
                self.assertRaises((ssl.SSLError, ConnectionError), connect, pod.address, identity)

    def state(self) -> Json | None:
        return self.node.items("configmaps").get("conclave-state", {}).get("data")

    def secret(self, name: str, data: dict[str, str]) -> None:
        self.sh("kubectl apply -f -",
                json.dumps({"apiVersion": "v1", "kind": "Secret", "metadata": {"name": name}, "stringData": data}))

    def certificate(self, secret: str, *hosts: str) -> Authority:
        """Each secret has its own CA. The hosts are relative to the namespace."""
        (self.node.directory / secret).mkdir()
        authority = Authority(str(self.node.directory / secret))
        cert, key = issue(authority, "tls", "/O=Test", ",".join(f"DNS:{host}.{self.namespace}.svc" for host in hosts))
        files = {"tls.crt": cert, "tls.key": key, "ca.crt": authority.cert}
        self.secret(secret, {name: Path(file).read_text() for name, file in files.items()})
        return authority


def main(name: str) -> None:
    isolate(name)
    ReleaseTest.network = PodNetwork()
    ReleaseTest.plane = ControlPlane()
    unittest.main()
