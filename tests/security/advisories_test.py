"""One test for each published etcd security advisory that applies to Conclave. README.md lists the others."""
import copy
import json
import socket
import ssl
import subprocess
import tempfile
import unittest
from contextlib import closing, suppress
from pathlib import Path

import grpc

from accounts import FAST_HASHES, add_user, call, enable_auth, log_in, password, prefix, span
from certificates import Authority
from grpc_runner import METHODS
from grpc_target import failure
from harness import BAD_LOGIN, DENIED, NO_USER, OK, PROGRAM, PROTOCOLS, SECONDS, Client, SecuredTest, outcome_of
from ports import reserve_port
from server import Server, b64
from services_test import save

OWN, SECRET = {"key": b64("own/key")}, {"key": b64("secret")}


class Authorization(SecuredTest):
    def secret_lease(self):
        lease = call(self.server, "lease/grant", TTL=3600)["ID"]
        call(self.server, "kv/put", **SECRET, lease=lease)
        return lease

    def test_cve_2023_32082_time_to_live_reveals_no_key_names(self):
        request = {"ID": self.secret_lease(), "keys": True}
        self.expect(self.new_user("writer", write=SECRET), "lease/timetolive", request, DENIED)
        self.expect(self.new_user("reader", read=SECRET), "lease/timetolive", request, OK)

    def test_cve_2026_33343_nested_transactions_are_checked(self):
        user = self.new_user("user", readwrite=prefix("own/"))
        for key, outcome in ((OWN, OK), (SECRET, DENIED)):
            parts = [{branch: [{operation: key}]} for branch in ("success", "failure")
                     for operation in ("request_range", "request_put", "request_delete_range")]
            for request in (*parts, {"compare": [key]}):
                for branch in ("success", "failure", "success"):
                    request = {branch: [{"request_txn": request}]}
                    self.expect(user, "kv/txn", request, outcome)

    def test_cve_2026_33413_cluster_lease_and_compaction_calls_need_a_user(self):
        anonymous, lease = [Client(self.server, protocol) for protocol in PROTOCOLS], {"ID": self.secret_lease()}
        requests = {"cluster/member/list": {}, "maintenance/alarm": {"action": "ACTIVATE", "alarm": "NOSPACE"},
                    "lease/grant": {"TTL": 60}, "lease/keepalive": lease, "lease/revoke": lease,
                    "lease/timetolive": lease, "lease/leases": {}, "kv/compaction": {"revision": 2}}
        for path, request in requests.items():
            self.expect(anonymous, path, request, NO_USER)
            self.expect([Client(self.server, "json")], f"/v3beta/{path}", request, NO_USER)

    def test_cve_2026_44283_previous_values_and_leases_are_checked_in_transactions(self):
        writer = self.new_user("writer", write=prefix("own/"))
        operations = [("put", OWN, OK), ("put", {**OWN, "prev_kv": True}, DENIED),
                      ("put", {**OWN, "lease": self.secret_lease()}, DENIED),
                      ("delete_range", OWN, OK), ("delete_range", {**OWN, "prev_kv": True}, DENIED)]
        for name, request, outcome in operations:
            self.expect(writer, f"kv/{name.replace('_', '')}", request, outcome)
            txn = {"success": [{f"request_{name}": request}]}
            self.expect(writer, "kv/txn", txn, outcome)
            self.expect(writer, "kv/txn", {"failure": [{"request_txn": txn}]}, outcome)

    def test_ghsa_xg4h_6gfc_h4m8_an_open_ended_range_needs_an_open_ended_permission(self):
        onward = span("k", "\0")
        requests = {"watch": {"create_request": onward}, "kv/range": onward, "kv/deleterange": onward,
                    "kv/txn": {"compare": [onward]}}
        for name, keys, outcome in (("key", span("k"), DENIED), ("bounded", span("k", "z"), DENIED),
                                    ("later", span("l", "\0"), DENIED), ("onward", onward, OK)):
            user = self.new_user(name, readwrite=keys)
            for path, request in requests.items():
                self.expect(user, path, request, outcome)

    def test_ghsa_vjg6_93fv_qv64_a_user_without_password_cannot_log_in(self):
        call(self.server, "auth/user/add", name="service", options={"no_password": True})
        for attempt in ("", "guess"):
            self.expect([Client(self.server, protocol) for protocol in PROTOCOLS], "auth/authenticate",
                        {"name": "service", "password": attempt}, BAD_LOGIN)


class Secrets(unittest.TestCase):
    def use_credentials(self, server):
        """Returns every password and token that was sent."""
        enable_auth(server)
        add_user(server, "user")
        secrets = [password("root"), password("user"), "a-wrong-password", "a-changed-password"]
        for protocol in PROTOCOLS:
            secrets.append(log_in(server, "root"))
            root = Client(server, protocol, secrets[-1])
            self.assertEqual(root.outcome("auth/authenticate", {"name": "user", "password": secrets[2]}), BAD_LOGIN)
            self.assertEqual(root.outcome("auth/user/changepw", {"name": "user", "password": secrets[3]}), OK)
            self.assertEqual(root.outcome("auth/authenticate", {"name": "user", "password": secrets[3]}), OK)
        return secrets

    def test_ghsa_528j_9r78_wffx_credentials_are_not_stored(self):
        with Server(PROGRAM, FAST_HASHES) as server:
            secrets = self.use_credentials(server)
            call(server, "kv/put", **OWN, value=b64("a-stored-value"))
            save(server, Path(server.folder, "backup"))
            server.kill()
            stored = b"".join(path.read_bytes() for path in Path(server.folder).rglob("*") if path.is_file())
            self.assertIn(b"a-stored-value", stored)
            self.assertEqual([secret for secret in secrets if secret.encode() in stored], [])

    def test_cve_2021_28235_credentials_are_not_in_the_debug_log(self):
        with Server(PROGRAM, [*FAST_HASHES, "--log-level", "debug"]) as server:
            secrets = self.use_credentials(server)
            self.assertEqual([secret for secret in secrets if secret in server.log()], [])

    def test_cve_2020_15113_the_data_directory_is_private(self):
        with Server(PROGRAM) as server:
            self.assertEqual(Path(server.folder, "data").stat().st_mode & 0o777, 0o700)


class Configuration(unittest.TestCase):
    def test_cve_2018_1099_a_rebound_host_name_is_refused(self):
        with Server(PROGRAM, ["--host-whitelist", "127.0.0.1"]) as server:
            for host, status in (("127.0.0.1", 200), ("rebound.example", 421)):
                with closing(server.connect()) as connection:
                    connection.request("POST", "/v3/kv/range", json.dumps(OWN), {"Host": host})
                    self.assertEqual(connection.getresponse().status, status, host)

    def test_ghsa_pm3m_32r3_7mfh_a_negative_retention_is_refused(self):
        server = Server(PROGRAM)
        self.addCleanup(server.__exit__)
        for mode, retention in (("periodic", "-1"), ("periodic", "-5m"), ("revision", "-1")):
            flags = [f"--auto-compaction-mode={mode}", f"--auto-compaction-retention={retention}"]
            done = subprocess.run(server.command() + flags, capture_output=True, text=True, timeout=SECONDS, check=False)
            self.assertNotEqual(done.returncode, 0)
            self.assertIn("auto-compaction-retention", done.stderr)


class Tls(unittest.TestCase):
    def setUp(self):
        self.authority = Authority(self.enterContext(tempfile.TemporaryDirectory()))
        self.server = Server(PROGRAM, FAST_HASHES)
        self.addCleanup(self.server.__exit__)

    def start(self, *flags):
        self.server.use_tls(self.authority)
        self.server.flags += flags
        self.server.start()

    def grpc_put(self, identity, request, port=None):
        files = (Path(path).read_bytes() for path in (self.authority.cert, identity.key, identity.cert))
        address = f"127.0.0.1:{port or self.server.port}"
        with grpc.secure_channel(address, grpc.ssl_channel_credentials(*files)) as channel:
            error = METHODS.find("POST /v3/kv/put").call(channel, json.dumps(request).encode(), {}).exception(SECONDS)
            return outcome_of(failure(error)) if error else OK

    def json_put(self, identity, request, **headers):
        client = copy.copy(self.server)
        client.tls, client.headers = self.authority.context(identity), headers
        return outcome_of(client.post("/v3/kv/put", request, SECONDS)[1])

    def test_cve_2018_16886_the_user_comes_from_the_client_certificate_only(self):
        self.authority.member = self.authority.issue("root")
        self.start()
        enable_auth(self.server)
        add_user(self.server, "user", readwrite=prefix("own/"))
        user, unknown = self.authority.issue("user"), self.authority.issue("unknown")
        for put in (self.grpc_put, self.json_put):
            self.assertEqual([put(user, OWN), put(user, SECRET), put(unknown, OWN), put(self.authority.anonymous, OWN)],
                             [OK, DENIED, DENIED, NO_USER])
        token = log_in(self.server, "user")
        self.assertEqual(self.json_put(self.authority.member, SECRET, Authorization=token), DENIED)

    def test_cve_2018_1098_a_web_page_cannot_use_the_client_certificate_of_a_browser(self):
        self.start("--cors=*")
        enable_auth(self.server)
        root = self.authority.issue("root")
        self.assertEqual(self.json_put(root, OWN), OK)
        self.assertEqual(self.json_put(root, OWN, Origin="https://elsewhere.example"), NO_USER)

    def test_ghsa_3wh4_j44w_pg92_revocation_applies_to_separate_grpc_and_http_listeners(self):
        revoked, grpc_port = self.authority.issue("revoked"), reserve_port()
        self.start("--client-crl-file", self.authority.revoke(revoked),
                   "--listen-client-urls", f"https://127.0.0.1:{grpc_port}",
                   "--listen-client-http-urls", f"https://127.0.0.1:{self.server.port}")
        self.assertEqual(self.grpc_put(self.authority.anonymous, OWN, grpc_port), OK)
        self.assertEqual(self.json_put(self.authority.anonymous, OWN), OK)
        self.assertEqual(self.grpc_put(revoked, OWN, grpc_port)[0], grpc.StatusCode.UNAVAILABLE.value[0])
        self.assertRaises(OSError, self.json_put, revoked, OWN)

    def test_ghsa_6vch_q96h_7gc3_an_unfinished_handshake_is_closed(self):
        self.start()
        connections = {}
        for name, port in (("client", self.server.port), ("peer", self.server.peer_port)):
            for sent in (b"", b"\x16\x03\x01"):
                connections[name, sent] = self.enterContext(socket.create_connection(("127.0.0.1", port), SECONDS))
                connections[name, sent].sendall(sent)
        for case, connection in connections.items():
            with self.subTest(case), suppress(ConnectionResetError):
                while connection.recv(1024):  # raises TimeoutError if the connection stays open
                    pass

    def test_ghsa_5x4g_q5rc_36jp_weak_cipher_suites_are_off_by_default(self):
        self.start()

        def handshake(port, ciphers):
            context = self.authority.context(self.authority.member)
            context.maximum_version = ssl.TLSVersion.TLSv1_2
            context.set_ciphers(f"{ciphers}:@SECLEVEL=0")
            with socket.create_connection(("127.0.0.1", port), SECONDS) as connection:
                context.wrap_socket(connection, server_hostname="localhost").close()

        for port in (self.server.port, self.server.peer_port):
            handshake(port, "ECDHE+AESGCM")
            self.assertRaises(OSError, handshake, port, "ALL:eNULL:!AESGCM:!CHACHA20")


if __name__ == "__main__":
    unittest.main()
