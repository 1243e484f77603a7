"""Stands in for the scheduler and the kubelet: runs one namespace's pods as processes, each on its own host."""
import base64
import contextlib
import http.client
import json
import os
import re
import shutil
import ssl
import subprocess
import threading
import time
from datetime import UTC, datetime
from pathlib import Path

from accounts import Json
from containers import resolve
from control_plane import PORT, ControlPlane, fetch
from manual import ROOT, Done
from namespaces import CONTROLLER
from pod_network import PodNetwork

ACCOUNT = Path("/var/run/secrets/kubernetes.io/serviceaccount")  # private to the test, but shared by its pods
UNVERIFIED = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)  # as for the kubelet's probes
UNVERIFIED.check_hostname, UNVERIFIED.verify_mode = False, ssl.CERT_NONE


class Pod(threading.Thread):
    def __init__(self, node: Node, item: Json, previous: Pod | None) -> None:
        super().__init__(daemon=True)
        self.node, self.metadata, self.spec, self.previous = node, item["metadata"], item["spec"], previous
        self.name, self.log = self.metadata["name"], node.directory / f"{self.metadata['uid']}.log"
        self.container = self.spec["containers"][0]  # Sidecars do not run.
        self.deleted, self.host, self.address, self.exits, self.status = threading.Event(), "", "", 0, ("", False)
        self.volumes: dict[str, Path] = {}
        self.variables: dict[str, str] = {}  # of the running container
        self.log.touch()

    def run(self) -> None:
        if self.previous:
            self.previous.join()
        while self.name in self.node.unschedulable or not self.container["image"].startswith("conclave:") or self.lacks_secret():
            if self.deleted.wait(0.2):
                return
        self.volumes = {volume["name"]: self.mount(volume) for volume in self.spec.get("volumes", [])}
        # The Service of a Deployment has its name label; its newest pod stands in for the cluster IP.
        name = (f"{self.name}.{self.spec['subdomain']}" if "subdomain" in self.spec
                else self.metadata["labels"]["app.kubernetes.io/name"])
        self.host = self.node.network.attach([f"{name}.{self.node.namespace}.svc"])
        self.address = self.node.network.addresses[self.host]
        for container in self.spec.get("initContainers", []):
            while self.run_container(container) != 0 and not self.deleted.wait(1):
                pass
        while not self.deleted.is_set():
            code = self.run_container(self.container)
            if self.spec["restartPolicy"] == "Never":
                self.report("Failed" if code else "Succeeded", False)
                break
            self.report("Running", False)
            self.deleted.wait(1)
        self.node.network.detach(self.host)

    def lacks_secret(self) -> bool:
        sources = [source for volume in self.spec.get("volumes", []) for source in volume.get("projected", {}).get("sources", [])]
        return not {source["secret"]["name"] for source in sources if "secret" in source} <= self.node.items("secrets").keys()

    def mount(self, volume: Json) -> Path:
        if "persistentVolumeClaim" in volume:
            return self.node.volume(volume["persistentVolumeClaim"]["claimName"])
        directory = self.node.directory / self.metadata["uid"] / volume["name"]
        directory.mkdir(parents=True)
        for source in [] if "emptyDir" in volume else volume["projected"]["sources"]:
            if "secret" in source:
                data = self.node.items("secrets")[source["secret"]["name"]]["data"]
                for item in source["secret"]["items"]:
                    (directory / item["path"]).write_bytes(base64.b64decode(data[item["key"]]))
            elif "serviceAccountToken" in source:
                path = f"{self.node.path}/serviceaccounts/{self.spec['serviceAccountName']}/token"
                ACCOUNT.mkdir(parents=True, exist_ok=True)
                shutil.copy(self.node.plane.authority.cert, ACCOUNT / "ca.crt")
                (ACCOUNT / "token").write_text(json.loads(self.node.plane.request("POST", path, {})[1])["status"]["token"])
        return directory

    def localize(self, text: str, container: Json | None = None) -> str:
        """Replaces mount paths with the volumes' directories."""
        mounts = {mount["mountPath"]: mount["name"] for mount in (container or self.container).get("volumeMounts", [])}
        return re.sub(r"/(etc|var/\w+)/conclave", lambda path: str(self.volumes[mounts[path[0]]]), text)

    def prepare(self, container: Json) -> tuple[list[str], dict[str, str]]:
        config_maps = {name: item.get("data", {}) for name, item in self.node.items("configmaps").items()}
        command, variables = resolve(container, self.metadata, config_maps, self.node.items("secrets"))
        variables = {name: self.localize(value, container) for name, value in variables.items()}
        return [self.localize(word, container) for word in command], variables | {
            "PATH": f"{self.node.directory}/bin:{os.environ['PATH']}",
            "KUBERNETES_SERVICE_HOST": CONTROLLER, "KUBERNETES_SERVICE_PORT": str(self.node.api_port)}

    def run_container(self, container: Json) -> int:
        command, self.variables = self.prepare(container)
        with self.log.open("a") as log:
            process = subprocess.Popen([*PodNetwork.on(self.host), *command], env=self.variables, stdout=log, stderr=log)
        delay = container.get("readinessProbe", {}).get("initialDelaySeconds", 0)
        first_probe, failures = time.monotonic() + delay, 0
        if container is self.container:
            self.report("Running", False)
        if startup := container.get("startupProbe"):
            pause = startup["periodSeconds"]
            while process.poll() is None and not self.deleted.wait(pause):
                due = time.monotonic() + startup["periodSeconds"]
                if self.probe("startupProbe"):
                    break
                pause = due - time.monotonic()
        while process.poll() is None and not self.deleted.wait(0.3):
            if "readinessProbe" in container and time.monotonic() >= first_probe:
                failures = 0 if self.probe("readinessProbe") else failures + 1
                self.report("Running", not failures or self.status[1] and failures < 3)
        process.terminate()
        self.exits += container is self.container
        return process.wait()

    def port(self, name: str) -> int:
        (port,) = (port["containerPort"] for port in self.container["ports"] if port["name"] == name)
        return port

    def probe(self, kind: str, address: str = "") -> bool:
        probe = self.container[kind]
        if "exec" in probe:
            return self.execute(*probe["exec"]["command"]).returncode == 0
        request = probe["httpGet"]
        with contextlib.suppress(OSError, http.client.HTTPException):
            context = UNVERIFIED if request["scheme"] == "HTTPS" else None
            port, timeout = self.port(request["port"]), probe["timeoutSeconds"]
            return fetch(address or self.address, port, request["path"], context, timeout=timeout)[0] == 200
        return False

    def report(self, phase: str, ready: bool) -> None:
        if (phase, ready) != self.status and not self.deleted.is_set():
            condition = {"type": "Ready", "status": str(ready), "lastTransitionTime": f"{datetime.now(UTC):%FT%TZ}"}
            self.node.plane.request("PATCH", f"{self.node.path}/pods/{self.name}/status", {
                "metadata": {"uid": self.metadata["uid"]}, "status": {"phase": phase, "conditions": [condition]}})
            self.status = phase, ready

    def execute(self, *command: str, stdin: str = "") -> Done:
        assert self.variables, f"{self.name} has not started"
        return subprocess.run([*PodNetwork.on(self.host), *map(self.localize, command)], env=self.variables, input=stdin,
                              capture_output=True, text=True, timeout=120, check=False)


class Node(threading.Thread):
    def __init__(self, plane: ControlPlane, network: PodNetwork, namespace: str) -> None:
        super().__init__(daemon=True)
        self.plane, self.network, self.namespace = plane, network, namespace
        self.path, self.directory = f"/api/v1/namespaces/{namespace}", Path("/run", namespace)
        self.pods: dict[str, Pod] = {}  # the newest of each name
        self.unschedulable: set[str] = set()
        self.api_port = PORT  # for the pods that start from now on
        self.stopped = threading.Event()
        (self.directory / "bin").mkdir(parents=True)
        for source, name in re.findall(r"COPY (docker/\S+) /usr/local/bin/(\S+)", (ROOT / "Dockerfile").read_text()):
            (self.directory / "bin" / name).symlink_to(ROOT / source)

    def items(self, resource: str) -> dict[str, Json]:
        return self.plane.items(self.namespace, resource)

    def volume(self, claim: str) -> Path:
        directory = self.directory / self.items("persistentvolumeclaims")[claim]["metadata"]["uid"]
        directory.mkdir(exist_ok=True)
        return directory

    def run(self) -> None:
        while not self.stopped.wait(0.2):
            items = {name: item for name, item in self.items("pods").items() if "deletionTimestamp" not in item["metadata"]}
            for name, pod in self.pods.items():
                if name not in items or items[name]["metadata"]["uid"] != pod.metadata["uid"]:
                    pod.deleted.set()
            for name, item in items.items():
                if name not in self.pods or self.pods[name].deleted.is_set():
                    self.pods = self.pods | {name: (pod := Pod(self, item, self.pods.get(name)))}
                    pod.start()

    def stop(self) -> None:
        self.stopped.set()
        self.join()
        for pod in self.pods.values():
            pod.deleted.set()
        for pod in self.pods.values():
            pod.join()
        shutil.rmtree(self.directory)
