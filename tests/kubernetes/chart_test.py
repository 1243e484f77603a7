"""Checks what the chart renders and refuses without a cluster. Needs helm in PATH."""
import json
import shutil
import subprocess
import tempfile
import unittest
from pathlib import Path

import kubernetes_validate
import yaml

from containers import resolve
from kubernetes_test import KUBERNETES
from manual import ROOT

CHART = ROOT / "packaging/helm/conclave"
EVERYTHING = Path(__file__).with_name("everything.yaml")
FREE_MAPS = ("flags", "nodeSelector", "labels", "podLabels", "podAnnotations", "serviceAnnotations", "podSecurityContext")
LABEL = "app.kubernetes.io/name"
S3 = "backupJob.s3.url=s3://a/b,backupJob.s3.credentialsSecret=a"


def run(*command):
    return subprocess.run(command, capture_output=True, text=True, timeout=120, check=False)


def parent_chart(directory, dependency=CHART):
    """Returns the chart "shop" from `helm create`, with Conclave as its dependency."""
    parent = Path(directory, "shop")
    parent.parent.mkdir(exist_ok=True)
    run("helm", "create", parent).check_returncode()
    shutil.copytree(dependency, parent / "charts/conclave")
    with (parent / "Chart.yaml").open("a") as file:
        file.write('dependencies: [{name: conclave, version: "*", condition: conclave.enabled}]\n')
    return parent


def pod_template(item):
    spec = item.get("spec", {})
    return pod_template(spec["jobTemplate"]) if "jobTemplate" in spec else spec.get("template", {})


def misspell(values, path=()):
    """Adds an unknown key to every map with fixed keys, and returns those keys."""
    added = []
    for key, value in list(values.items()):
        if isinstance(value, dict) and key not in FREE_MAPS:
            added += misspell(value, (*path, key))
    added.append("-".join(("unknown", *path, "key")))
    values[added[-1]] = 1
    return added


class Chart(unittest.TestCase):
    def render(self, *options, release="conclave", chart=CHART):
        done = run("helm", "template", release, chart, *options)
        self.assertEqual(done.returncode, 0, done.stderr)
        return [item for item in yaml.safe_load_all(done.stdout) if item]

    def refusal(self, *options):
        done = run("helm", "template", "conclave", CHART, *options)
        self.assertNotEqual(done.returncode, 0, options)
        return done.stderr

    def test_lint(self):
        for options in ((), ("-f", EVERYTHING)):
            done = run("helm", "lint", "--strict", CHART, *options)
            self.assertEqual(done.returncode, 0, done.stdout + done.stderr)

    def test_the_manifest_is_current(self):
        done = run(ROOT / "scripts/kubernetes-manifest", "--check")
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)

    def test_single_features_render_valid_pods(self):
        for values in ("tls.clientSecret=a", "tls.peerSecret=a", "auth.rootSecret=a,console.enabled=true",
                       "gateway.enabled=true,console.enabled=true", "backups.claim=a", "backups.enabled=false,flags=null",
                       "updateStrategy=OnDelete", "updateStrategy=null", S3, "recovery=true,auth.rootSecret=a",
                       f"recovery=true,{S3},backupJob.s3.caSecret=a", "recovery=true,backupJob.claim=a",
                       "recovery=true,backupJob.claim=a,backups.claim=a",
                       "recovery=true,backupJob.s3.url=s3://a/b,backupJob.serviceAccountName=a",
                       "recovery=true,backupJob=null,setupJob=null,networkPolicy=null"):
            for item in self.render("--set", values, release="no"):  # a Boolean in YAML 1.1
                if pod := pod_template(item).get("spec"):
                    with self.subTest(values=values, name=item["metadata"]["name"]):
                        kubernetes_validate.validate(item, KUBERNETES, strict=True)
                        volumes = pod.get("volumes", []) + [c["metadata"] for c in item["spec"].get("volumeClaimTemplates", [])]
                        self.assertEqual({mount["name"] for mount in pod["containers"][0].get("volumeMounts", [])},
                                         {volume["name"] for volume in volumes})
                        self.assertTrue(all(volume["projected"]["sources"] for volume in volumes if "projected" in volume))

    def test_an_image_with_a_port_and_a_digest(self):
        repository, tag = "host:5000/conclave", "0.3.0@sha256:" + "a" * 64
        objects = self.render("--set", f"image.repository={repository},image.tag={tag}")
        self.assertEqual(json.dumps(objects).count(f'"image": "{repository}:{tag}"'), 2)

    def test_two_releases_share_no_name_or_label(self):
        def names(release):
            objects = self.render("-f", EVERYTHING, release=release)
            return {text for item in objects for text in (
                item["metadata"]["name"], item["metadata"].get("labels", {}).get("app.kubernetes.io/name")) if text}
        self.assertEqual(names("one") & names("two"), set())

    def test_a_dependency_shares_no_name_or_label_with_its_parent(self):
        parent = parent_chart(self.enterContext(tempfile.TemporaryDirectory()))
        own, both = (self.render("--set", f"conclave.enabled={on}", release="shop", chart=parent) for on in ("false", "true"))
        added = [item for item in both if item not in own]
        self.assertEqual(added, self.render(release="shop-conclave"))
        self.assertNotIn("shop-conclave", json.dumps(own))
        # These values may be those of an existing cluster, which `helm template` cannot see.
        self.assertEqual([item for item in self.render(release="shop", chart=parent) if item not in own], self.render(release="shop"))

    def pods(self, *options):
        return {pod["metadata"]["labels"][LABEL]: pod for pod in map(pod_template, self.render("-f", EVERYTHING, *options)) if pod}

    def test_user_and_group_ids(self):
        fixed = {"runAsUser": 2379, "runAsGroup": 2379, "fsGroup": 2379}
        for values, expected in {"fixedUser=false": {}, "fixedUser=true": fixed, "fixedUser=null": fixed,
                                 "fixedUser=true,podSecurityContext.runAsGroup=0": fixed | {"runAsGroup": 0}}.items():
            contexts = [pod["spec"]["securityContext"] for pod in self.pods("--set", values).values()]
            self.assertEqual([{key: context[key] for key in fixed if key in context} for context in contexts], [expected] * 5)

    def test_placement_and_extras(self):
        values, pods = yaml.safe_load(EVERYTHING.read_text()), self.pods()
        member = pods["conclave"]["spec"]
        self.assertEqual({pod["spec"]["priorityClassName"] for pod in pods.values()}, {values["priorityClassName"]})
        for name, part in (("conclave", values), ("conclave-gateway", values["gateway"])):
            self.assertEqual(pods[name]["spec"]["topologySpreadConstraints"],
                             [part["topologySpreadConstraints"][0] | {"labelSelector": {"matchLabels": {LABEL: name}}}])
        self.assertTrue(member["affinity"].pop("podAntiAffinity"))
        self.assertEqual(member["affinity"], values["affinity"])
        self.assertEqual(pods["conclave"]["metadata"],
                         {"labels": {LABEL: "conclave"} | values["podLabels"], "annotations": values["podAnnotations"]})
        self.assertEqual(pods["conclave-setup"]["metadata"]["annotations"], values["setupJob"]["podAnnotations"])
        self.assertEqual(member["containers"][1:], values["extraContainers"])
        self.assertIn(values["extraVolumes"][0], member["volumes"])
        self.assertIn(values["extraVolumeMounts"][0], member["containers"][0]["volumeMounts"])
        objects = {(item["kind"], item["metadata"]["name"]): item for item in self.render("-f", EVERYTHING)}
        self.assertEqual(objects["Service", "conclave"]["metadata"]["annotations"], values["serviceAnnotations"])
        self.assertEqual(objects["PodDisruptionBudget", "conclave-gateway"]["spec"],
                         {"maxUnavailable": "50%", "selector": {"matchLabels": {LABEL: "conclave-gateway"}}})

    def test_a_saved_backup_is_not_repeated(self):
        (job,) = self.render("--set", S3, "--show-only", "templates/backup.yaml")
        (rule,) = job["spec"]["jobTemplate"]["spec"]["podFailurePolicy"]["rules"]
        self.assertEqual((rule["action"], rule["onExitCodes"]["values"]), ("FailJob", [8]))

    def test_a_weekly_backup(self):
        self.assertIn("--expect-every=7d", self.pods("--set", "backupJob.expectEvery=7d")["conclave-backup"]["spec"]["containers"][0]["args"])

    def test_the_backup_identity_reaches_members_only_in_recovery_mode(self):
        values = ("backupJob.claim=,backupJob.s3.url=s3://tenant:a/b,backupJob.s3.sse=aws:kms,backupJob.s3.kmsKey=alias/a,"
                  "backupJob.serviceAccountName=backup,backupJob.extraEnv[0].name=AWS_ROLE_SESSION_NAME,backupJob.extraEnv[0].value=a")
        for recovery, expected in (("false", {"conclave-backup"}), ("true", {"conclave-backup", "conclave"})):
            pods = {name: pod["spec"] for name, pod in self.pods("--set", f"{values},recovery={recovery}").items()}
            self.assertEqual({name for name, pod in pods.items() if pod.get("serviceAccountName") == "backup"}, expected)
            self.assertEqual({name for name, pod in pods.items()
                              if {"name": "AWS_ROLE_SESSION_NAME", "value": "a"} in pod["containers"][0].get("env", [])}, expected)
        job = pods["conclave-backup"]["containers"][0]
        self.assertLessEqual({"--s3-sse=aws:kms", "--s3-sse-kms-key=alias/a"}, set(job["args"]))
        self.assertEqual(resolve(job, {"namespace": "shop"}, {})[1]["CONCLAVE_BACKUP_ORIGIN"], "conclave.shop")

    def test_the_s3_endpoint_is_not_the_sts_endpoint(self):
        values = "backupJob.claim=,backupJob.s3.url=s3://a/b,backupJob.serviceAccountName=a,backupJob.s3.endpoint=https://s3.example"
        pods = self.pods("--set", f"{values},recovery=true")
        for name in ("conclave-backup", "conclave"):
            variables = pods[name]["spec"]["containers"][0]["env"]
            self.assertEqual([one for one in variables if one["name"].startswith("AWS_ENDPOINT_URL")],
                             [{"name": "AWS_ENDPOINT_URL_S3", "value": "https://s3.example"}])

    def test_network_policies(self):
        def sources(*options):
            found = {}
            for item in self.render(*options, "--show-only", "templates/network-policy.yaml"):
                for rule in item["spec"]["ingress"]:
                    self.assertTrue(rule["from"] and rule["ports"])
                    for port in rule["ports"]:
                        found.setdefault((item["spec"]["podSelector"]["matchLabels"][LABEL], port["port"]), set()).update(
                            peer["podSelector"].get("matchLabels", {LABEL: "any"})[LABEL] for peer in rule["from"])
            return found

        own = set(self.pods())
        self.assertEqual(sources("-f", EVERYTHING), {
            ("conclave", 2379): own | {"orders"}, ("conclave", 2380): {"conclave"}, ("conclave", 2381): own | {"prometheus"},
            ("conclave-console", 8080): {"orders"},
            ("conclave-gateway", 8500): {"orders", "prometheus"}, ("conclave-gateway", 8600): {"orders"}})
        self.assertEqual(sources("--set", "networkPolicy.enabled=true"),
                         {("conclave", 2379): own | {"any"}, ("conclave", 2380): {"conclave"}, ("conclave", 2381): own})

    def test_active_checks_are_off_by_default(self):
        self.assertNotRegex(str(self.pods()), "--check-networks|GATEWAY_CHECKS")
        pods = self.pods("--set", "gateway.checkNetworks={127.0.0.0/8,::1/128}")
        self.assertIn("--check-networks=127.0.0.0/8,::1/128", pods["conclave-gateway"]["spec"]["containers"][0]["args"])
        self.assertIn("GATEWAY_CHECKS", str(pods))
        self.assertIn("checkNetworks", self.refusal("--set", "gateway.checkNetworks={pods}"))

    def test_the_image_has_every_command(self):
        pods = [*self.pods().values(), *self.pods("--set", "recovery=true").values()]
        for command in {pod["spec"]["containers"][0].get("command", ["conclave"])[0] for pod in pods} - {"conclave", "conclavectl"}:
            self.assertTrue(f" /usr/local/bin/{command}\n" in (ROOT / "Dockerfile").read_text(), f"the Dockerfile lacks {command}")

    def member(self, *options, release="conclave", namespace="test"):
        """The first member's flags and variables."""
        (item,) = (item for item in self.render(*options, release=release) if item["kind"] == "StatefulSet")
        command, variables = resolve(item["spec"]["template"]["spec"]["containers"][0],
                                     {"name": f"{release}-0", "namespace": namespace}, {})
        return dict(word.partition("=")[::2] for word in command[1:]), variables

    def test_a_copied_volume_meets_another_token_and_peer_host(self):
        original, _ = self.member()
        for copy, _ in (self.member(namespace="rehearsal"), self.member(release="rehearsal")):
            for flag in ("--initial-cluster-token", "--initial-advertise-peer-urls"):
                self.assertNotEqual(copy[flag], original[flag])

    def test_a_root_secret_requires_authentication_and_peer_certificates(self):
        flags, variables = self.member("--set", "auth.rootSecret=a")
        self.assertEqual(variables["ETCD_REQUIRE_AUTH"], "true")
        self.assertEqual(flags["--listen-peer-urls"], "https://0.0.0.0:2380")
        self.assertEqual(flags, self.member("--set", "tls.peerSecret=a")[0])
        self.assertEqual(self.render("--set", "auth.rootSecret=a"), self.render("--set", "auth.rootSecret=a"))

    def test_the_setup_job_can_write_only_the_generated_secret(self):
        for values, expected in {"auth.rootSecret=a": ["conclave-generated-peer"], "auth.rootSecret=a,tls.peerSecret=b": []}.items():
            (role,) = (item for item in self.render("--set", values) if item["kind"] == "Role")
            self.assertEqual([name for rule in role["rules"] for name in rule["resourceNames"]], ["conclave-state", *expected])

    def test_unknown_values_are_refused_by_name(self):
        values = yaml.safe_load((CHART / "values.yaml").read_text())
        unknown = misspell(values)
        with tempfile.NamedTemporaryFile("w") as file:
            json.dump(values, file)
            file.flush()
            message = self.refusal("-f", file.name)
        self.assertEqual([key for key in unknown if key not in message], [])

    def test_bad_values_are_refused(self):
        for values, message in {
            "members=4": "members",
            "updateStrategy=Recreate": "updateStrategy",
            "backups.interval=daily": "interval",
            "flags.max-txn-ops=256": "max-txn-ops",
            "image.repository=host:5000/conclave:1": "image.repository takes no",
            "image.repository=https://host/conclave": "image.repository takes no",
            "image.tag=sha256:abc": "image.tag must be",
            "enabled=false": "condition: conclave.enabled",
            f"{S3},backupJob.claim=a": "set either",
            "backupJob.s3.url=s3://a": "needs backupJob.s3.credentialsSecret",
            "backupJob.s3.url=bucket": "url",
            f"{S3},backupJob.s3.sse=AES256,backupJob.s3.kmsKey=a": "kmsKey needs",
            "backupJob.s3.credentialsSecret=a": "need backupJob.s3.url",
            "backupJob.recipients={AGE-SECRET-KEY-1}": "recipients",
            "extraVolumes[0].name=data": "the chart uses the name",
            "extraVolumeMounts[0].name=a,extraVolumeMounts[0].mountPath=/var/lib/conclave/data/": "would hide",
            r"podLabels.app\.kubernetes\.io/name=a": "podLabels cannot set",
            "name=a.b": "must be at most 40 lowercase letters",
            "tls.peerSwitchTo=https": "tls.peerSwitchTo needs tls.peerSecret",
            "auth.rootSecret=a,tls.peerSecret=b,tls.peerSwitchTo=http": "auth.rootSecret needs peer TLS",
            "auth.rootSecret=a,console.tlsSecret=conclave-generated-peer": "console.tlsSecret must differ",
            "backups.enabled=false,backups.claim=a": "backups.claim needs backups.enabled",
            "gateway.enabled=true,auth.rootSecret=a": "the gateway needs gateway.passwordSecret",
            "gateway.enabled=true,gateway.passwordSecret=a": "gateway.passwordSecret needs auth.rootSecret",
            "auth.rootSecret=a,gateway.passwordSecret=a": "must differ from auth.rootSecret",
            "tls.peerSecret=a,console.tlsSecret=a": "console.tlsSecret must differ",
            "tls.clientSecret=a,gateway.tlsSecret=a": "gateway.tlsSecret must differ",
            "flags.initial-cluster-state=new": "flags.initial-cluster-state is not supported",
            "flags.--name=a": "without leading dashes",
        }.items():
            with self.subTest(values):
                self.assertIn(message, self.refusal("--set", values))


if __name__ == "__main__":
    unittest.main()
