"""What the schema of a prefix applies to: dotted names, the right document, and the layers that it names."""
import json
import unittest
from pathlib import Path

from config_harness import PrefixTest

POOL = {"properties": {"pool": {"properties": {"size": {"type": "integer", "maximum": 64}}}}}
GOLDEN = Path(__file__).parents[1] / "golden/releases-1/inherits.txt"


class SchemaTest(PrefixTest):
    def set_schema(self, schema, *options):
        self.config("schema set", self.file("schema.json", json.dumps(schema)), *options)

    def test_a_dotted_name_does_not_escape_its_rule(self):
        for name, text in (("app.json", '{"pool.size": %d}'), ("app.yaml", "pool.size: %d"), ("app.toml", '"pool.size" = %d'),
                           ("tag.yaml", "pool.size: %d\npassword: !secret a"), ("two.yaml", "a: 1\n---\npool.size: %d")):
            self.set_schema(POOL, "--document", name, "--force")
            self.assertIn("pool.size: 5000 is more than 64", self.refused(1, "publish", self.file(name, text % 5000)))
            self.config("publish", self.file(name, text % 64))

    def test_a_nested_name_does_not_escape_a_dotted_rule(self):
        self.set_schema({"properties": {"pool.size": {"maximum": 64}}}, "--document", "app.yaml")
        self.assertIn("is more than 64", self.refused(1, "publish", self.file("app.yaml", "pool: {size: 5000}")))

    def test_another_file_does_not_excuse_a_missing_document_name(self):
        self.set_schema(POOL)
        self.assertIn("--document app.yaml", self.refused(1, "publish", self.file("app.yaml", "a: 1"), self.file("README.md", "b")))

    def test_the_sections_without_a_profile_have_the_required_members(self):
        self.set_schema({"required": ["host"], **POOL}, "--document", "a.properties")
        self.config("publish", self.file("a.properties", "host=a\n#---\npool.size=1\n"))
        self.assertIn("more than 64", self.refused(1, "publish", self.file("a.properties", "host=a\n#---\npool.size=65\n")))
        profile = "pool.size=1\n#---\nspring.config.activate.on-profile=dev\n"
        self.assertIn("host: missing", self.refused(1, "publish", self.file("a.properties", profile + "host=a\n")))
        self.config("publish", self.file("a.properties", profile + "#---\nhost=a\n"))

    def test_a_schema_for_nested_keys_allows_a_document_beside_them(self):
        self.set_schema(POOL)
        self.config("publish", "--set", "pool.size=8", self.file("logging.yaml", "a: 1"))
        self.assertIn("more than 64", self.refused(1, "publish", "--set", "pool.size=65"))

    def test_host_names_stay_keys_of_a_map(self):
        host = {"type": "object", "required": ["port"], "properties": {"port": {"type": "integer"}}, "additionalProperties": False}
        self.set_schema({"properties": {
            "hosts": {"additionalProperties": host, "propertyNames": {"pattern": r"\."}},
            "weights": {"patternProperties": {r"^[a-z.]+$": {"type": "integer"}}, "additionalProperties": False},
            "labels": {"properties": {"app": {"type": "string"}}, "additionalProperties": {"type": "string"}},
        }}, "--document", "app.yaml")
        self.config("publish", self.file("app.yaml", """
            hosts: {a.example.com: {port: 80}, 10.0.0.1: {port: 81}, eu.port: {port: 82}}
            weights: {example.com: 1, example: 2}
            labels: {app: a, app.kubernetes.io/name: a}"""))

    def test_a_schema_for_keys_is_refused_where_all_keys_are_documents(self):
        document = self.file("app.yaml", "pool: {size: 5000}")
        for schema in POOL, {"$ref": "#/$defs/a", "$defs": {"a": POOL}}, {"patternProperties": {"^pool": {"maximum": 1}}}:
            self.set_schema(schema)
            self.assertIn("--document app.yaml", self.refused(1, "publish", document))
        self.config("schema remove")
        self.config("publish", document)
        self.assertIn("--document app.yaml", self.refused(1, "schema set", self.file("s.json", json.dumps(POOL))))
        for about_keys in ({"required": ["app.yaml"]}, {"patternProperties": {"yaml$": True}, "additionalProperties": False},
                           {"maxProperties": 1}, {"additionalProperties": {"maxLength": 99}}):
            self.set_schema(about_keys)

    def test_a_named_layer_supplies_a_required_member(self):
        common = self.prefix[:-1] + "-common/"
        schema = POOL | {"required": ["db", "pool"]}
        self.set_schema(schema, "--document", "app.yaml", "--inherits", common[:-1])
        own = self.file("app.yaml", "pool: {size: 8}")
        self.assertIn("db: missing", self.refused(1, "publish", own))
        self.ctl("put", common + "app.yaml", "db: a\npool: {size: 80}")
        self.config("publish", own)
        self.assertEqual(self.live(), {"app.yaml": "pool: {size: 8}"})
        for text, cause in ("pool: {size: 65}", "65 is more"), ("a: 1", "80 is more"), ("pool: {size: 8}\ndb: null", "db: missing"):
            self.assertRegex(self.refused(1, "publish", self.file("app.yaml", text)), cause + ".*in the merged document")
        self.assertIn("a layer twice", self.refused(1, "schema set", self.file("s.json", "{}"), "--inherits", self.prefix))

    def test_a_named_layer_supplies_a_required_key(self):
        common = self.prefix[:-1] + "-common/"
        self.set_schema({"required": ["db", "workers"]}, "--inherits", common)
        self.assertIn("db: missing", self.refused(1, "publish", "--set", "workers=1"))
        self.ctl("put", common + "db", "a")
        self.config("publish", "--set", "workers=1")

    def test_the_golden_record_with_layers_is_read_and_written(self):
        key, record = GOLDEN.read_text().rstrip().split(" ", 1)
        self.prefix = "config/shipping/"
        self.set_schema({"required": ["db"]}, "--document", "app.yaml", "--inherits", "config/base/", "--inherits", "config/eu/")
        self.assertEqual(self.ctl("get", key, "--print-value-only").rstrip(), record)
        self.assertEqual(json.loads(self.config("schema get", "-w", "json"))["inherits"], ["config/base/", "config/eu/"])
        self.assertIn("over config/base/, config/eu/", self.config("status"))
        self.ctl("put", "config/eu/app.yaml", "db: a")
        self.config("publish", self.file("app.yaml", "a: 1"))


class LayerPermissionTest(PrefixTest):
    def test_a_publisher_that_may_not_read_a_layer_learns_which(self):
        self.ctl("put", "common/db", "a")
        self.config("schema set", self.file("schema.json", '{"required": ["db"]}'), "--inherits", "common/")
        for user in "root", "ci":
            self.ctl("user", "add", f"{user}:pw")
            self.ctl("role", "add", user)
            self.ctl("user", "grant-role", user, user)
        for keys in self.prefix, f"/config-releases/v1/{self.prefix}#":
            self.ctl("role", "grant-permission", "ci", "readwrite", keys, "--prefix")
        self.ctl("auth", "enable")
        publish = ("config", "publish", self.prefix, "--set", "a=1", "--user", "ci:pw")
        message = self.ctl.fails(1, *publish)
        self.assertIn("cannot read the layer common/", message)
        self.assertNotIn("/config-releases/", message)
        self.ctl("role", "grant-permission", "ci", "read", "common/", "--prefix", "--user", "root:pw")
        self.ctl(*publish)


if __name__ == "__main__":
    unittest.main()
