"""Rolling updates with cached DNS, and the manual's procedures. Needs the same programs as helm_test.py."""
import contextlib
import itertools
import json
import re
import subprocess
import threading
import time

from chart_test import parent_chart
from cluster import eventually
from manual import ROOT, commands_in
from release import CHART, FAST, IMMUTABLE, WAIT, ReleaseTest, main

MANUAL = "operate/kubernetes.md"
MANIFEST = "packaging/kubernetes/conclave.yaml"
RELEASES = dict(re.findall(r"(?m)^([\d.]+) (\w+)", (ROOT / "scripts/releases.txt").read_text()))  # version: commit
DNS_CACHE_SECONDS = 30


class ProcedureTest(ReleaseTest):
    user = ""  # conclavectl's options to log in

    def ctl(self, arguments):
        return super().ctl(f"{self.user} {arguments}")

    def host(self, pod):
        return f"{pod}.conclave-members.{self.namespace}.svc"

    def members(self):
        """Maps names to IDs and peer URLs."""
        rows = (line.split(", ") for line in self.ctl("member list").splitlines())
        return {row[2]: (row[0], row[3]) for row in rows}

    def finish_switch(self):
        """Follows "Switch peer TLS" from the point where members accept both schemes."""
        *_, wait, orphan, finish = commands_in(MANUAL, "Switch peer TLS")
        for pod, (member, _) in self.members().items():
            self.ctl(f"member update {member} --peer-urls=https://{self.host(pod)}:2380")
        for command in (wait, orphan, finish):
            self.sh(command)
        self.settle()

    @contextlib.contextmanager
    def writing(self, options=""):
        """Every write must succeed within conclavectl's default deadline, and be stored."""
        endpoints = ",".join(f"{self.host(f'conclave-{number}')}:2379" for number in range(3))
        stop, results, prefix = threading.Event(), [], f"written/{next(self.numbers)}/"

        def write():
            for number in itertools.count():
                results.append(self.attempt(f"conclavectl --endpoints={endpoints} {options} put {prefix}{number} value"))
                if stop.wait(0.2):
                    return

        writer = threading.Thread(target=write)
        writer.start()
        try:
            yield
        finally:
            stop.set()
            writer.join()
        self.assertEqual([done.stderr for done in results if done.returncode], [])
        self.assertEqual(len(self.ctl(f"get --prefix --keys-only {prefix}").split()), len(results))
        print(f"{len(results)} writes", flush=True)


class CachedDns(ProcedureTest):
    @contextlib.contextmanager
    def rolling_update(self, kind, options=""):
        before = {self.pod(f"conclave-{number}").address for number in range(3)}
        self.network.cache_seconds, self.network.negative = DNS_CACHE_SECONDS, kind == "negative"
        self.network.outdated.clear()
        with self.writing(options):
            yield
            self.settle()
        self.assertFalse(before & {self.pod(f"conclave-{number}").address for number in range(3)})
        self.assertGreater(self.network.outdated[kind], 0)

    def test_with_tls(self):
        self.certificate("peer", "*.conclave-members")
        authority = self.certificate("client", "*.conclave-members")
        self.deploy("--set tls.clientSecret=client,tls.peerSecret=peer")
        for kind in ("stale", "negative"):
            with self.rolling_update(kind, f"--cacert={authority.cert}"):
                self.sh(f"helm upgrade conclave {CHART} --reuse-values --set image.tag={kind}")

    def evict(self, name, query=""):
        """Makes the request of `kubectl drain`, and returns whether the disruption budget allows it."""
        status, body = self.plane.request("POST", f"{self.node.path}/pods/{name}/eviction{query}", {
            "apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": name}})
        self.assertIn(status, (201, 429), body)
        return status == 201

    def test_all_members_restart_and_their_nodes_are_drained(self):
        self.deploy("")
        names = [f"conclave-{number}" for number in range(3)]
        lease = self.ctl("lease grant 10").split()[1]
        before = list(map(self.pod, names))
        self.node.unschedulable = set(names)
        self.sh(f"kubectl delete pod {' '.join(names)}")
        for pod in before:
            pod.join(WAIT)
        pods = eventually(lambda: list(map(self.pod, names)), WAIT, "new pods")
        self.node.unschedulable, start = set(), time.monotonic()
        (early,) = eventually(lambda: [pod for pod in pods if pod.status[1]], 5, "a member in the client Service")
        print(f"{early.name} is ready after {time.monotonic() - start:.1f} s", flush=True)
        while time.monotonic() < start + DNS_CACHE_SECONDS:
            self.sh(f"conclavectl --endpoints={early.address}:2379 lease keep-alive --once {lease}")
            self.assertEqual([name for name in names if self.evict(name, "?dryRun=All")], [])
            time.sleep(1)
        self.wait_for_ready(0, 1, 2)

        times = []
        with self.rolling_update("stale"):
            for pod in pods:
                eventually(lambda pod=pod: time.sleep(0.5) or self.evict(pod.name), WAIT, f"the eviction of {pod.name}")
                times.append(time.monotonic())
                pod.join(WAIT)
        self.assertGreater(min(later - earlier for earlier, later in itertools.pairwise(times)), DNS_CACHE_SECONDS)

    def test_the_manifest_applies_over_the_last_release(self):
        self.apply_released(list(RELEASES)[-1])
        self.settle()
        self.upgrade_and_adopt()

    def test_the_manifest_applies_over_that_of_0_2_0(self):
        self.apply_released("0.2.0")  # it has no setup job
        self.sh(f"kubectl rollout status statefulset conclave --timeout={WAIT}s")
        self.sh("kubectl create configmap conclave-state --from-literal=state=existing")
        self.upgrade_and_adopt()

    def apply_released(self, version):
        self.sh("kubectl apply -f -", self.sh(f"git show {RELEASES[version]}:{MANIFEST}"))

    def upgrade_and_adopt(self):
        members = self.members()
        with self.rolling_update("stale"):
            self.sh(f"kubectl apply -f {MANIFEST}")
        self.assertEqual(self.members(), members)

        pod = self.pod("conclave-2")
        self.sh(f"kubectl apply -f {MANIFEST}")
        self.deploy("--take-ownership --force-conflicts")
        self.assertIs(self.pod("conclave-2"), pod)


class ReleasedChart(ProcedureTest):
    def released(self, version="0.3.0"):
        self.sh(f"git archive -o {self.path('old.tar')} {RELEASES[version]} {CHART}")
        self.sh(f"tar -xf {self.path('old.tar')} -C {self.node.directory}")
        return self.path(CHART)

    def clusters(self):
        return [item["metadata"]["name"] for item in json.loads(self.sh("kubectl get statefulset -o json"))["items"]]

    def test_an_upgrade_with_its_values(self):
        self.sh(f"helm install conclave {self.released()} {FAST} --set gateway.enabled=true,gateway.replicas=1")
        self.settle()
        context = self.pod("conclave-0").spec["securityContext"]
        with self.writing():
            self.deploy("--reuse-values")
        self.assertEqual(self.pod("conclave-0").spec["securityContext"], context)
        self.deploy("--reuse-values --set backupJob.claim=backups,networkPolicy.enabled=true")
        self.assertIn("--keep=14", self.sh("kubectl get cronjob conclave-backup -o json"))

    def install_with_an_open_peer_port(self):
        self.secret("root", {"password": "secret"})
        self.user = "--user root:secret"
        options = f"{FAST} --set auth.rootSecret=root --set-string flags.bcrypt-cost=4"
        self.sh(f"helm install conclave {self.released('0.5.0')} {options}")
        self.settle()
        return options

    def test_authentication_gains_peer_tls_and_keeps_it_in_a_rollback(self):
        self.install_with_an_open_peer_port()
        orphan, begin, rollout, *_ = commands_in(MANUAL, "Switch peer TLS")
        with self.writing(self.user):
            self.refused(f"helm upgrade conclave {CHART} --reuse-values", "auth.rootSecret needs peer TLS")
            self.sh(orphan)
            self.refused(f"helm upgrade conclave {CHART} --reuse-values", "that all peer URLs use https")
            self.sh(begin.replace("tls.peerSecret=SECRET,", ""))
            self.sh(rollout)
            self.finish_switch()
            self.check_peer_ports()
            (rollback,) = commands_in(MANUAL, "Upgrade a release that has authentication but no peer TLS")
            self.sh(rollback.replace("OLD_CHART", str(self.path(CHART))))
            self.settle()
        self.check_peer_ports()

    def test_uninstalled_volumes_with_authentication_gain_peer_tls(self):
        options = self.install_with_an_open_peer_port()
        self.ctl("put key kept")
        self.sh("helm uninstall conclave --cascade=foreground --wait")
        self.refused(f"helm install conclave {CHART} {options}", "auth.rootSecret needs peer TLS")
        self.sh(f"helm install conclave {CHART} {options} --set tls.peerSwitchTo=https")
        self.wait_for_log("conclave-setup", "waiting for 3 members with https peer URLs")
        self.wait_for_ready(0, 1, 2)
        self.finish_switch()
        self.check_peer_ports()
        self.assertIn("kept", self.ctl("get key"))

    def test_a_dependency_keeps_its_name(self):
        options = "--set replicaCount=0,conclave.readinessDelaySeconds=0"
        self.sh(f"helm install conclave {parent_chart(self.path('old'), self.released())} {options}")
        self.settle()
        members, parent = self.members(), parent_chart(self.path("new"))
        with self.writing():
            for more in ("", ",conclave.enabled=true"):
                self.sh(f"helm upgrade conclave {parent} {options}{more}")
                self.assertEqual(self.clusters(), ["conclave"])
                self.settle()
        self.sh("helm uninstall conclave --cascade=foreground --wait")
        self.sh(f"helm install conclave {parent} {options},conclave.enabled=true")
        self.settle()
        self.assertEqual((self.clusters(), self.members()), (["conclave"], members))

    def test_a_new_dependency_avoids_its_parents_name(self):
        parent = parent_chart(self.path("new"))
        for more in ("", ",conclave.enabled=true", ""):
            self.sh(f"helm upgrade --install shop {parent} --set replicaCount=0,conclave.readinessDelaySeconds=0{more}")
            self.assertEqual(self.clusters(), ["shop-conclave"])
            self.settle()
        self.sh("kubectl exec shop-conclave-0 -- conclavectl put key value")


class Volumes(ProcedureTest):
    def uninstall(self):
        self.sh("helm uninstall conclave")
        eventually(lambda: not any(pod.is_alive() for pod in self.node.pods.values()), WAIT, "the end of all pods")

    def test_lost_volumes_form_no_cluster(self):
        self.sh(f"helm install conclave {CHART} --set image.repository=missing")
        eventually(lambda: "conclave-0" in self.node.pods, WAIT, "a pod")
        self.sh(f"helm upgrade conclave {CHART} {FAST}")
        eventually(lambda: self.pod("conclave-2").address, WAIT, "an updated pod")
        self.sh("kubectl delete pod conclave-0 conclave-1")  # the update waits for a quorum
        self.settle()
        self.ctl("put key kept")
        self.deploy(f"{FAST} --set backups.keep=5")
        self.sh("helm rollback conclave 2")
        self.settle()

        member, url = self.members()["conclave-2"]
        for command in commands_in(MANUAL, "Replace a lost volume"):
            self.sh(command.replace("ID", member).replace("URL", url))
        eventually(lambda: "kept" in self.sh("kubectl exec conclave-2 -- conclavectl get key"), WAIT, "the new member")
        self.assertNotEqual(self.members()["conclave-2"][0], member)

        self.uninstall()
        self.refused(f"helm install conclave {CHART} --set members=5", "3 members, peer TLS off")
        self.deploy(FAST)
        self.assertIn("kept", self.ctl("get key"))

        self.uninstall()
        self.sh("kubectl delete pvc --all")
        self.refused(f"helm install conclave {CHART}", "its volume claims are gone")
        self.sh("kubectl apply -f -", self.sh(f"helm template conclave {CHART} {FAST}"))
        for name in ("conclave-0", "conclave-1", "conclave-2"):
            eventually(lambda name=name: self.pod(name).exits >= 2, WAIT, f"{name} refuses to start")
            self.assertFalse((self.node.volume(f"data-{name}") / "data/store").exists())

        self.sh("kubectl delete configmap conclave-state")
        self.settle()
        self.assertEqual(self.ctl("get key"), "")
        self.assertEqual(self.state()["state"], "existing")


class Layout(ProcedureTest):
    def test_scaling_keeps_the_data_and_the_members(self):
        self.deploy(FAST)
        members = self.members()
        with self.writing():
            self.sh("kubectl scale statefulset conclave --replicas=5")
            for name in ("conclave-3", "conclave-4"):
                self.wait_for_log(name, "couldn't find local name")
        self.sh("kubectl scale statefulset conclave --replicas=1")
        eventually(lambda: not self.node.pods["conclave-1"].is_alive(), WAIT, "a stopped member")
        self.sh("kubectl scale statefulset conclave --replicas=3")
        eventually(lambda: self.pod("conclave-1").status[1], WAIT, "a ready member")
        self.assertEqual(self.members(), members)
        self.assertIn("written/", self.ctl("get --prefix written/"))

    def test_grow_and_shrink(self):
        self.deploy(f"{FAST} --set refuseScaling=true")
        orphan, grow, add, wait, remove, orphan_again, shrink, delete = commands_in(MANUAL, "Change the member count")
        with self.writing():
            self.sh(orphan)
            self.sh(grow)
            self.wait_for_log("conclave-setup", "waiting for 5 members")
            for pod in ("conclave-3", "conclave-4"):
                self.wait_for_log(pod, "Add it first")
                for command in (add, wait):
                    self.sh(command.replace("POD", pod).replace("NAMESPACE", self.namespace))
            self.settle()
            self.assertEqual((len(self.members()), self.state()["layout"]), (5, "5 members, peer TLS off"))

            self.refused("helm rollback conclave 1", IMMUTABLE)
            self.sh("kubectl delete job --field-selector status.successful=0")
            self.sh("helm rollback conclave 2")
            self.deploy("--reuse-values")
            self.sh(orphan)
            self.refused(shrink, "conclave-3 is still a member")
            self.deploy("--reuse-values")

            for pod in ("conclave-4", "conclave-3"):
                # The manual says to move the leadership first.
                self.ctl(f"move-leader {self.members()['conclave-0'][0]}")
                self.sh(remove.replace("ID", self.members()[pod][0]))
                eventually(lambda pod=pod: self.pod(pod).exits and not self.pod(pod).status[1], WAIT, f"{pod} exits")
            for command in (orphan_again, shrink, delete):
                self.sh(command)
            self.settle()
        self.assertEqual((len(self.members()), self.state()["layout"]), (3, "3 members, peer TLS off"))
        self.assertEqual(len(self.node.items("persistentvolumeclaims")), 3)

    def test_switch_peer_tls_on_and_off(self):
        self.certificate("peer", "*.conclave-members")
        self.deploy(FAST)
        *begin, update, wait, orphan, finish = commands_in(MANUAL, "Switch peer TLS")
        for scheme, options, layout in (("https", "", "on"), ("http", " --set tls.peerSecret=", "off")):
            with self.writing():
                for command in begin:
                    self.sh(command.replace("SECRET", "peer").replace("=https", f"={scheme}"))
                self.sh(orphan)
                self.refused(finish + options, f"that all peer URLs use {scheme}")
                self.sh(f"helm upgrade conclave {CHART} --reuse-values")
                for pod, (member, _) in self.members().items():
                    self.sh(update.replace("ID", member).replace("URL", f"{scheme}://{self.host(pod)}:2380"))
                for command in (wait, orphan, finish + options):
                    self.sh(command)
                self.settle()
            self.assertEqual(self.state()["layout"], f"3 members, peer TLS {layout}")


class Updates(ProcedureTest):
    UPGRADE = f"helm upgrade conclave {CHART} --reuse-values"

    def running(self):
        return [self.pod(f"conclave-{number}") for number in range(3)]

    def test_an_upgrade_repairs_the_highest_pod(self):
        self.deploy(FAST)
        before = self.running()
        with self.writing():
            self.sh(f"{self.UPGRADE} --set image.repository=mistyped")
            self.wait_for_ready(0, 1)
            self.assertEqual([self.pod("conclave-0"), self.pod("conclave-1")], before[:2])
            self.deploy("--reuse-values --set image.repository=conclave,image.tag=repaired")

    def test_on_delete(self):
        patch, switch, update = commands_in(MANUAL, "Update one member at a time")
        impatient = update.replace(" ", " --timeout=3 ", 1)
        self.deploy(FAST)
        self.refused(update, "set updateStrategy=OnDelete")
        self.strand("conclave-0")
        healthy = self.running()[1:]
        with self.writing():
            self.refused(f"{self.UPGRADE} --set image.tag=repair", "not ready: conclave-0.")
            self.sh(patch)
            self.sh(f"{switch} --set image.tag=repair")
            self.refused(impatient, "conclave-0 is not ready")
            self.refused(f"{self.UPGRADE} --set updateStrategy=RollingUpdate", "not ready: conclave-0.")
            self.assertEqual(self.running()[1:], healthy)
            self.node.unschedulable = set()
            self.sh(update)
            self.assertEqual({pod.container["image"] for pod in self.running()}, {"conclave:repair"})

            # A rollback in the middle of a rollout, where RollingUpdate would delete conclave-2 again.
            self.sh(f"{self.UPGRADE} --set image.tag=next")
            self.node.unschedulable = {"conclave-1"}
            rollout = subprocess.Popen(update.split(), cwd=ROOT)
            self.addCleanup(rollout.kill)
            eventually(lambda: self.pod("conclave-1").container["image"] == "conclave:next", WAIT, "the second member")
            rollout.terminate()
            rollout.wait()
            healthy = self.running()[::2]
            self.sh("helm rollback conclave")
            self.refused(impatient, "conclave-1 is not ready")
            self.assertEqual(self.running()[::2], healthy)
            self.node.unschedulable = set()
            self.sh(f"{update} -n {self.namespace}")
            self.assertEqual({pod.container["image"] for pod in self.running()}, {"conclave:repair"})
            self.assertIs(self.pod("conclave-0"), healthy[0])

        before = self.running()
        self.deploy("--reuse-values --set updateStrategy=RollingUpdate")
        self.assertEqual(self.running(), before)

        self.sh(patch)
        self.sh(f"{switch} --set image.tag=last")
        self.sh("kubectl scale statefulset conclave --replicas=2")
        self.refused(impatient, "conclave-2 is not ready")
        self.assertEqual([self.pod("conclave-0"), self.pod("conclave-1")], before[:2])

        self.node.unschedulable = {"conclave-1", "conclave-2"}
        self.sh("kubectl scale statefulset conclave --replicas=3")
        self.sh("kubectl delete pod conclave-1")
        self.wait_for_ready()
        self.sh(f"{self.UPGRADE} --set image.tag=no-quorum")
        self.refused(impatient, "only 0 of 3 members are ready")
        self.assertIs(self.pod("conclave-0"), before[0])


class Rehearsal(ProcedureTest):
    def test_a_restored_backup_stays_apart(self):
        self.deploy(f"{FAST} --set backups.interval=2s,backups.keep=1000")
        self.ctl("put key original")
        listing, fetch, restore, start = commands_in("operate/kubernetes-recovery.md", "Rehearse a restore")

        def backups():
            return {name for name in self.sh(listing).split() if name.endswith(".snap")}

        earlier = backups()
        eventually(lambda: len(backups() - earlier) >= 2, WAIT, "a backup that began after the write")
        self.sh(fetch.replace("FILE", max(backups())))
        subprocess.run(restore.split(), cwd=self.node.directory, check=True, timeout=60)
        server = subprocess.Popen(start.split(), cwd=self.node.directory)
        self.addCleanup(server.wait)
        self.addCleanup(server.terminate)
        eventually(lambda: "original" in self.sh("conclavectl get key"), 60, "the restored key")
        self.sh("conclavectl put key rehearsed")
        self.assertNotIn(self.namespace, self.sh("conclavectl member list"))
        self.assertIn("original", self.ctl("get key"))


class Authentication(ProcedureTest):
    def test_enabling_it_later(self):
        self.deploy(f"{FAST} --set gateway.enabled=true,gateway.replicas=1")
        self.ctl("user add root:forgotten")
        self.secret("root", {"password": ""})
        self.secret("gateway", {"password": "gateway"})
        orphan, begin, rollout, *_ = commands_in(MANUAL, "Switch peer TLS")
        self.sh(orphan)
        self.sh(begin.replace("tls.peerSecret=SECRET", "auth.rootSecret=root,gateway.passwordSecret=gateway,console.enabled=true"))
        self.sh(rollout)
        self.wait_for_log("conclave-setup", "root.password has an empty password")
        self.wait_for_log("conclave-console", "waiting for authentication: it is disabled")
        self.assertFalse(self.pod("conclave-console").probe("readinessProbe"))

        self.secret("root", {"password": "secret"})
        self.user = "--user root:secret"
        self.wait_for_log("conclave-setup", "authentication is enabled")
        self.finish_switch()
        self.assertIn("true", self.ctl("auth status"))

        self.deploy(f"{FAST} --set tls.peerSecret=conclave-generated-peer")
        self.assertIn("true", self.ctl("auth status"))
        self.check_peer_ports()


if __name__ == "__main__":
    main("long_kubernetes_procedures")
