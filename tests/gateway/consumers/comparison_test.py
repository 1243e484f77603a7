"""Sends the same requests to a real Consul and to the gateway, and compares the responses field by field."""
import json
import re
import subprocess
import unittest

from cluster import eventually
from ctl_harness import TIMEOUT
from gateway_harness import Gateway
from programs import ROOT, ProgramTest

# Words of the manual -> the pattern of the differences that they explain: "REQUEST | FIELD: CONSUL'S != GATEWAY'S".
DIFFERENCES = {
    "one TTL check": r"'2m'.* status: 200 != 400",
    "`Port` is required": r"register {'Name': 'x'} \| status: 200 != 400",
    "`Address` defaults": r'plain(\.Service)?\.Address: "" != "127.0.0.1"',
    "the maximum in `Weights` is 655": r"'Passing': 656.* status: 200 != 400",
    "There are no nodes": r'\.serfHealth: .* != absent|\.consul(-network-segment)?: .* != absent|\.ID: "[-\w]{36}" != ""|'
                          r'ADDITIONAL TXT .* != absent|status/leader \| .body: "[\d.]+:\d+" != "[\d.]+:\d+"',
    "named after its address": r'(\.Node: "node"|(\.Node|GET catalog.*)\.Address: "127.0.0.1") != "(127.0.0.1[12]?|::1)"',
    "`agent/self` is minimal": r"agent/self \| \.body\.(?!Config(:|\.Datacenter))",
    "tagged addresses": r'TaggedAddresses(\.[lw]an\w*)?: (?!.*"grpc").* != absent',
    "`ContentHash`": r"agent/service/.*\.ContentHash: .* != absent",
    "mesh fields": r"Proxy(\.\w+)?: .* != absent|\.(Proxy|Connect): absent != {}",
    "a check named `service:ID`": r"GET health/.*\.((beat|late): .* != absent|service:(db|plain): absent)|"
                                  r"^after agent/check/(deregister|register|pass/late).*\.service:web-2: absent",
    "without the caller's `reason`": r'\.Notes: "upgrade" != "draining"',
    "Error texts differ": r'\| \.error: ".+" != ".+"',
    "A bad parameter gives 400": r"(dc=other|state/none) \| status: \d+ != 400",
    "an unknown ID 404": r"(deregister/none|'ServiceID': 'none').* status: \d+ != 404",
    "an unsupported route 501": r"GET (session/list|none) \| status: \d+ != 501",
    "outside the prefixes gives 403": r"kv/other \| status: 404 != 403",
    "is refused by name": r"\?filter.* status: 200 != 400|PUT kv/.* status: 200 != 405",
    "Indexes differ": r'Index: (\d+ != \d+|"\d+" != "[1-9]\d*")$|SOA \.data\.2:',
    "`--dns-ttl` (1 s)": r'(\.ttl|SOA \.data\.6): "0" != "1"',
    "Lowest terms": r'SRV \d+\.data\.1: "3" != "1"',
    "no datacenter names": r'"(\w+\.addr)\.dc1\.conclave\." != "\1\.conclave\."|dc1/A \| status: NOERROR != NXDOMAIN',
    "no `_NAME._TAG` form": r"_blue.* status: NOERROR != NXDOMAIN",
    "an empty success": r"^after agent/check/fail/service:web-1.* status: NXDOMAIN != NOERROR",
    # Too small for the manual.
    "": r'\.X-Consul-\w+: absent|Index: absent != 0|Meta: null != {}|raw \| .Content-Type: .* != "text/plain"',
}
HEADERS = ("Content-Type", "X-Consul-Index", "X-Consul-KnownLeader", "X-Consul-LastContact")
REGISTER = "agent/service/register"
WEIGHTS = {"Passing": 3, "Warning": 3}
INSTANCES = [
    {"Name": "web", "ID": "web-1", "Address": "127.0.0.11", "Port": 81, "Tags": ["blue", "a=`b,c`"], "Meta": {"team": "é", "zone": "east"},
     "Weights": WEIGHTS, "Check": {"TTL": "10m", "Status": "passing"}},
    {"name": "web", "id": "web-2", "address": "127.0.0.12", "port": 82, "weights": WEIGHTS, "check": {"ttl": "10m"}},
    {"Name": "db", "Address": "::1", "Port": 83, "Weights": WEIGHTS, "TaggedAddresses": {"grpc": {"Address": "grpc://[::1]:83", "Port": 83}},
     "Checks": [{"CheckID": "beat", "Name": "Beat", "Notes": "a note", "TTL": "10m", "Status": "passing"}]},
    {"Name": "plain", "Port": 84},
]
KEYS = {"config/a": "1", "config/empty": "", "config/shop/a b": "é\n", "config/shop/deep/c": "3", "config/shop,dev/a": "4"}
READS = """catalog/services catalog/services?stale&dc=dc1 catalog/services?dc=other catalog/datacenters status/leader agent/self
    catalog/service/web catalog/service/web?tag=blue catalog/service/none catalog/service/ agent/services agent/checks
    health/service/db health/service/plain health/service/none health/service/ health/service/WEB health/service/web?tag=BLUE
    health/service/web?tag=blue&tag=none health/service/web?passing=false health/service/web?passing=maybe health/service/web?cached
    health/service/web?index=1&wait=1s health/service/web?index=x health/service/web?index=1&wait=x health/service/web?consistent
    health/service/web?filter=Service.Port==81 health/checks/none health/state/any health/state/passing health/state/none
    kv/config/a kv/config/a?raw kv/config/empty kv/config/shop/a%20b kv/config/none kv/config/none?recurse kv/config/none?keys
    kv/config/ kv/config/?recurse kv/config/shop?recurse kv/config/?keys kv/config/?keys&separator=/ kv/other
    catalog/nodes catalog/services?consistent kv/config/a?consistent health/service/web?near=_agent catalog/service/web?near=_agent
    health/service/web?pretty agent/service/web-1 agent/service/db agent/service/none
    session/list none agent/service/register"""
EXPIRY_READS = """health/service/web health/service/web?passing health/checks/web health/state/critical catalog/services
    catalog/service/web agent/services agent/checks agent/service/web-1"""
QUESTIONS = """web.service/A WEB.Service/A web.service/AAAA web.service/SRV web.service/SRV/+tcp web.service/A/+noedns web.service/MX
    blue.web.service/A none.web.service/A _web._tcp.service/SRV _web._blue.service/SRV web.service.dc1/A db.service/AAAA db.service/A
    db.service/SRV plain.service/A none.service/A none/A"""
CHANGES = [
    ("agent/check/pass/service:web-2?note=all+fine", None), ("agent/check/warn/service:web-2?note=slow", None),
    ("agent/check/fail/service:web-2", None), ("agent/check/update/service:web-2", {"Status": "passing", "Output": "ok"}),
    ("agent/service/maintenance/web-2?enable=true&reason=upgrade", None), ("agent/service/maintenance/web-2?enable=false", None),
    (REGISTER, INSTANCES[1] | {"tags": ["green"]}), ("agent/check/deregister/service:web-2", None),
    ("agent/check/register", {"Name": "late", "ServiceID": "web-2", "TTL": "10m"}), ("agent/check/pass/late", None),
    ("agent/service/deregister/web-2", None), ("agent/check/fail/service:web-1", None), ("agent/service/deregister/web-1", None),
]
ERRORS = [
    (REGISTER, b"{"), (REGISTER, b""), (REGISTER, {"Port": 1}), (REGISTER, {"Name": "x", "Port": "1"}), (REGISTER, {"Name": "x"}),
    *((REGISTER, {"Name": "x", "Port": 1} | fields) for fields in (
        {"Address": "0.0.0.0"}, {"Unknown": 1}, {"Weights": {"Passing": -1}}, {"Weights": {"Passing": 656}},
        {"Check": {"TTL": "soon"}},
        {"Check": {"TTL": "1m", "Status": "fine"}}, {"Checks": [{"TTL": "1m"}, {"TTL": "2m"}]})),
    ("agent/check/pass/none", None), ("agent/check/update/beat", {"Status": "fine"}), ("agent/check/deregister/none", None),
    ("agent/check/register", {"Name": "x", "ServiceID": "none", "TTL": "1m"}), ("agent/service/deregister/none", None),
    ("agent/service/maintenance/none?enable=true", None), ("agent/service/maintenance/db", None),
    ("catalog/services", None), ("kv/config/a", b"2"),
]


def by_identity(value):
    """Turns lists of instances and checks, which have no defined order, into objects."""
    if isinstance(value, list) and all(isinstance(item, dict) and "Key" not in item for item in value):
        keyed = {item.get("CheckID") or item.get("ServiceID") or item["Service"]["ID"]: item for item in value}
        assert len(keyed) == len(value), f"duplicates in {value}"
        return keyed
    return dict(enumerate(value)) if isinstance(value, list) else value


def differences(consul, gateway, field=""):
    if type(consul) is type(gateway) and isinstance(consul, dict | list):
        consul, gateway = by_identity(consul), by_identity(gateway)
        for name in consul | gateway:
            yield from differences(consul.get(name, ...), gateway.get(name, ...), f"{field}.{name}")
    elif type(consul) is not type(gateway) or consul != gateway:
        yield f"{field}: " + " != ".join("absent" if value is ... else json.dumps(value) for value in (consul, gateway))


def http(agent, method, path, body=None):
    response = agent.request(method, f"/v1/{path}", body)
    fields = {name: response.headers[name] for name in HEADERS if name in response.headers}
    content = json.loads(response.text) if "json" in fields.get("Content-Type", "") and response.text else response.text
    if path.startswith("catalog/services") and response.status == 200:
        content = {name: sorted(tags) for name, tags in content.items()}
    if path == "catalog/nodes":  # Consul has one node, and the gateway one for each address
        [content] = [node for node in content if node["Address"] == "127.0.0.1"]
    if "?pretty" in path:  # Consul's development mode indents every response
        fields["indented"] = response.text.startswith("[\n    {\n")
    return response.status, fields | {"body" if response.status == 200 else "error": content}


def dns(agent, question):
    name, *options = question.split("/")
    output = subprocess.check_output(["dig", "@127.0.0.1", "-p", str(agent.dns_port), f"{name}.conclave", *options], text=True)
    fields = {"flags": re.search(r";; flags: (.*?);", output)[1], "edns": "EDNS:" in output}
    for section, lines in re.findall(r"(?s);; (ANSWER|AUTHORITY|ADDITIONAL) SECTION:\n(.*?)\n\n", output):
        for owner, ttl, _, kind, *data in map(str.split, lines.splitlines()):
            identity = data[2] if kind == "SRV" else data[0] if kind in ("A", "AAAA") else ""
            fields[f"{section} {kind} {identity}"] = {"owner": owner, "ttl": ttl, "data": data}
    return re.search(r"status: (\w+)", output)[1], fields


class Comparison(ProgramTest):
    def compare(self, send, *request, context=""):
        def same():
            (status, fields), (our_status, our_fields) = (send(agent, *request) for agent in self.agents)
            found = differences(fields, our_fields) if status == our_status else [f"status: {status} != {our_status}"]
            explained = {line: {words for words, pattern in DIFFERENCES.items() if re.search(pattern, line)}
                         for line in (f"{context}{' '.join(map(str, request))} | {difference}" for difference in found)}
            assert all(explained.values()), "".join(f"\n{line}" for line in explained if not explained[line])
            self.used.update(*explained.values())
            return True

        self.count += 1
        with self.subTest(context + str(request)):  # both agents apply a write to their catalogs asynchronously
            eventually(same, 0 if request[0] == "PUT" else 5, "equal responses")

    def compare_expiry(self):
        self.compare(http, "PUT", REGISTER, INSTANCES[0] | {"Check": {"TTL": "2s", "Status": "passing"}})
        for agent in self.agents:
            eventually(lambda agent=agent: agent.get("/v1/health/state/critical").json, TIMEOUT, "an expired instance")
        for context in ("expired: ", "deregistered: "):
            for path in EXPIRY_READS.split():
                self.compare(http, "GET", path, context=context)
            if context == "expired: ":
                self.compare(http, "PUT", "agent/service/deregister/web-1")

    def test_responses(self):
        consul = self.consul()
        for key, value in KEYS.items():
            consul.put(f"/v1/kv/{key.replace(' ', '%20')}", value.encode())
            self.ctl("put", key, value)
        self.agents = consul, self.enterContext(Gateway(self.ctl, "--kv-prefix=config/"))
        self.used, self.count = set(), 0
        for instance in INSTANCES:
            self.compare(http, "PUT", REGISTER, instance)
        for path in READS.split():
            self.compare(http, "GET", path)
        for question in QUESTIONS.split():
            self.compare(dns, question)
        for change in CHANGES:
            self.compare(http, "PUT", *change)
            context = f"after {change[0]}: "
            for path in ("service/web", "service/web?passing", "checks/web", "state/critical"):
                self.compare(http, "GET", f"health/{path}", context=context)
            self.compare(dns, "web.service/A", context=context)
        self.compare_expiry()
        for error in ERRORS:
            self.compare(http, "PUT", *error)
        print(f"compared {self.count} responses")
        self.assertEqual(self.used, set(DIFFERENCES))

    def test_the_manual_states_the_differences(self):
        page = " ".join((ROOT / "docs/reference/gateway.md").read_text().split())
        self.assertEqual([words for words in DIFFERENCES if words not in page], [])


if __name__ == "__main__":
    unittest.main()
