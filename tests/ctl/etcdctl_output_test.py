"""Compares conclavectl's output with that of etcdctl (TEST_ETCDCTL).

Reads go to the same member. Each change is made twice, from the same state, and only the values that must differ then
are masked.
"""
import os
import re
import shlex
import unittest

from accounts import FAST_HASHES, call
from ctl_harness import ClusterTest, Ctl, read_until
from ports import reserve_port

FORMATS = ("", " -w json")
FIELDS = (" -w fields", " -w fields --hex")
REVISION = r'(revision":|Revision" : )\d+'
TIME = r"[\d.]+(µs|ms|s)\b"


class Comparison(ClusterTest):
    flags = FAST_HASHES

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.reference = Ctl(cls.members, "--dial-timeout=30s", program=os.environ["TEST_ETCDCTL"])

    def same(self, line, stdin="", mask=None, reset=lambda: None, code=0):
        """`reset` runs before each program, and may return the text for {} in the line."""
        outputs = []
        for client in (self.reference, self.ctl):
            inserted = reset()
            done = client.run(*shlex.split(line.format(inserted)), stdin=stdin, code=code)
            text = done.stdout + (done.stderr.splitlines()[-1] if code else "")
            text = text.replace(inserted, "{}") if "{}" in line else text
            outputs.append(re.sub(mask, "*", text) if mask else text)
        self.assertEqual(outputs[1], outputs[0], line)
        return outputs[1]

    def run_all(self, *lines):
        """Returns a reset function that runs these commands, some of which may have nothing to do."""
        return lambda: [self.ctl.run(*shlex.split(line), code=None) for line in lines] and None


class Keys(Comparison):
    def fill(self):
        self.members[0].post("/v3/kv/deleterange", {"key": "AA==", "range_end": "AA=="})
        for key, value in (("a/2", "x"), ("a/1", "y\nz"), ("a/3", ""), ("a/2", "w"), (b"b\xff", b"\0\xfe")):
            self.members[0].put(key, value)

    def test_get(self):
        self.fill()
        revision = self.ctl.json("get", "a")["header"]["revision"]
        for options in ("a/1", "missing", "a/1 a/3", "'' --prefix", "a/2 --from-key", "'' --from-key --keys-only",
                        "a --prefix --limit 2 --order descend", "a --prefix --sort-by VALUE", "b --prefix --hex",
                        "a --prefix --sort-by CREATE --consistency s", f"a/2 --rev {revision - 2}",
                        f"a --prefix --min-mod-rev {revision - 2} --max-create-rev {revision - 3}",
                        f"a --prefix --max-mod-rev {revision - 2} --min-create-rev {revision - 2}"):
            for form in FORMATS + FIELDS:
                self.same(f"get {options}{form}")
        self.same("get a --prefix --print-value-only")
        self.same("get a --prefix --count-only -w fields")
        self.members[0].put("q", bytes(range(256)) + "ü€😀\u0085\u00a0\u200b\u2028\ufeff\ufffd\U000f0000".encode())
        self.same("get q -w fields")
        self.same("get a --rev 99999", code=1)

    def test_changes(self):
        for line in ("put a/1 v", "put a/1 v --prev-kv", "put a/1 --ignore-value --prev-kv", "del missing",
                     "put a/1 v --ignore-lease", "del a --prefix --prev-kv", "del a/2 --from-key", "del a/1 a/3 --range"):
            for form in (*FORMATS, FIELDS[0]):
                self.same(line + form, reset=self.fill, mask=REVISION)
        self.same("put a/1 v --lease 1234", code=1)
        self.same("compaction {} --physical", reset=lambda: self.members[0].put("c", "")["header"]["revision"])
        self.same("compaction 1", code=1)

    def test_txn(self):
        requests = '\n\nput n "two words" --prev-kv\nget a --prefix\ndel a/1\n\nget \'a/2\'\n\n'
        for compares in ('value("a/2") = "w"\nver("a/2") > "1"', 'mod("a/1") < "1"', 'create("none") != "0"'):
            for form in (*FORMATS, *FIELDS, " -i"):
                self.same("txn" + form, stdin=compares + requests, reset=self.fill, mask=REVISION)

    def test_watch(self):
        revision = self.members[0].put("w/1", "a")["header"]["revision"]
        self.members[0].put("w/1", "b")
        self.ctl("del", "w/1")
        for options, end in (("w/ --prefix --prev-kv", b"w/1\n\n"), ("w/0 w/2 --hex", b"31\n\n")):
            outputs = [read_until(client.start(self, "watch", "--rev", revision, *options.split()).stdout.fileno(), end)
                       for client in (self.reference, self.ctl)]
            self.assertEqual(outputs[1], outputs[0])
        arguments = ("watch", "w/1", "--prev-kv", "--rev", int(revision) + 2, "-w", "json")
        self.assertEqual(*(read_until(client.start(self, *arguments).stdout.fileno(), b"\n")
                           for client in (self.reference, self.ctl)))
        self.assertEqual(*(read_until(client.start(self, *arguments[:-1], "fields").stdout.fileno(), b'"Lease" : 0\n')
                           for client in (self.reference, self.ctl)))
        self.same(f"watch w/1 --rev {int(revision) + 2} -- sh -c 'env | grep ^ETCD_WATCH | sort; false'", code=1,
                  mask=r"(command|Error:) .*")


class Leases(Comparison):
    def grant(self):
        return self.ctl("lease", "grant", 600).split()[1]

    def test_leases(self):
        lease = self.grant()
        self.ctl("put", "leased", "v", "--lease", lease)
        for form in FORMATS + FIELDS:
            self.same("lease list" + form)
            self.same("get leased" + form)
            self.same(f"lease keep-alive --once {lease}{form}")
            self.same("lease timetolive 1234" + form)
            for keys in ("", " --keys"):
                self.same(f"lease timetolive {lease}{keys}{form}", mask=r'(remaining\(|"ttl":|"TTL" : )5?\d{2,3}')
            self.same("lease revoke {}" + form, reset=self.grant)
        for form in FORMATS + FIELDS:
            self.same("lease grant 600" + form, mask=r'lease \w{16}|"ID":\d+|"ID" : \w+')


class Administration(Comparison):
    def test_members(self):
        peer = f"http://127.0.0.1:{reserve_port()}"

        def remove_learner():
            for member in call(self.members[0], "cluster/member/list")["members"]:
                if member.get("isLearner"):
                    call(self.members[0], "cluster/member/remove", ID=member["ID"])

        def add_learner():
            remove_learner()
            added = call(self.members[0], "cluster/member/add", peerURLs=[peer], isLearner=True)
            return f"{int(added['member']['ID']):x}"

        def unordered(text):  # members are sorted by their IDs, which are random
            return sorted(re.split(r'[][{},"\n]', re.sub(r'Member +\w+|"ID":"?\w+', "", text)))

        for form in (*FORMATS, " -w json --hex"):
            for line, reset in ((f"member add m1 --learner --peer-urls {peer}", remove_learner),
                                (f"member update {{}} --peer-urls {peer}", add_learner), ("member remove {}", add_learner)):
                self.assertEqual(*(unordered(client(*(line.format(reset()) + form).split()))
                                   for client in (self.reference, self.ctl)))
        learner = add_learner()
        self.addCleanup(remove_learner)
        for form in (*FORMATS, *FIELDS, " -w table", " -w json --hex"):
            self.same("member list" + form)
        self.same(f"member promote {learner}", code=1)

    def test_endpoints(self):
        self.members[0].put("k", "v")
        for form in (*FORMATS, *FIELDS, " -w table"):
            self.same("endpoint hashkv --cluster" + form)
            self.same("endpoint status" + form)
        for form in FORMATS:
            self.same("endpoint health" + form, mask=TIME)
            self.same(f"move-leader {int(self.members[0].member_id):x}{form}")
        self.same("endpoint health -w fields", mask=TIME)
        self.same("defrag", mask=TIME)
        self.same(f"snapshot save {self.cluster.folder}/backup.db")

    def test_alarms(self):
        def activate():
            call(self.members[0], "maintenance/alarm", action="ACTIVATE", memberID="7", alarm="NOSPACE")

        for form in (" -w json", *FIELDS):
            self.same("alarm list" + form, reset=activate)
        for line in ("alarm list", "alarm disarm"):
            self.same(line, reset=activate, mask=" +")  # Go's protobuf text varies its spacing on purpose


class Accounts(Comparison):
    def test_users_and_roles(self):
        for form in FORMATS:
            for line, *reset in (
                    ("role add r", "role delete r"), ("role delete old", "role add old"),
                    ("user add u:pw", "user delete u"), ("user add n --no-password", "user delete n"),
                    ("user delete old", "user add old:pw"), ("user passwd u --interactive=false",),
                    ("user revoke-role u r", "user grant-role u r"), ("user grant-role u r",),
                    ("role grant-permission r read one",), ("role grant-permission r write a c",),
                    ("role grant-permission r readwrite p/ --prefix",), ("role grant-permission r read z --from-key",),
                    ("role revoke-permission r x", "role grant-permission r read x"),
                    ("role revoke-permission r x --prefix", "role grant-permission r read x --prefix"),
                    ("role revoke-permission r '' --from-key", "role grant-permission r read '' --prefix"),
                    ("role get r",), ("role list",), ("user get u",), ("user get n",), ("user list",), ("auth status",)):
                self.same(line + form, stdin="new\n", reset=self.run_all(*reset))
        for line in ("role get r", "role list", "user grant-role u r", "user get u --detail"):
            self.same(line + " -w fields")
        for line, last in (("user list", '"Users" : "n" "u"'), ("user get u", '"Roles" : "r"'), ("auth status", '"Enabled" : false')):
            self.assertIn(last, self.ctl(*line.split(), "-w", "fields").splitlines())  # etcdctl has no such output
        self.same("user get u --detail")
        self.same("user get missing", code=1)
        self.ctl("user", "add", "root:pw")
        self.same("auth enable", reset=self.run_all("--user root:pw auth disable"))
        self.same("--user root:pw role get root")
        self.same("--user root:pw auth status")
        self.same("--user u:new get forbidden", code=1)
        self.same("--user root:pw auth disable", reset=self.run_all("auth enable"))


if __name__ == "__main__":
    unittest.main()
