"""gRPC checks of the gateway and of `service register`, against grpc-go's health service."""
import os
import subprocess
import unittest

from certificates import Authority
from ctl_harness import read_until
from gateway_case import until
from gateway_harness import Gateway
from ports import reserve_port
from programs import ProgramTest

# By the suffix of the check's address. The length of the second name takes two bytes in the request.
RESULTS = {"": ("passing", ""), "/" + "long" * 100: ("passing", ""),
           "/down": ("critical", "not serving"), "/unknown": ("critical", "gRPC status 5")}


class GrpcHealth(ProgramTest):
    def setUp(self):
        super().setUp()
        self.gateway = self.enterContext(Gateway(self.ctl, "--check-networks=127.0.0.0/8"))

    def serve(self, *key_pair):
        address = f"127.0.0.1:{reserve_port()}"
        server = self.start(os.environ["TEST_GO"], "health", address, *key_pair, stdout=subprocess.PIPE)
        read_until(server.stdout.fileno(), b"listening")
        return address

    def register(self, name, **check):
        body = {"Name": name, "Address": "127.0.0.1", "Port": 80, "Check": {"Interval": "1h", **check}}
        self.assertEqual(self.gateway.put("/v1/agent/service/register", body).text, "")

    def expect(self, name, status, output):
        def reached():
            (check,) = self.gateway.get(f"/v1/health/checks/{name}").json
            self.assertEqual((check["Status"], output in check["Output"]), (status, True), check)
            return True
        until(reached)

    def test_without_tls(self):
        address = self.serve()
        for number, (suffix, result) in enumerate(RESULTS.items()):
            self.start(*self.ctl.command, "service", "register", f"command{number}", address, f"--check=grpc://{address}{suffix}")
            self.register(f"plain{number}", GRPC=address + suffix)
            self.expect(f"command{number}", *result)
            self.expect(f"plain{number}", *result)

    def test_with_tls(self):
        address = self.serve(*Authority(str(self.directory)).anonymous)
        for number, (suffix, result) in enumerate(RESULTS.items()):
            self.register(f"tls{number}", GRPC=address + suffix, GRPCUseTLS=True, TLSSkipVerify=True)
            self.expect(f"tls{number}", *result)
        self.register("untrusted", GRPC=address, GRPCUseTLS=True)
        self.expect("untrusted", "critical", "certificate")
        self.register("mismatch", GRPC=address, Status="passing")
        self.expect("mismatch", "critical", "")


if __name__ == "__main__":
    unittest.main()
