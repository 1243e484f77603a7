"""The Config page in Chromium: comparisons, canaries, schemas, overwritten values and roles."""
import hashlib
import json
import subprocess
import tempfile
import unittest
from pathlib import Path

from playwright.sync_api import expect

import accounts
from console_harness import ConsoleTest, running_browser
from ctl_harness import Ctl

SCHEMA = '{\n  "title": "Orders",\n  "properties": {"size": {"maximum": 4}}\n}\n'


def setUpModule():
    ConsoleTest.browser = unittest.enterModuleContext(running_browser())


class Releases(ConsoleTest):
    def test_two_prefixes_are_compared(self):
        for prefix, size in (("staging/", 2), ("production/", 8)):
            self.publish(prefix, "app.yaml", f"name: orders\nsize: {size}\n")
            self.ctl("put", prefix + "key.bin", stdin=f"\udcff{size}")
            self.publish(prefix, "same.txt", "same")
        self.publish("staging/", "debug.env", "DEBUG=1\n")
        self.page.goto("/config/values?prefix=staging/")
        self.link("Compare").click()
        self.field("Other prefix").fill("production")
        self.button("Compare").click()
        expect(self.page.get_by_role("heading", level=3)).to_have_text(["app.yaml", "key.bin", "debug.env"])
        expect(self.page.locator(".diff-line.added")).to_contain_text(["size: 8"])
        self.screenshot("compare")
        self.link("Swap").click()
        expect(self.page.locator(".diff-line.added")).to_contain_text(["size: 2", "DEBUG=1"])
        self.page.goto("/config/compare?prefix=staging/&with=mistyped/")
        expect(self.alert("mistyped/ has no values")).to_be_visible()

    def test_encrypted_values_are_marked_and_not_editable(self):
        key = subprocess.check_output(["age-keygen"], text=True, stderr=subprocess.DEVNULL)
        public = subprocess.check_output(["age-keygen", "-y"], input=key, text=True).strip()
        for prefix in ("secret/", "secret/", "other-secret/"):
            self.ctl("config", "publish", prefix, "--set", "token=hunter2", "--encrypt-to", public)
        self.page.goto("/config/compare?prefix=secret/&with=other-secret/")
        expect(self.page.get_by_text("Encrypted value changed.")).to_be_visible()
        self.page.goto("/config/values?prefix=secret/")
        expect(self.page.get_by_text("This value is encrypted.")).to_be_visible()
        expect(self.field("Content of token.age")).to_have_count(0)

        armored = subprocess.check_output(["age", "-a", "-r", public], input=b"hunter3")
        self.page.locator("[type=file]").set_input_files({"name": "token.age", "mimeType": "text/plain", "buffer": armored})
        self.confirm("Upload")
        expect(self.page.get_by_text("This value is encrypted.")).to_be_visible()
        self.button("Review and publish").click()
        expect(self.dialog).to_contain_text("Encrypted value changed.")
        expect(self.page.locator("body")).not_to_contain_text("BEGIN AGE")

    def test_canary_is_widened_but_not_restarted(self):
        folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.publish("wide/", "a.txt", "old")
        for name in ("east", "west"):
            self.ctl.start(self, "config", "sync", "wide/", folder / name, "--id", name, "--label", f"zone={name}")
        self.ctl("config", "publish", "wide/", "--set", "a.txt=new", "--canary-label", "zone=east")
        self.page.goto("/config/values?prefix=wide/")
        canary = self.page.locator(".card.canary")
        expect(canary).to_contain_text("1 of 1 instance")
        self.button("Widen").click()
        expect(self.field("Labels")).to_have_value("zone=east")
        self.screenshot("widen")
        self.field("Labels").fill("")
        self.field("Percentage").fill("100")
        self.confirm("Apply")
        expect(canary).to_contain_text("2 of 2 instances")
        expect(canary).to_contain_text("Release 2")
        self.assertEqual(((folder / "west/a.txt").read_text(), self.value("wide/a.txt")), ("new", "old"))

        self.button("Widen").click()
        self.ctl("config", "abort", "wide/")
        self.button("Apply").click()
        expect(self.dialog).to_contain_text("no longer the canary")
        expect(canary).to_have_count(0)

    def test_schema_is_set_merged_and_removed(self):
        self.publish("typed/", "app.yaml", "size: 8\n")
        self.page.goto("/config/schema?prefix=typed/")
        self.button("Set schema").click()
        self.field("Document").fill("app.yaml")
        self.page.locator("[type=file]").set_input_files({"name": "s.json", "mimeType": "text/plain", "buffer": SCHEMA.encode()})
        expect(self.field("Schema")).to_contain_text("Orders")
        self.screenshot("schema-editor")
        self.button("Review and save").click()
        self.button("Save").click()
        expect(self.dialog).to_contain_text("8 is more than 4")
        self.screenshot("schema-refused")
        self.page.get_by_role("checkbox", name="even if").check()
        self.confirm("Save")

        self.button("Edit schema").click()
        self.replace_text("Schema", SCHEMA.replace("4", "64"))
        with tempfile.NamedTemporaryFile("w") as theirs:
            Path(theirs.name).write_text(SCHEMA.replace("Orders", "Shop"))
            self.ctl("config", "schema", "set", "typed/", theirs.name, "--document", "app.yaml", "--force")
        self.button("Keep my edits").click()
        self.button("Review and save").click()
        self.confirm("Save")
        for part in ("64", "Shop"):
            expect(self.field("Schema")).to_contain_text(part)
        too_large = ("config", "publish", "typed/", "--set", "app.yaml=size: 80")
        self.assertIn("more than 64", self.ctl.run(*too_large, code=None).stderr)
        self.button("Remove schema").click()
        self.confirm("Remove")
        self.ctl(*too_large)

    def test_saving_a_schema_keeps_its_layers(self):
        key = "/config-releases/v1/layered/#schema"
        self.publish("layered/", "app.yaml", "size: 1\n")
        self.ctl("put", key, json.dumps({"version": 1, "document": "app.yaml", "text": SCHEMA, "inherits": ["common/"]}))
        self.page.goto("/config/schema?prefix=layered/")
        self.expect_text("the live keys of common/")
        self.button("Edit schema").click()
        self.button("Review and save").click()
        self.confirm("Save")
        expect(self.page.get_by_text("This schema converts types")).to_have_count(0)
        stored = json.loads(self.ctl("get", key, "--print-value-only"))
        self.assertEqual((stored["typed"], stored["inherits"]), (True, ["common/"]))

    def test_schema_of_an_earlier_version_is_marked(self):
        self.ctl("put", "/config-releases/v1/old/#schema", json.dumps({"version": 1, "document": "app.yaml", "text": SCHEMA}))
        self.publish("old/", "app.yaml", "size: 1\n")
        self.page.goto("/config/schema?prefix=old/")
        self.expect_text("This schema converts types")
        self.screenshot("schema-old")
        self.button("Edit schema").click()
        self.button("Review and save").click()
        self.confirm("Save")
        expect(self.page.get_by_text("This schema converts types")).to_have_count(0)

    def test_template_skips_the_syntax_check_through_a_whole_canary(self):
        template = '{"port": {{ port }}}'
        self.publish("template/", "app.json", "{}")
        self.page.goto("/config/values?prefix=template/")
        self.replace_text("Content of app.json", template)
        self.button("Review and publish").click()
        expect(self.dialog).to_contain_text("line 1")
        expect(self.button("Publish")).to_be_disabled()
        self.screenshot("template")
        self.page.get_by_role("checkbox", name="Skip the syntax check").check()
        self.field("Message").fill("template")
        self.page.get_by_role("checkbox", name="canary").check()
        self.field("Percentage").fill("10")
        self.confirm("Start canary")
        self.button("Widen").click()
        self.field("Percentage").fill("50")
        self.confirm("Apply")
        self.button("Promote").click()
        self.confirm("Promote")
        self.assertEqual(self.value("template/app.json"), template)

    def test_warnings_are_shown_before_publishing(self):
        self.publish("warned/", "sites/a.conf", "old")
        self.page.goto("/config/values?prefix=warned/")
        for key in ("Control+a", "Delete"):
            self.field("Content of sites/a.conf").press(key)
        self.button("Review and publish").click()
        expect(self.field("Warnings")).to_contain_text("sites/a.conf: the new value is empty")
        expect(self.button("Publish")).to_be_enabled()

    def test_overwritten_values_are_announced_and_kept(self):
        warning = self.dialog.locator(".notice", has_text="overwrites changes")
        self.publish("hotfix/", "db.yaml", "pw: old\n")
        self.ctl("put", "hotfix/db.yaml", "pw: rotated\n")
        self.page.goto("/config/values?prefix=hotfix/")
        old_file = {"name": "db.yaml", "mimeType": "text/plain", "buffer": b"pw: old\nsize: 2\n"}
        self.page.locator("[type=file]").set_input_files(old_file)
        self.confirm("Upload")
        self.button("Review and publish").click()
        expect(warning).to_contain_text("db.yaml")
        self.field("Message").fill("Add a size")
        self.confirm("Publish")
        self.link("Release 2").click()
        self.page.get_by_text("Show 1 saved value").click()
        expect(self.field("db.yaml")).to_have_text("pw: rotated")
        self.screenshot("overwritten")

        self.ctl("put", "hotfix/db.yaml", "pw: again\n")
        self.button("Roll back to this release").click()
        expect(warning).to_contain_text("db.yaml")
        self.screenshot("rollback")

    def test_a_rejected_release_is_aborted_and_the_draft_stays(self):
        self.publish("rejected/", "a", "1")
        rejected = {"release": 2, "digest": hashlib.sha256(b"1:a3:bad").hexdigest(), "reason": "too bad"}
        self.ctl("put", "/config-releases/v1/rejected/#instance/one", json.dumps(
            {"version": 1, "labels": {}, "accepts_canary": True, "release": 1, "digest": "", "rejected": rejected}))
        self.page.goto("/config/values?prefix=rejected/")
        self.replace_text("Content of a", "bad")
        self.button("Review and publish").click()
        self.field("Message").fill("bad")
        self.button("Publish").click()
        expect(self.dialog).to_contain_text("the previous values are live again. one: too bad")
        self.assertEqual(self.value("rejected/a"), "1")
        self.confirm("Cancel")
        expect(self.field("Content of a")).to_have_text("bad")

    def test_history_names_live_content_and_a_missing_predecessor(self):
        for text in "0", "1", "2", "1":
            self.publish("short/", "a", text)
        self.ctl("config", "retention", "short/", 3)
        self.page.goto("/config/release?prefix=short/&number=2")
        self.expect_text("The previous release is gone")
        expect(self.page.locator(".diff-line.added")).to_have_count(0)
        self.button("Roll back to this release").click()
        expect(self.dialog).to_contain_text("already live")
        expect(self.button("Roll back")).to_be_disabled()


class Publishers(ConsoleTest):
    def test_publisher_sees_own_prefix_and_changes_a_nested_one_only_by_force(self):
        member = self.members[0]
        self.publish("other/", "a.txt", "secret")
        accounts.enable_auth(member)
        for user, prefix in (("outer", "team/"), ("inner", "team/a/")):
            accounts.add_user(member, user, readwrite=accounts.prefix(prefix))
            accounts.call(member, "auth/role/grant", name=user,
                          perm={"permType": "READWRITE", **accounts.prefix(f"/config-releases/v1/{prefix}#")})
            self.ctl = Ctl(self.members, "--user", f"{user}:{accounts.password(user)}")
            for text in ("first", "second"):
                self.publish(prefix, "app.txt", text)
        self.page.goto("/config")
        self.log_in("outer")
        expect(self.page.get_by_role("table").get_by_role("link")).to_have_text(["team/"])
        self.page.goto("/config/release?prefix=team/&number=1")
        self.button("Roll back to this release").click()
        expect(self.dialog).to_contain_text('may belong to a nested prefix: "a/app.txt"')
        expect(self.button("Roll back")).to_be_disabled()
        self.screenshot("nested")
        self.page.get_by_role("checkbox", name="nested prefix").check()
        expect(self.dialog.get_by_role("heading", level=3)).to_have_text(["a/app.txt", "app.txt"])
        self.confirm("Roll back")
        self.assertEqual(self.value("team/a/app.txt"), "")


if __name__ == "__main__":
    unittest.main()
