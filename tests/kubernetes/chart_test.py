"""Checks what the chart renders and refuses without a cluster. Needs helm in PATH."""
import json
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


def run(*command):
    return subprocess.run(command, capture_output=True, text=True, timeout=120, check=False)


def misspell(values, path=()):
    """Adds an unknown key to every map with fixed keys, and returns those keys."""
    added = []
    for key, value in list(values.items()):
        if isinstance(value, dict) and key not in ("flags", "nodeSelector", "labels"):
            added += misspell(value, (*path, key))
    added.append("-".join(("unknown", *path, "key")))
    values[added[-1]] = 1
    return added


class Chart(unittest.TestCase):
    def render(self, *options, release="conclave"):
        done = run("helm", "template", release, CHART, *options)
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
                       "updateStrategy=OnDelete", "updateStrategy=null"):
            for item in self.render("--set", values, release="no"):  # a Boolean in YAML 1.1
                if pod := item.get("spec", {}).get("template", {}).get("spec"):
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

    def test_a_root_secret_adds_no_flag_that_older_images_lack(self):
        flags, variables = self.member()
        self.assertEqual(self.member("--set", "auth.rootSecret=a"), (flags, variables | {"ETCD_REQUIRE_AUTH": "true"}))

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
            "name=a.b": "must be at most 40 lowercase letters",
            "tls.peerSwitchTo=https": "tls.peerSwitchTo needs tls.peerSecret",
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
