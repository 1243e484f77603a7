"""Installs and upgrades the chart, and uses what it starts. Needs Conclave's and Kubernetes' programs in PATH."""
import json
import shlex
import ssl
from pathlib import Path
from urllib.parse import quote

import yaml

from cluster import eventually
from control_plane import PORT, fetch
from manual import ROOT, commands_in
from release import BACKUP_CLAIM, CHART, EVERYTHING, FAST, IMMUTABLE, PASSWORD, ROOT_USER, WAIT, ReleaseTest, main

MONITOR_DEFINITION = """
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: servicemonitors.monitoring.coreos.com}
spec:
  group: monitoring.coreos.com
  scope: Namespaced
  names: {kind: ServiceMonitor, plural: servicemonitors}
  versions:
    - {name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}}
"""


class Defaults(ReleaseTest):
    def test_install_and_layout_changes(self):
        self.node.unschedulable = {"conclave-1", "conclave-2"}
        install, _, doctor = commands_in("operate/kubernetes.md", "Kubernetes")
        self.sh(install.replace("REPOSITORY", "conclave"))
        self.sh(f"helm upgrade conclave {CHART}")
        self.wait_for_log("conclave-setup", "waiting for a quorum")
        self.assertIsNone(self.state())

        self.node.unschedulable = {"conclave-2"}
        self.sh(f"kubectl wait --for=condition=Complete job --all --timeout={WAIT}s")
        self.assertEqual(self.state(), {"state": "existing", "layout": "3 members, peer TLS off", "peerScheme": "http"})
        self.ctl("put key kept")
        self.node.unschedulable = set()  # its first start is with the state "existing"
        eventually(lambda: self.pod("conclave-2").address and self.pod("conclave-2").probe("readinessProbe"), WAIT, "a join")
        self.assertIn("kept", self.sh("kubectl exec conclave-2 -- conclavectl get key"))
        eventually(lambda: self.sh(doctor), WAIT, "a healthy cluster")

        members = self.pod("conclave-0")
        for change in ("members=5", "tls.peerSecret=peer"):
            self.refused(f"helm upgrade conclave {CHART} --set {change}", '"Change the member count" or "Switch peer TLS"')
            self.refused("kubectl apply -f -", IMMUTABLE, self.sh(
                f"helm template conclave {CHART} --set {change} --show-only templates/members.yaml"))
        self.refused(f"helm upgrade conclave {CHART} --set auth.rootSecret=root", "auth.rootSecret needs peer TLS")
        self.refused(f"helm upgrade conclave {CHART} --set name=other", "set name=conclave")
        self.assertIs(self.pod("conclave-0"), members)

        account = f"--as=system:serviceaccount:{self.namespace}:conclave-setup"
        self.refused(f"kubectl create configmap other {account}", "forbidden")


class Failures(ReleaseTest):
    def test_a_stuck_setup_job_and_a_pending_member(self):
        self.secret("root", {"password": PASSWORD})
        self.certificate("peer", "*.conclave-members")
        self.node.api_port = 1  # closed
        self.sh(f"helm install conclave {CHART} {FAST} --set auth.rootSecret=root,tls.peerSecret=peer")
        self.wait_for_log("conclave-setup", "waiting for the API server")
        self.wait_for_ready(0, 1, 2)
        with self.subTest("anonymous writes"):
            self.refused("kubectl exec conclave-0 -- conclavectl put key anonymous", "--require-auth")

        self.strand("conclave-0")
        self.node.api_port = PORT
        pod = self.pod("conclave-2")
        self.refused(f"helm upgrade conclave {CHART} --reuse-values --set image.repository=mistyped", "not ready: conclave-0.")
        self.sh(f"helm upgrade conclave {CHART} --reuse-values")  # restarts no member, and repeats the job
        self.sh(f"kubectl wait --for=condition=Complete job --all --timeout={WAIT}s")
        self.assertEqual(self.sh(f"kubectl exec conclave-1 -- conclavectl {ROOT_USER} get key"), "")
        self.assertIs(self.pod("conclave-2"), pod)


class Authentication(ReleaseTest):
    def test_only_members_can_use_the_peer_port(self):
        self.secret("root", {"password": PASSWORD})
        self.deploy(f"{FAST} --set auth.rootSecret=root")
        self.check_peer_ports()
        self.assertEqual(self.state()["layout"], "3 members, peer TLS on")

        secret, member = self.node.items("secrets")["conclave-generated-peer"], self.pod("conclave-2")
        self.deploy("--reuse-values")
        self.sh("helm rollback conclave 1")
        self.settle()
        self.assertEqual(self.node.items("secrets")["conclave-generated-peer"], secret)
        self.assertIs(self.pod("conclave-2"), member)


class Everything(ReleaseTest):
    def get(self, part, path, token="", **request):
        """Verifies the certificate, and sends the Service's name as the Host."""
        port = self.pod(f"conclave-{part}").port("web")
        context = ssl.create_default_context(cafile=self.authorities[part].cert)
        return fetch(f"conclave-{part}.{self.namespace}.svc", port, path, context,
                     headers={"X-Consul-Token": token} if token else {}, **request)

    def test_install_and_upgrade(self):
        self.sh("kubectl apply -f -", f"{MONITOR_DEFINITION}---{BACKUP_CLAIM}")
        self.authorities = {part: self.certificate(part, f"conclave-{part}") for part in ("console", "gateway")}
        for secret in ("client", "peer"):
            self.certificate(secret, "*.conclave-members")
        self.secret("1e3", {"password": PASSWORD + "\n"})
        self.secret("gateway-password", {"password": "first"})
        self.sh(f"helm install conclave {CHART} -f {EVERYTHING} {FAST} --wait --wait-for-jobs --timeout={WAIT}s")
        self.assertEqual(self.state(), {"state": "existing", "layout": "5 members, peer TLS on", "peerScheme": "https"})
        self.assertEqual(self.ctl(f"{ROOT_USER} member list").count("https://"), 10)
        self.refused("kubectl exec conclave-0 -- conclavectl get key", "authentication is enabled")
        for pod in self.node.pods.values():
            self.assertTrue(all(pod.probe(kind) for kind in pod.container if kind.endswith("Probe")), pod.name)
        eventually(lambda: len(list(self.node.volume("backups").glob("*.snap"))) == 5, WAIT, "five backups")
        self.check_secrets()
        self.check_gateway()
        self.assertEqual(self.get("console", "/api/configs")[0], 401)
        self.check_monitor()
        with self.subTest("IPv6"):
            self.check_ipv6()
        self.sh("kubectl create job backup --from=cronjob/conclave-backup")
        self.sh(f"kubectl wait --for=condition=Complete job/backup --timeout={WAIT}s")
        self.assertEqual(len(list(self.node.volume("backups").glob("*/*.snap.age"))), 1)
        self.refused("kubectl scale statefulset conclave --replicas=3", "Scaling does not change the membership")
        for replicas in (0, 5):
            self.sh(f"kubectl scale statefulset conclave --replicas={replicas} --dry-run=server")
        self.check_upgrades()

    def check_secrets(self):
        for prefix, expected in {"conclave-0": "ca.crt peer-ca.crt peer.crt peer.key server.crt server.key",
                                 "conclave-console": "ca.crt server.crt server.key",
                                 "conclave-gateway": "ca.crt gateway.password server.crt server.key"}.items():
            pod = self.pod(prefix)
            self.assertEqual(sorted(file.name for file in pod.volumes["files"].iterdir()), expected.split())
            self.assertFalse(pod.spec["automountServiceAccountToken"])

    def check_gateway(self):
        for prefix in yaml.safe_load((ROOT / EVERYTHING).read_text())["gateway"]["kvPrefixes"]:
            self.ctl(f"{ROOT_USER} put -- {shlex.quote(prefix + 'key')} value")
            self.assertIn("value", self.ctl(f"--user kubernetes-gateway:first get -- {shlex.quote(prefix + 'key')}"))
            path = f"/v1/kv/{quote(prefix)}key?raw"
            eventually(lambda path=path: self.get("gateway", path, f"root:{PASSWORD}") == (200, b"value"), WAIT, path)
        for request in ("get other", "put config/key changed", "put /services/a/b c"):
            self.refused(f"kubectl exec conclave-0 -- conclavectl --user kubernetes-gateway:first {request}", "denied")
        self.assertEqual(self.get("gateway", "/v1/kv/config/key")[0], 403)
        instance = {"Name": "web", "Address": "192.0.2.250", "Port": 80}
        self.assertEqual(self.get("gateway", "/v1/agent/service/register", f"root:{PASSWORD}", method="PUT", body=instance)[0], 200)
        gateway = self.pod("conclave-gateway")
        for port, option in (("dns", "+notcp"), ("dns-tcp", "+tcp")):
            query = f"dig +short {option} @{gateway.address} -p {gateway.port(port)} web.service.conclave"
            eventually(lambda query=query: self.sh(query) == "192.0.2.250\n", WAIT, query)

    def check_ipv6(self):
        if not Path("/proc/net/if_inet6").exists():
            print("SKIPPED: kubernetes_helm: IPv6 is unavailable")
            self.skipTest("no IPv6")
        self.sh("ip address add 2001:db8::ff/64 dev switch nodad")
        for number, part in enumerate(("0", "console", "gateway"), 1):
            pod, address = self.pod(f"conclave-{part}"), f"2001:db8::{number}"
            self.sh(f"kubectl exec {pod.name} -- ip address add {address}/64 dev eth0 nodad")
            self.assertTrue(pod.probe("livenessProbe", address) and pod.probe("readinessProbe", address), part)
        for option in ("+notcp", "+tcp"):
            self.assertEqual(self.sh(f"dig +short {option} @{address} -p 8600 web.service.conclave"), "192.0.2.250\n")

    def check_monitor(self):
        spec = json.loads(self.sh("kubectl get servicemonitor conclave -o json"))["spec"]
        (selector,) = spec["selector"]["matchExpressions"]
        services = [service["spec"] for service in self.node.items("services").values()
                    if service["metadata"]["labels"][selector["key"]] in selector["values"]]
        scraped = []
        for endpoint in spec["endpoints"]:
            ((service, port),) = ((s, port) for s in services for port in s["ports"] if port["name"] == endpoint["port"])
            for pod in self.node.pods.values():
                if service["selector"].items() <= pod.metadata["labels"].items():
                    host, context = pod.address, None
                    if tls := endpoint.get("tlsConfig"):
                        authority = self.authorities[tls["ca"]["secret"]["name"]]
                        host, context = tls["serverName"], ssl.create_default_context(cafile=authority.cert)
                    self.assertIn(b"# TYPE", fetch(host, pod.port(port["targetPort"]), "/metrics", context)[1])
                    scraped.append(endpoint["relabelings"][0]["replacement"].split("/")[0])
        self.assertEqual(scraped, ["conclave"] * 5 + ["gateway"])

    def check_upgrades(self):
        member, status = self.pod("conclave-4"), self.ctl(f"{ROOT_USER} role list")
        self.deploy("--reuse-values")
        self.assertEqual(self.ctl(f"{ROOT_USER} role list"), status)
        self.assertEqual(self.get("gateway", "/v1/kv/config/key?raw", f"root:{PASSWORD}"), (200, b"value"))

        self.secret("gateway-password", {"password": "second"})
        self.deploy("--reuse-values --set gateway.kvPrefixes={flags/} --set gateway.checkNetworks={127.0.0.0/8}")
        self.ctl("--user kubernetes-gateway:second del /services/checked/a")
        self.ctl("--user kubernetes-gateway:second get flags/key")
        self.refused("kubectl exec conclave-0 -- conclavectl --user kubernetes-gateway:second get config/key", "denied")

        self.secret("1e3", {"password": "another"})
        self.sh(f"helm upgrade conclave {CHART} --reuse-values")
        self.wait_for_log("conclave-setup", "root's password differs from auth.rootSecret")
        self.ctl(f"{ROOT_USER} auth status")
        self.assertIs(self.pod("conclave-4"), member)


if __name__ == "__main__":
    main("kubernetes_helm")
