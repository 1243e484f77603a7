"""Validates the Kubernetes manifest against the API schemas, and runs its three pods' command lines and probes.
Then follows the manual's procedure for a lost volume.

    kubernetes_test.py CONCLAVE VERSION
"""
import contextlib
import copy
import http.client
import re
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

import kubernetes_validate
import yaml

from accounts import call
from cluster import eventually
from containers import resolve
from manual import commands_in, when_healthy
from ports import reserve_port
from server import Server, b64

MANIFEST = Path(__file__).resolve().parents[2] / "packaging/kubernetes/conclave.yaml"
KUBERNETES = "1.34"


def check_schemas(objects, stateful_set):
    for item in objects:
        kubernetes_validate.validate(item, KUBERNETES, strict=True)
    misspelled = copy.deepcopy(stateful_set)
    misspelled["spec"]["replica"] = 3
    with contextlib.suppress(kubernetes_validate.ValidationError):
        kubernetes_validate.validate(misspelled, KUBERNETES, strict=True)
        raise AssertionError("the validator accepts an unknown field")


def check_references(objects, spec):
    labels = spec["template"]["metadata"]["labels"]
    for item in objects:
        if item["kind"] in ("Service", "PodDisruptionBudget", "StatefulSet"):
            selector = item["spec"]["selector"]
            assert selector.get("matchLabels", selector) == labels, item["kind"]
        elif item["kind"] == "Job":
            assert item["spec"]["template"]["metadata"]["labels"] != labels
    (headless,) = (item for item in objects if item["metadata"]["name"] == spec["serviceName"])
    assert headless["spec"]["publishNotReadyAddresses"]


def check_identity(stateful_set):
    """Deployments of earlier releases have these settings, which cannot change."""
    spec = stateful_set["spec"]
    assert (stateful_set["metadata"]["name"], spec["serviceName"]) == ("conclave", "conclave-members")
    assert (spec["replicas"], spec["podManagementPolicy"]) == (3, "Parallel")
    assert spec["selector"] == {"matchLabels": {"app.kubernetes.io/name": "conclave"}}
    claim = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "16Gi"}}}
    assert spec["volumeClaimTemplates"] == [{"metadata": {"name": "data"}, "spec": claim}]
    command, _ = resolve(spec["template"]["spec"]["containers"][0], {"name": "conclave-1", "namespace": "test"}, {})
    assert {"--name=conclave-1", "--data-dir=/var/lib/conclave/data", "--initial-cluster-token=conclave-test",
            "--initial-advertise-peer-urls=http://conclave-1.conclave-members.test.svc:2380"} <= set(command)


def pod_command(container, pod, pods, service):
    """Maps the pods' addresses and volumes to this machine."""
    def localize(text):
        text = re.sub(rf"([\w-]+)\.{service}\.test\.svc:(\d+)", lambda m: f"127.0.0.1:{pods[m[1]].ports[m[2]]}", text)
        text = re.sub(r"0\.0\.0\.0:(\d+)", lambda m: f"127.0.0.1:{pods[pod].ports[m[1]]}", text)
        return text.replace(container["volumeMounts"][0]["mountPath"], pods[pod].folder)

    command, _ = resolve(container, {"name": pod, "namespace": "test"}, {})
    return [sys.argv[1], *map(localize, command[1:])]


def probe(container, server, kind):
    request = container[kind]["httpGet"]
    (port,) = (port["containerPort"] for port in container["ports"] if port["name"] == request["port"])
    with contextlib.closing(http.client.HTTPConnection("127.0.0.1", server.ports[str(port)], timeout=20)) as connection:
        connection.request("GET", request["path"])
        return connection.getresponse().status


def check_pods(stateful_set, stack):
    spec = stateful_set["spec"]
    (container,) = spec["template"]["spec"]["containers"]
    assert container["image"] == f"conclave:{sys.argv[2]}"
    pods = {}
    for number in range(spec["replicas"]):
        server = Server(sys.argv[1], folder=stack.enter_context(tempfile.TemporaryDirectory()))
        server.ports = {str(port["containerPort"]): reserve_port() for port in container["ports"]}
        server.port = server.ports["2379"]
        pods[f"{stateful_set['metadata']['name']}-{number}"] = server
        stack.callback(server.kill)

    for number, (pod, server) in enumerate(pods.items()):
        server.command = pod_command(container, pod, pods, spec["serviceName"]).copy
        server.start(wait=False)
        eventually(lambda server=server: probe(container, server, "livenessProbe") == 200, 60, f"{pod} starts")
        if number == 0:  # without a quorum, a pod is alive but gets no clients
            assert probe(container, server, "readinessProbe") == 503
    eventually(lambda: all(probe(container, server, "readinessProbe") == 200 for server in pods.values()), 60, "ready")
    return container, pods


class Kubectl:
    """Carries out the manual's kubectl commands on the local pods."""

    def __init__(self, container, pods):
        self.container, self.pods, self.config_maps, self.deleted_claims = container, pods, {}, set()

    def restart(self, pod):
        server = self.pods[pod]
        _, server.environment = resolve(self.container, {"name": pod, "namespace": "test"}, self.config_maps)
        server.start(wait=False)

    def replace_volume(self, pod):
        self.pods[pod].kill()
        shutil.rmtree(self.pods[pod].folder)
        Path(self.pods[pod].folder).mkdir()

    def run(self, command):
        match command.split()[1:]:
            case ["get", "configmap", name]:
                return name in self.config_maps
            case ["create", "configmap", name, literal] if name not in self.config_maps:
                self.config_maps[name] = dict([literal.removeprefix("--from-literal=").split("=")])
            case ["delete", "pvc", name, "--wait=false"]:
                self.deleted_claims.add(name)
            case ["delete", "pod", name]:
                self.deleted_claims.remove(f"{self.container['volumeMounts'][0]['name']}-{name}")
                self.replace_volume(name)
            case ["exec", pod, "--", "conclavectl", *arguments]:
                line = [sys.argv[1] + "ctl", f"--endpoints=127.0.0.1:{self.pods[pod].port}", *arguments]
                done = when_healthy(lambda: subprocess.run(line, capture_output=True, text=True, timeout=60, check=False))
                assert done.returncode == 0, done.stderr
            case _:
                raise AssertionError(f"unexpected command: {command}")
        return True


def check_lost_volume(kubectl):
    healthy, other, lost = kubectl.pods.values()
    call(healthy, "kv/put", key=b64("k"), value=b64("kept"))
    for server in (healthy, other):
        eventually(lambda s=server: all("name" in m for m in call(s, "cluster/member/list")["members"]), 30, "all names")
    (member,) = (m for m in call(healthy, "cluster/member/list")["members"] if m["name"] == "conclave-2")
    had_config_map = bool(kubectl.config_maps)
    kubectl.replace_volume("conclave-2")
    for command in commands_in("operate/kubernetes.md", "Replace a lost volume"):
        kubectl.restart("conclave-2")  # the kubelet may do this between any two commands
        assert lost.process.wait(timeout=60) == 1, lost.log()
        assert not (had_config_map and Path(lost.folder, "data/store").exists()), "the pod stored its old ID"
        command = command.replace("ID", f"{int(member['ID']):x}").replace("URL", member["peerURLs"][0])
        assert any(kubectl.run(alternative) for alternative in command.split("||"))
    kubectl.restart("conclave-2")
    lost.wait_ready()
    assert call(lost, "kv/range", key=b64("k"))["kvs"][0]["value"] == b64("kept")
    assert healthy.process.poll() is None and other.process.poll() is None


def main():
    objects = list(yaml.safe_load_all(MANIFEST.read_text()))
    (stateful_set,) = (item for item in objects if item["kind"] == "StatefulSet")
    check_schemas(objects, stateful_set)
    check_references(objects, stateful_set["spec"])
    check_identity(stateful_set)
    with contextlib.ExitStack() as stack:
        kubectl = Kubectl(*check_pods(stateful_set, stack))
        check_lost_volume(kubectl)
        check_lost_volume(kubectl)  # now the ConfigMap exists before the loss


if __name__ == "__main__":
    main()
