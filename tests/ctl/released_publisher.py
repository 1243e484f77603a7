"""released_publisher.py BIN_DIRECTORY: the releases, schemas, roles and sync directories of 0.2.0 keep working."""
import sys
import tempfile
import unittest
from pathlib import Path

from accounts import FAST_HASHES
from cluster import Cluster
from ctl_harness import SERVER, Ctl

PREFIX = "config/orders/"


class ReleasedPublisher(unittest.TestCase):
    def test_both_versions_share_a_prefix(self) -> None:
        directory = Path(self.enterContext(tempfile.TemporaryDirectory()))
        members = list(self.enterContext(Cluster(f"{sys.argv[1]}/conclave", 1, flags=FAST_HASHES)))
        program = f"{sys.argv[1]}/conclavectl"
        for command in ("user add root:pw", "user add team:pw", "role add team", "user grant-role team team",
                        f"role grant-permission team readwrite --prefix {PREFIX}",
                        f"role grant-permission team readwrite --prefix /config-releases/v1/{PREFIX}#"):
            Ctl(members, program=program)(*command.split())
        Ctl(members, program=program)("config", "publish", "padded ", "--set", "a=1")
        Ctl(members, program=program)("auth", "enable")
        old, new = Ctl(members, "--user", "team:pw", program=program), Ctl(members, "--user", "team:pw")
        schema, out = directory / "schema.json", directory / "out"
        schema.write_text('{"properties": {"hosts": {"type": "array", "maxItems": 1}}}')
        old("config", "schema", "set", PREFIX, schema, "--document", "app.yaml")
        old("config", "publish", PREFIX, "--set", "app.yaml=hosts: a")
        old("config", "publish", PREFIX, "--set", "sites/a=1")
        old("config", "publish", PREFIX, "--set", "app.yaml=hosts: b", "--canary", 1)
        old("config", "sync", PREFIX, out, "--once")

        members[0].kill()
        members[0].program = SERVER
        members[0].start()
        self.assertEqual(new("config", "list"), f"{PREFIX}, 2, 3\n")
        new("config", "promote", PREFIX)
        self.assertIn("hosts", new.fails(1, "config", "publish", PREFIX, "--set", "app.yaml=hosts: [a, b]"))
        new("put", PREFIX + "app.yaml", "hosts: hotfix")
        new("config", "rollback", PREFIX, 1)
        new("config", "sync", PREFIX, out, "--once")
        self.assertEqual(((out / "app.yaml").read_text(), (out / "sites/a").exists()), ("hosts: a", False))
        Ctl(members, "--user", "root:pw")("config", "publish", "padded ", "--set", "a=2")

        new("config", "schema", "set", PREFIX, schema, "--document", "app.yaml", "--force")
        old("config", "rollback", PREFIX, 2)
        old("config", "retention", PREFIX, 1)
        self.assertEqual(new("config", "get", PREFIX, "app.yaml", "--overwritten-by", 4), "hosts: hotfix")
        old("config", "rollback", PREFIX, 4)
        self.assertNotIn("hotfix", new("get", "--prefix", f"/config-releases/v1/{PREFIX}#"))


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1])
