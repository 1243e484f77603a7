"""put, get, del and compaction."""
import unittest

from harness import ClusterTest


class KeyValue(ClusterTest):
    def test_values_are_stored_unchanged(self):
        for value in ("[1,2]", "[]", "{}", "++", "get", "-5", "a=b", "", " two  words ", "\udcff\n"):
            self.assertEqual(self.ctl("put", "raw", value), "OK\n")
            self.assertEqual(self.ctl("get", "raw"), f"raw\n{value}\n")
        self.ctl("put", "--", "--key", "--help")
        self.assertEqual(self.ctl("get", "--print-value-only", "--", "--key"), "--help\n")

    def test_value_from_standard_input(self):
        self.ctl("put", "piped", stdin="\ufeffa\0b\r\n")
        self.assertIn("needs a value", self.ctl.fails(128, "put", "piped"))
        self.assertEqual(self.ctl("get", "piped", "--print-value-only"), "\ufeffa\0b\r\n\n")

    def test_json_has_the_real_header(self):
        header = self.ctl.json("put", "k", "v")["header"]
        self.assertEqual(header, {name: int(value) for name, value in self.members[0].read("k")["header"].items()})


if __name__ == "__main__":
    unittest.main()
