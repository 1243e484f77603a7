"""SDK instances that crash: their place in DNS, and their report in the metrics and the log."""
import json
import re
import subprocess
import unittest

from accounts import FAST_HASHES, enable_auth, password
from ctl_harness import TIMEOUT
from gateway_case import GatewayTest, put_record, until
from gateway_harness import Gateway


def losses(gateway):
    """By service. The empty name stands for the series without labels."""
    samples = re.findall(r'^conclave_gateway_lost_instances(?:\{service_name="(.*)"\})? (\d+)$', gateway.get("/metrics").text, re.MULTILINE)
    return {service: int(count) for service, count in samples}


class Crashes(GatewayTest):
    options = ("--expiry-protection=10m",)

    def start(self, service, port, *options):
        return self.ctl.start(self, "service", "register", service, f"127.0.0.1:{port}", f"--id=run-{port}", "--ttl=3", "--drain-time=0s", *options)

    def statuses(self, query):
        return {entry["Service"]["Port"]: entry["Checks"][0]["Status"] for entry in self.gateway.get(f"/v1/health/service/web{query}").json}

    def ports(self, service):
        command = ["dig", "-r", "@127.0.0.1", "-p", str(self.gateway.dns_port), "+short", f"+timeout={TIMEOUT}",
                   f"{service}.service.conclave", "SRV"]
        return {int(line.split()[2]) for line in subprocess.check_output(command, text=True).splitlines()}

    def test_killed_instances_are_served_only_while_no_live_one_is(self):
        *killed, survivor = (self.start("web", port, f"--tag=t{port}") for port in (1, 2, 3, 4))
        until(lambda: self.ports("web") == {1, 2, 3, 4})
        for process in killed:
            process.kill()
        until(lambda: "web: 3 of 4 instances expired" in self.gateway.log() and self.ports("web") == {4})
        self.assertEqual(self.statuses(""), {1: "critical", 2: "critical", 3: "critical", 4: "passing"})
        self.assertEqual(self.statuses("?passing"), {4: "passing"})
        self.assertEqual((self.ports("t1.web"), self.statuses("?passing&tag=t1")), ({1}, {1: "passing"}))

        survivor.terminate()
        put_record(self.member, "web", "slow", port=14, health={"level": "critical"})
        until(lambda: self.ports("web") == {1, 2, 3})
        self.assertEqual(set(self.statuses("?passing")), {1, 2, 3})
        put_record(self.member, "web", "slow", port=14)
        until(lambda: self.ports("web") == {14})
        self.assertEqual(losses(self.gateway)["web"], 3)

    def test_the_crash_of_an_only_instance_is_reported_and_a_shutdown_is_not(self):
        stopped, crashed = self.start("stopped", 1), self.start("crashed", 2)
        until(lambda: self.ports("stopped") and self.ports("crashed"))
        stopped.terminate()
        stopped.wait(TIMEOUT)
        crashed.kill()
        until(lambda: not self.ports("stopped") and not self.ports("crashed"))
        counts = losses(self.gateway)
        self.assertEqual([counts.get(service) for service in ("", "stopped", "crashed")], [0, None, 1])
        until(lambda: re.search("lost the instance .*run-2.* of the service .*crashed", self.gateway.log()))


class ManyLosses(GatewayTest):
    flags = FAST_HASHES
    options = (f"--user=root:{password('root')}",)

    def test_the_report_is_bounded_and_names_only_what_anonymous_callers_may_list(self):
        public = self.enterContext(Gateway(self.ctl, *self.options, "--anonymous-http"))
        lease = self.ctl("lease", "grant", 600).split()[1]
        record = json.dumps({"v": 1, "address": "127.0.0.1", "port": 80, "start": "a"})
        names = [f"team-{number:03}" for number in range(104)]
        for service in ('a"b', *names):  # the first is no valid name, and must not break the format
            self.member.put(f"/services/{service}/one", record, TIMEOUT, lease=str(int(lease, 16)))
        self.ctl("lease", "revoke", lease)
        named = {"": 4} | dict.fromkeys(names[:100], 1)
        until(lambda: losses(self.gateway) == named)
        until(lambda: "more instances" in self.gateway.log())
        self.assertLessEqual(self.gateway.log().count("lost the instance"), 40)  # the losses may span two rounds

        enable_auth(self.member)
        until(lambda: self.gateway.get("/v1/catalog/services").status == 403)
        self.assertEqual(losses(self.gateway), {"": 104})
        until(lambda: public.get("/v1/catalog/services", X_Consul_Token="nobody:wrong").status == 403)
        self.assertEqual(losses(public), named)


if __name__ == "__main__":
    unittest.main()
