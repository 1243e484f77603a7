"""A real kube-apiserver, which stores its data in Conclave, and the real workload controllers."""
import contextlib
import http.client
import json
import os
import ssl
import subprocess
from pathlib import Path

from accounts import Json
from certificates import Authority, Identity, openssl
from cluster import eventually
from namespaces import CONTROLLER
from server import Server

PORT = 6443
CONTROLLERS = "statefulset,deployment,replicaset,job,garbagecollector,serviceaccount,pvc-protection,disruption"


def issue(authority: Authority, file: str, subject: str, names: str) -> Identity:
    return authority.create(file, subject, "-CA", authority.cert, "-CAkey", authority.key,
                            "-addext", "basicConstraints=CA:FALSE", "-addext", f"subjectAltName={names}")


class ControlPlane:
    """Needs the private network, whose end also ends its processes. Points KUBECONFIG at itself."""

    def __init__(self) -> None:
        home = Path("/run/control-plane")
        home.mkdir()
        self.authority = Authority(str(home))
        admin = issue(self.authority, "admin", "/O=system:masters/CN=admin", f"IP:{CONTROLLER}")
        self.context = self.authority.context(admin)
        signer = f"{home}/tokens.key"
        openssl("ecparam", "-genkey", "-name", "prime256v1", "-noout", "-out", signer)
        (home / "config").write_text(json.dumps({
            "current-context": "test", "contexts": [{"name": "test", "context": {"cluster": "test", "user": "admin"}}],
            "clusters": [{"name": "test", "cluster": {"server": f"https://{CONTROLLER}:{PORT}",
                                                      "certificate-authority": self.authority.cert}}],
            "users": [{"name": "admin", "user": {"client-certificate": admin.cert, "client-key": admin.key}}]}))
        for name in list(os.environ):
            if name.startswith(("HELM_", "KUBE", "XDG_", "CONCLAVE_", "ETCD")) or name.lower().endswith("_proxy"):
                del os.environ[name]
        os.environ.update(HOME=str(home), KUBECONFIG=f"{home}/config")

        self.store = Server("conclave")
        self.store.start()
        self.log = home / "log"
        self.processes: list[subprocess.Popen[bytes]] = []
        self.start("kube-apiserver", f"--etcd-servers=http://127.0.0.1:{self.store.port}", f"--secure-port={PORT}",
                   f"--bind-address={CONTROLLER}", f"--advertise-address={CONTROLLER}", f"--cert-dir={home}",
                   f"--tls-cert-file={admin.cert}", f"--tls-private-key-file={admin.key}",
                   f"--client-ca-file={self.authority.cert}", "--authorization-mode=RBAC",
                   f"--service-account-key-file={signer}", f"--service-account-signing-key-file={signer}",
                   "--service-account-issuer=https://kubernetes.test", "--service-cluster-ip-range=198.51.100.0/24")
        try:
            eventually(lambda: self.request("GET", "/readyz")[0] == 200, 180, "a ready API server")
        except AssertionError as error:
            raise AssertionError(self.log.read_text()[-3000:]) from error
        self.start("kube-controller-manager", f"--kubeconfig={home}/config", f"--controllers={CONTROLLERS}",
                   "--leader-elect=false", "--secure-port=0")

    def start(self, *command: str) -> None:
        with self.log.open("a") as log:
            self.processes.append(subprocess.Popen(command, stdout=log, stderr=log))

    def request(self, method: str, path: str, body: Json | None = None) -> tuple[int, bytes]:
        kind = "application/merge-patch+json" if method == "PATCH" else "application/json"
        return fetch(CONTROLLER, PORT, path, self.context, method, body, {"Content-Type": kind})

    def items(self, namespace: str, resource: str) -> dict[str, Json]:
        status, body = self.request("GET", f"/api/v1/namespaces/{namespace}/{resource}")
        assert status == 200, body
        return {item["metadata"]["name"]: item for item in json.loads(body)["items"]}


def fetch(host: str, port: int, path: str, context: ssl.SSLContext | None = None, method: str = "GET",
          body: Json | None = None, headers: dict[str, str] | None = None, timeout: float = 60) -> tuple[int, bytes]:
    connection = (http.client.HTTPSConnection(host, port, timeout=timeout, context=context) if context
                  else http.client.HTTPConnection(host, port, timeout=timeout))
    with contextlib.closing(connection):
        connection.request(method, path, None if body is None else json.dumps(body), headers or {})
        response = connection.getresponse()
        return response.status, response.read()
