"""The console's editors in Chromium: search, upload, download and merging."""
import unittest
from pathlib import Path

from playwright.sync_api import expect

from console_harness import ConsoleTest, running_browser

FILES = {"bom.env": b"\xef\xbb\xbfA=1\r\nB=2\r\n", "latin1.properties": b"name=Jos\xe9\r\n", "mixed.txt": b"a\r\nb\rc\n\0",
         "key store.bin": bytes(range(256)), "empty.txt": b""}


def setUpModule():
    ConsoleTest.browser = unittest.enterModuleContext(running_browser())


class Editing(ConsoleTest):
    def stored(self, key):
        return self.value(key).encode(errors="surrogateescape")

    def upload(self, button, files):
        with self.page.expect_file_chooser() as chooser:
            self.button(button).click()
        chooser.value.set_files([{"name": name, "mimeType": "text/plain", "buffer": data} for name, data in files.items()])

    def download(self, name):
        with self.page.expect_download() as download:
            self.button(f"Download {name}").click()
        self.assertEqual(download.value.suggested_filename, Path(name).name)
        return Path(download.value.path()).read_bytes()

    def test_search_reaches_lines_that_are_not_rendered(self):
        text = "".join(f"key{number}: {number}\r\n" for number in range(3000)) + "path: C:\\new\r\n"
        self.publish("search/", "app.yaml", text)
        self.page.goto("/config/values?prefix=search/")
        self.field("Content of app.yaml").press("Control+f")
        self.page.keyboard.type("c:\\new\n")
        expect(self.page.locator(".cm-searchMatch-selected").first).to_be_in_viewport()
        self.field("Replace").press_sequentially("/srv")
        self.screenshot("search")
        self.button("replace all").click()
        self.review_and_publish("replaced")
        self.assertEqual(self.value("search/app.yaml"), text.replace("C:\\new", "/srv"))

        self.page.emulate_media(color_scheme="dark")
        self.page.goto("/keys/value?key=search/app.yaml")
        self.button("Search").click()
        self.page.keyboard.type("key299\n")
        expect(self.page.locator(".cm-searchMatch-selected").first).to_have_text("key299")
        expect(self.field("Replace")).to_have_count(0)
        self.screenshot("search-dark")

    def test_config_files_keep_their_bytes(self):
        self.page.goto("/config/values?prefix=files/")
        self.upload("Upload files", FILES)
        self.confirm("Upload")
        self.review_and_publish("uploaded")
        for name, data in FILES.items():
            self.assertEqual(self.stored(f"files/{name}"), data)
            self.link(name).click()
            self.assertEqual(self.download(name), data)
        self.link("Release 1").click()
        self.button("Content").click()
        self.assertEqual(self.download("key store.bin"), FILES["key store.bin"])

    def test_upload_finds_the_directory_and_refuses_a_large_file(self):
        for name in ("sites/a.conf", "east/b.conf", "west/b.conf"):
            self.publish("tree/", name, "old")
        self.page.goto("/config/values?prefix=tree/")
        self.upload("Upload files", {"small": b"x", "large": b"x" * 600_000})
        self.button("Upload").click()
        expect(self.dialog).to_contain_text("larger than 512 KiB")
        self.confirm("Cancel")
        self.upload("Upload files", {"a.conf": b"new", "b.conf": b"new"})
        expect(self.field("Name for b.conf")).to_have_value("")
        self.screenshot("upload")
        self.field("Name for b.conf").fill("west/b.conf")
        self.confirm("Upload")
        self.review_and_publish("uploaded")
        self.assertEqual(self.ctl("get", "tree/", "--prefix").split(),
                         ["tree/east/b.conf", "old", "tree/sites/a.conf", "new", "tree/west/b.conf", "new"])

    def test_keys_keep_their_bytes(self):
        for name, data in FILES.items():
            self.page.goto(f"/keys/value?key=raw/{name}")
            self.button("Create").click()
            self.replace_text("Value", "typed")
            self.upload("Upload file", {name: data})
            expect(self.field("Value")).not_to_have_text("typed")
            self.button("Save").click()
            self.assertEqual(self.download(f"raw/{name}"), data)
            self.assertEqual(self.stored(f"raw/{name}"), data)

    def edit_concurrently(self, prefix, cases):
        """Each case starts with the base, mine and theirs. None: the key does not exist."""
        for name, (base, *_) in cases.items():
            if base is not None:
                self.members[0].put(prefix + name, base)
        self.page.goto(f"/config/values?prefix={prefix}")
        self.upload("Upload files", {name: case[1] for name, case in cases.items()})
        self.confirm("Upload")
        for name, (_, _, theirs, *_) in cases.items():
            if theirs is None:
                self.ctl("del", prefix + name)
            else:
                self.members[0].put(prefix + name, theirs)
        expect(self.page.locator(".notice .change")).to_have_count(len(cases))
        self.button("Keep my edits").click()

    def expect_published(self, prefix, cases):
        self.review_and_publish("merged")
        self.assertEqual({name: self.stored(prefix + name) for name in cases}, {name: case[-1] for name, case in cases.items()})

    def test_changes_to_different_lines_are_merged(self):
        cases = {"apart": (b"a\nb\nc", b"A\nb\nc", b"a\nb\nC", b"A\nb\nC"),
                 "adjacent": (b"a\nb\nc\n", b"A\nb\nC\n", b"a\nB\nc\n", b"A\nB\nC\n"),
                 "appended": (b"a\nb\n", b"a\nb\nc\n", b"a\nB\n", b"a\nB\nc\n"),
                 "deleted": (b"a\nb\nc\n", b"a\nc\n", b"a\nb\nC\n", b"a\nC\n"),
                 "same": (b"a\nb\nc\n", b"A\nb\nC\n", b"A\nb\nc\n", b"A\nb\nC\n"),
                 "converted": (b"a\nb\n", b"A\nb\n", b"\xef\xbb\xbfa\r\nB\r\n", b"\xef\xbb\xbfA\r\nB\r\n"),
                 "mixed": (b"a\r\nb\n", b"A\r\nb\n", b"a\r\nB\n", b"A\r\nB\n")}
        self.edit_concurrently("merge/", cases)
        self.expect_published("merge/", cases)

    def test_every_conflict_needs_a_choice(self):
        cases = {"app.yaml": (b"a: 1\n\npool:\n  size: 8\n", b"a: 2\n\npool:\n  size: 16\n", b"a: 1\n\npool:\n  size: 4\n",
                              "Theirs", b"a: 2\n\npool:\n  size: 4\n"),
                 "inserted": (b"a\n", b"a\nmine\n", b"a\ntheirs\n", "Both", b"a\ntheirs\nmine\n"),
                 "binary": (b"\xff1", b"\xff2", b"\xff3", "Mine", b"\xff2"),
                 "orphan": (b"a\nb\n", b"a\nb\n c\n", b"a\n", "Mine", b"a\nb\n c\n"),
                 "removed": (b"a", b"b", None, "Mine", b"b"),
                 "added": (None, b"mine", b"theirs", "Theirs", b"theirs")}
        self.edit_concurrently("conflicts/", cases)
        expect(self.dialog).to_contain_text("app.yaml, line 4")
        for name, case in cases.items():
            expect(self.button("Merge")).to_be_disabled()
            self.dialog.get_by_role("group", name=name).get_by_role("button", name=case[3]).click()
            if name == "inserted":
                self.screenshot("conflicts")
        self.confirm("Merge")
        self.expect_published("conflicts/", cases)

    def test_key_edit_also_merges_a_change_made_behind_the_dialog(self):
        self.ctl("put", "shared", "a\nb\nc\n")
        self.page.goto("/keys/value?key=shared")
        self.button("Edit").click()
        self.replace_text("Value", "mine\nb\nc\n")
        self.ctl("put", "shared", "theirs\nb\nc\n")
        self.button("Keep my edits").click()
        self.ctl("put", "shared", "theirs\nb\nlater\n")
        expect(self.page.locator(".diff")).to_contain_text("later")
        self.button("Mine").click()
        self.confirm("Merge")
        self.screenshot("keep-edits")
        self.button("Keep my edits").click()
        self.button("Save").click()
        expect(self.button("Edit")).to_be_visible()
        self.assertEqual(self.value("shared"), "mine\nb\nlater\n")


if __name__ == "__main__":
    unittest.main()
