"""The keys that config publish makes from files and directories."""
import os
import shlex
import unittest

from config_harness import PrefixTest

TREE = {"nginx.conf": "main", "sites/a.conf": "a", ".env": "A=1"}


class FilesTest(PrefixTest):
    def setUp(self):
        super().setUp()
        for name, text in TREE.items():
            self.file(f"my conf/{name}", text)
        self.tree = self.directory / "my conf"

    def test_a_directory_is_published_as_a_tree(self):
        for name in ".git/config", "sites/.a.conf.swp", "sites/a.conf~":
            self.file(f"my conf/{name}", "junk")
        os.mkfifo(self.tree / "pipe")
        (self.tree / "enabled").symlink_to("sites")
        (self.tree / "shared").symlink_to(self.file("my conf/shared~", "shared"))
        self.assertRegex(self.warnings("publish", self.tree), r"\ASkipped: .*\.git, .*pipe, .*\n\Z")
        self.assertEqual(self.live(), TREE | {"enabled/a.conf": "a", "shared": "shared"})
        for name in "enabled", "shared":
            (self.tree / name).unlink()
        self.assertIn("--replace: enabled/a.conf, shared\n", self.warnings("publish", f"{self.tree}/"))
        self.config("publish", self.tree, "--replace")
        self.assertEqual(self.live(), TREE)

    def test_a_link_that_leaves_the_tree_is_refused(self):
        outside = self.file("my conf 2/password", "secret")
        for target in outside, outside.parent, "../../my conf 2/password":
            (self.tree / "sites/link").symlink_to(target)
            self.assertIn("outside the directory", self.refused(3, "publish", self.tree))
            (self.tree / "sites/link").unlink()

    def test_a_kubernetes_volume_is_published(self):
        volume = self.directory / "volume"
        volume.mkdir()
        self.tree.rename(volume / "..2027_01_08")
        (volume / "..data").symlink_to("..2027_01_08")
        for name in "nginx.conf", "sites", ".env":
            (volume / name).symlink_to(f"..data/{name}")
        self.config("publish", volume)
        self.assertEqual(self.live(), TREE)
        self.assertIn("already live", self.config("publish", f"sites={volume}/sites"))

    def test_an_age_private_key_is_refused(self):
        key = "AGE-SECRET-KEY-1" + "Q" * 58
        path = self.file("my conf/sites/key.txt", f"# created: today\n{key}\n")
        for arguments in [self.tree], [path, "--no-validate"], ["--set", f"key={key}", "--dry-run"]:
            message = self.refused(1, "publish", *arguments)
            self.assertIn("holds an age private key", message)
            self.assertNotIn(key, message)

    def test_names(self):
        main = self.tree / "nginx.conf"
        self.config("publish", f"./x/y.conf={main}", f"z/={main}", f"more={self.tree}/sites", self.file("k=v", "whole"))
        self.assertEqual(self.live(), {"x/y.conf": "main", "z/nginx.conf": "main", "more/a.conf": "a", "k=v": "whole"})
        self.assertIn('becomes the key "stdin"', self.warnings("publish", "/dev/stdin"))
        for name in "", "/etc/a", "../a":
            self.assertIn("relative NAME", self.refused(128, "publish", f"{name}={main}"))

    def test_an_incomplete_tree_replaces_nothing(self):
        self.config("publish", self.tree)
        other = self.directory / "other"
        other.mkdir()
        self.assertIn("contains no files", self.refused(3, "publish", other, "--set", "a=1", "--replace"))
        for target, code, message in ("missing", 6, "link: No such file"), (".", 3, "a directory that contains it"):
            (self.tree / "link").symlink_to(target)
            self.assertIn(message, self.refused(code, "publish", self.tree, "--replace"))
            (self.tree / "link").unlink()
        for number in range(101):
            self.file(f"other/{number}", "")
        self.assertIn("more than 100 files", self.refused(3, "publish", other))

    def test_a_misplaced_file_is_refused_with_the_argument_that_corrects_it(self):
        self.config("publish", self.tree)
        for path, given in ("my conf/sites/a.conf",) * 2, ("my conf/sites/a.conf", "my conf/sites"), ("A.conf",) * 2:
            self.file(path, given)
            message = self.refused(128, "publish", self.directory / given)
            self.assertIn('"sites/a.conf" would keep its value', message)
            self.assertEqual(self.warnings("publish", shlex.split(message.split("NAME=FILE: ")[1])[0]), "")
            self.assertEqual(self.live(), TREE | {"sites/a.conf": given})
        self.assertEqual(self.warnings("publish", f"a.conf={self.tree}/nginx.conf"), "")
        self.assertEqual(self.warnings("publish", self.file("a.conf", "top")), "")
        self.assertIn('"sites/a.conf" would keep its value', self.refused(128, "publish", self.tree / "sites/a.conf"))


if __name__ == "__main__":
    unittest.main()
