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
        (self.tree / "shared").symlink_to(self.file("outside", "shared"))
        self.assertRegex(self.warnings("publish", self.tree), r"\AWarning: .*shared links to .*\nSkipped: .*\.git, .*pipe, .*\n\Z")
        self.assertEqual(self.live(), TREE | {"enabled/a.conf": "a", "shared": "shared"})
        for name in "enabled", "shared":
            (self.tree / name).unlink()
        self.assertIn("--replace: enabled/a.conf, shared\n", self.warnings("publish", f"{self.tree}/"))
        self.config("publish", self.tree, "--replace")
        self.assertEqual(self.live(), TREE)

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

    def test_a_misplaced_file_gets_the_command_that_corrects_it(self):
        self.config("publish", self.tree)
        for path, given in ("my conf/sites/a.conf",) * 2, ("my conf/sites/a.conf", "my conf/sites"), ("A.conf",) * 2:
            self.file(path, given)
            warning = self.warnings("publish", self.directory / given)
            self.assertIn('"sites/a.conf" keeps its value', warning)
            self.assertEqual(self.ctl.run(*shlex.split(warning.split("run: conclavectl ")[1])).stderr, "")
            self.assertEqual(self.live(), TREE | {"sites/a.conf": given})
        self.assertEqual(self.warnings("publish", f"a.conf={self.tree}/nginx.conf"), "")
        self.assertEqual(self.warnings("publish", self.file("a.conf", "top")), "")
        self.assertIn('"sites/a.conf" keeps its value', self.warnings("publish", self.tree / "sites/a.conf"))


if __name__ == "__main__":
    unittest.main()
