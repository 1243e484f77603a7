"""Credentials, permissions and TLS, with the roles of the manual."""
import base64
import ssl
import subprocess
import tempfile
import unittest

from accounts import FAST_HASHES, add_user, call, enable_auth, password, prefix, span
from certificates import Authority
from ctl_harness import Ctl
from gateway_case import GatewayTest, block, ids, put_record, until
from gateway_harness import Gateway

ORDERS = "/v1/health/service/orders"
REGISTER = "/v1/agent/service/register"


def token(user):
    return {"X_Consul_Token": f"{user}:{password(user)}"}


def dig(gateway):
    return subprocess.check_output(["dig", "@127.0.0.1", "-p", str(gateway.dns_port), "orders.service.conclave"], text=True)


class Access(GatewayTest):
    """The gateway starts before authentication is enabled."""

    flags = FAST_HASHES
    options = ("--kv-prefix=config/", f"--user=gateway:{password('gateway')}")

    @classmethod
    def grant(cls, role, keys):
        call(cls.member, "auth/role/grant", name=role, perm={"permType": "READ", **keys})

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        for name in ("orders", "orders-eu"):
            put_record(cls.member, name, "one")
            cls.member.put(f"config/{name}/secret", name)
            add_user(cls.member, name, readwrite=prefix(f"/services/{name}/"), read=prefix(f"config/{name}/"))
        add_user(cls.member, "reader", read=prefix("/services/"))
        add_user(cls.member, "gateway", readwrite=prefix("/gateway/v1/"))
        for keys in ("/services/", "/service-overrides/", "config/"):
            cls.grant("gateway", prefix(keys))
        until(lambda: cls.gateway.get("/v1/kv/config/orders-eu/secret", X_Consul_Token="ignored").status == 200)
        enable_auth(cls.member)
        until(lambda: cls.gateway.get(ORDERS).status == 403 and cls.gateway.get("/health").status == 200)

    def test_forms_of_credentials(self):
        for secret, status in [(f"orders:{password('orders')}", 200), ("orders:password-of-nobody", 403), ("password-of-orders", 403),
                               ("password-of-orders:orders", 403), ("orders:", 403), (":", 403)]:
            for query, headers in [(f"?token={secret}", {}), ("", {"X_Consul_Token": secret}), ("", {"Authorization": f"bearer {secret}"}),
                                   ("", {"Authorization": "Basic " + base64.b64encode(secret.encode()).decode()})]:
                response = self.gateway.get(ORDERS + query, **headers)
                self.assertEqual((response.status, "password-of" in response.text), (status, False), (secret, response.text))
        until(lambda: "status 403" in self.gateway.log())
        self.assertNotIn("password-of", self.gateway.log())

    def test_a_user_sees_only_what_it_may_read_although_bodies_are_cached(self):
        for path in ("/v1/catalog/services", "/v1/health/state/any", "/prometheus/targets", "/v1/kv/config/orders?recurse"):
            for user, sees in [("root", True), ("orders", False), ("root", True)]:
                text = str(self.gateway.get(path, **token(user)).json)
                self.assertEqual(("orders" in text, "orders-eu" in text), (True, sees), (path, user))
        for path in ("/v1/health/service/orders-eu", "/v1/catalog/service/ORDERS-EU", "/prometheus/targets?service=orders-eu",
                     "/v1/kv/config/orders-eu/secret", "/v1/kv/config/?keys"):
            self.assertTrue(self.gateway.get(path, **token("root")).json)
            self.refused(self.gateway.get(path, **token("orders")), 403, "may not read")

    def test_permissions_cover_a_range_together(self):
        add_user(self.member, "parts", read=span("config/", "config/m"), write=prefix("/services/"))
        self.grant("parts", span("config/n", "config0"))
        self.refused(self.gateway.get("/v1/catalog/services", **token("parts")), 403, "may not read")
        self.refused(self.gateway.get("/v1/kv/config/?keys", **token("parts")), 403, "may not read")
        self.grant("parts", span("config/l", "config/n"))
        until(lambda: self.gateway.get("/v1/kv/config/?keys", **token("parts")).status == 200)

    def test_only_the_owner_changes_a_registration(self):
        body = {"Name": "orders", "ID": "two", "Port": 80, "Check": {"TTL": "5m"}}
        self.assertEqual(self.gateway.put(REGISTER, body, **token("orders")).status, 200)
        for path, sent in [(REGISTER, body | {"Name": "orders-eu"}), ("/v1/agent/service/deregister/two", None)]:
            self.assertEqual(self.gateway.put(path, sent, **token("orders-eu")).status, 200)  # its own instance with that ID
        self.assertEqual([list(self.gateway.get("/v1/agent/services", **token(user)).json) for user in ("orders", "orders-eu")], [["two"], []])
        self.refused(self.gateway.put("/v1/agent/service/deregister/two", **token("orders-eu")), 404, "?service=")
        for path, sent in [("/v1/agent/service/deregister/two", None), (REGISTER, body)]:  # the ID is then no longer shared
            self.assertEqual(self.gateway.put(path, sent, **token("orders")).status, 200)
        for path, sent in [("service/register", body), ("check/pass/service:two", None), ("service/maintenance/two?enable=true", None),
                           ("check/deregister/service:two", None), ("check/register", {"ServiceID": "two", "Name": "c", "TTL": "5m"}),
                           ("service/deregister/two", None)]:
            for user in ("orders-eu", "reader", "gateway"):
                self.refused(self.gateway.put(f"/v1/agent/{path}", sent, **token(user)), 403, "may not write")
            self.assertEqual(self.gateway.put(f"/v1/agent/{path}", sent, **token("orders"))[::2], (200, ""))

    def test_a_revoked_user_does_not_get_the_next_secret(self):
        add_user(self.member, "leaver", read=prefix("config/rotated/"))
        waiting = block(self.gateway, "/v1/kv/config/rotated/secret?raw", **token("leaver"))
        call(self.member, "auth/user/changepw", name="leaver", password="another")
        self.member.put("config/rotated/secret", "new")
        self.refused(waiting.result(), 403, "authentication failed")

    def test_anonymous_access_is_optional_and_limited_to_services(self):
        self.assertIn("REFUSED", dig(self.gateway))
        self.assertEqual([self.gateway.get(path).status for path in ("/prometheus/targets", "/v1/status/leader")], [403, 200])
        with Gateway(self.ctl, *self.options, "--anonymous-dns") as opened:
            self.assertEqual(("10.0.0.1" in dig(opened), opened.get(ORDERS).status), (True, 403))
        with Gateway(self.ctl, "--kv-prefix=config/", f"--user=root:{password('root')}", "--anonymous-http") as opened:
            self.assertEqual(("REFUSED" in dig(opened), ids(opened.get(ORDERS))), (True, ["one"]))
            for response in (opened.get("/v1/kv/config/orders/secret"), opened.put(REGISTER, {"Name": "x", "Port": 1})):
                self.refused(response, 403, "needs credentials")
            self.refused(opened.get(ORDERS, X_Consul_Token="orders:wrong"), 403, "authentication failed")

    def test_a_gateway_without_its_permissions_names_the_cause(self):
        for options, cause in [((), "--user"), ((f"--user=reader:{password('reader')}",), "/service-overrides/")]:
            with Gateway(self.ctl, *options, wait=False) as gateway:
                until(lambda cause=cause: cause in gateway.log())
                self.refused(gateway.get(ORDERS, **token("root")), 503, "its log")

    def test_permissions_include_the_key_prefix(self):
        self.member.put("team/services/orders/inner", "10.0.0.2:80")
        add_user(self.member, "team", read=prefix("team/"))
        with Gateway(Ctl(self.members, env={"CONCLAVE_KEY_PREFIX": "team"}), f"--user=team:{password('team')}") as gateway:
            self.assertEqual(ids(gateway.get(ORDERS, **token("team"))), ["inner"])
            self.refused(gateway.get(ORDERS, **token("orders")), 403, "may not read")
            self.refused(gateway.put(REGISTER, {"Name": "x", "Port": 1}, **token("root")), 500, "gateway's own user")

    def test_tls(self):
        authority = Authority(self.enterContext(tempfile.TemporaryDirectory()))
        certificate, key = authority.member
        trust = ssl.create_default_context(cafile=authority.cert)
        with Gateway(self.ctl, *self.options, "--tls-cert", certificate, "--tls-key", key, tls=trust) as gateway:
            waiting = block(gateway, "/v1/kv/config/orders/tls?raw", **token("orders"))
            self.member.put("config/orders/tls", "x" * 100000)
            self.assertEqual(waiting.result().text, "x" * 100000)


if __name__ == "__main__":
    unittest.main()
