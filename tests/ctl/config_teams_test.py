"""Teams that share a cluster, each with the two permissions of a publisher."""
import unittest

from accounts import FAST_HASHES, add_user, call, enable_auth, password, prefix
from config_harness import PrefixTest
from ctl_harness import Ctl


class TeamsTest(PrefixTest):
    flags = FAST_HASHES

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        enable_auth(*cls.members)
        cls.ctl = Ctl(cls.members, "--user", f"root:{password('root')}")

    def setUp(self):
        super().setUp()
        self.outer, self.inner = self.publisher(self.prefix), self.publisher(self.prefix + "a/")

    def publisher(self, keys, **more):
        user = f"user{len(call(self.members[0], 'auth/user/list')['users'])}"
        add_user(self.members[0], user, readwrite=prefix(keys), **more)
        call(self.members[0], "auth/role/grant", name=user,
             perm={"permType": "READWRITE", **prefix(f"/config-releases/v1/{keys}#")})
        ctl = Ctl(self.members, "--user", f"{user}:{password(user)}")
        return lambda command, *arguments, code=0: ctl.run("config", command, *[keys] * (command != "list"), *arguments, code=code)

    def test_each_user_lists_their_own_prefixes(self):
        self.outer("publish", "--set", "x=1")
        self.assertEqual(self.inner("list").stdout, "")
        self.inner("publish", "--set", "y=1")
        self.assertEqual(self.outer("list").stdout, f"{self.prefix}, 1, none\n")
        self.assertEqual(self.inner("list").stdout, f"{self.prefix}a/, 1, none\n")
        self.assertIn("begin with other/ and with", self.inner("diff", "other", code=1).stderr)

    def refuses(self, names, *step):
        before = self.status()["revision"]
        self.assertIn(f"may belong to a nested prefix: {names};", self.outer(*step, code=1).stderr)
        self.assertEqual(self.status()["revision"], before)

    def test_the_outer_team_changes_the_inner_keys_only_by_force(self):
        self.outer("publish", "--set", "x=1")
        self.inner("publish", "--set", "y=1", "--set", "removed=1")
        for value in 2, 3:
            self.outer("publish", "--set", f"x={value}")
        self.refuses('"a/removed", "a/y"', "rollback", 1)
        self.outer("rollback", 2)
        self.inner("publish", "--set", "y=1", "--replace")
        self.refuses('"a/removed"', "rollback", 3)
        self.refuses('"a/y"', "publish", "--replace", "--set", "x=4", "--canary", 1)
        self.outer("publish", "--set", "x=4", "--canary", 1)
        self.inner("publish", "--set", "y=3")
        self.assertIn('"a/y"', self.outer("promote", code=1).stderr)
        self.outer("abort")

        for step in ("rollback", 3), ("publish", "--remove", "a/y"):
            self.assertIn("which has its own releases", self.refused(1, *step))
        self.assertEqual(self.live(), {"x": "2", "a/y": "3"})
        self.outer("rollback", 1, "--force")
        self.assertEqual(self.live(), {"x": "1"})

    def test_the_inner_team_came_first(self):
        self.inner("publish", "--set", "y=1")
        self.refuses('"a/y"', "publish", "--replace", "--set", "x=1")
        self.outer("publish", "--set", "x=1")
        self.inner("publish", "--set", "y=2")
        self.outer("publish", "--set", "x=2")
        self.refuses('"a/y"', "rollback", 1)

    def test_an_inner_rollback_is_not_taken_for_an_outer_promotion(self):
        self.outer("publish", "--set", "x=1")
        self.inner("publish", "--set", "y=1")
        self.outer("publish", "--set", "x=2")
        self.inner("publish", "--set", "y=2")
        self.inner("rollback", 1)
        self.refuses('"a/y"', "rollback", 1)

    def test_the_promotion_of_an_adopted_key_is_rolled_back(self):
        self.ctl("put", self.prefix + "db/host", "1")
        self.outer("publish")
        self.outer("publish", "--set", "db/host=2", "--canary", 1)
        self.outer("promote")
        self.outer("rollback", 1)
        self.assertEqual(self.live(), {"db/host": "1"})

    def test_own_subdirectories_are_rolled_back(self):
        self.outer("publish", "--set", "sites/a=1", "--set", "old/a=1")
        self.outer("publish", "--set", "sites/b=1", "--remove", "old/a")
        self.outer("publish", "--set", "promoted/c=1", "--canary", 1)
        self.outer("promote")
        for name in "sites/a", "direct":
            self.ctl("put", self.prefix + name, "hotfix")
        self.ctl("compaction", self.status()["revision"])
        self.outer("rollback", 1)
        self.assertEqual(self.live(), {"sites/a": "1", "old/a": "1"})

    def test_a_user_who_can_see_that_nothing_is_nested_undoes_all_drift(self):
        self.config("publish", "--set", "x=1")
        self.ctl("put", self.prefix + "a/y", "direct")
        self.publisher(self.prefix, read=prefix(f"/config-releases/v1/{self.prefix}"))("rollback", 1)
        self.assertEqual(self.live(), {"x": "1"})


if __name__ == "__main__":
    unittest.main()
