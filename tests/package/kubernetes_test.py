"""Validates the Kubernetes manifest against the API schemas, and runs its three pods' command lines and probes.

    kubernetes_test.py CONCLAVE VERSION
"""
import contextlib
import copy
import re
import sys
import tempfile
from pathlib import Path

import kubernetes_validate
import yaml

from cluster import eventually
from ports import reserve_port
from server import Server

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
        selector = item["spec"]["selector"]
        assert selector.get("matchLabels", selector) == labels, item["kind"]
    (headless,) = (item for item in objects if item["metadata"]["name"] == spec["serviceName"])
    assert headless["spec"]["publishNotReadyAddresses"]


def pod_command(container, pod, pods, service):
    """Expands variables as the kubelet does, and maps the pods' addresses and volumes to this machine."""
    variables = {}

    def expand(text):
        return re.sub(r"\$\((\w+)\)", lambda name: variables[name[1]], text)

    def localize(text):
        text = re.sub(rf"([\w-]+)\.{service}\.test\.svc:(\d+)", lambda m: f"127.0.0.1:{pods[m[1]].ports[m[2]]}", text)
        text = re.sub(r"0\.0\.0\.0:(\d+)", lambda m: f"127.0.0.1:{pods[pod].ports[m[1]]}", text)
        return text.replace(container["volumeMounts"][0]["mountPath"], pods[pod].folder)

    fields = {"metadata.name": pod, "metadata.namespace": "test"}
    for variable in container["env"]:
        value = variable.get("value") or fields[variable["valueFrom"]["fieldRef"]["fieldPath"]]
        variables[variable["name"]] = expand(value)
    return [sys.argv[1], *(localize(expand(argument)) for argument in container["args"])]


def probe(container, server, kind):
    request = container[kind]["httpGet"]
    (port,) = (port["containerPort"] for port in container["ports"] if port["name"] == request["port"])
    server.port = server.ports[str(port)]
    with contextlib.closing(server.connect(timeout=20)) as connection:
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
        pods[f"{stateful_set['metadata']['name']}-{number}"] = server
        stack.callback(server.kill)

    for number, (pod, server) in enumerate(pods.items()):
        server.command = pod_command(container, pod, pods, spec["serviceName"]).copy
        server.start(wait=False)
        eventually(lambda server=server: probe(container, server, "startupProbe") == 200, 60, f"{pod} starts")
        if number == 0:  # without a quorum, a pod is alive but gets no clients
            assert probe(container, server, "livenessProbe") == 200
            assert probe(container, server, "readinessProbe") == 503
    eventually(lambda: all(probe(container, server, "readinessProbe") == 200 for server in pods.values()), 60, "ready")


def main():
    objects = list(yaml.safe_load_all(MANIFEST.read_text()))
    assert [item["kind"] for item in objects] == ["Service", "Service", "PodDisruptionBudget", "StatefulSet"]
    check_schemas(objects, objects[-1])
    check_references(objects, objects[-1]["spec"])
    with contextlib.ExitStack() as stack:
        check_pods(objects[-1], stack)


if __name__ == "__main__":
    main()
