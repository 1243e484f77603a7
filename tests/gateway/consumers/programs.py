"""Runs third-party programs with the snippets of docs/use/gateway.md."""
import contextlib
import http.client
import json
import os
import re
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

from certificates import Authority
from cluster import eventually
from ctl_harness import TIMEOUT, ClusterTest
from gateway_harness import Gateway
from ports import reserve_port

ROOT = Path(__file__).resolve().parents[3]
PAGE = (ROOT / "docs/use/gateway.md").read_text()
SECTION = "".join(PAGE.split(f"\n## {title}\n")[1].split("\n## ")[0] for title in ("Consumers", "DNS"))
CONDA_VERSIONS = {"consul": "1.7.3", "nginx": "1.31.1", "prometheus": "2.34.0", "traefik": "3.7.1"}


def snippet(word: str, gateway: Gateway) -> str:
    """The manual's only code block that contains the word, with the gateway's ports."""
    [block] = [block for block in re.findall(r"(?ms)^```\w+\n(.*?)^```", SECTION) if word in block]
    return re.sub(r"\b8[56]00\b", lambda port: str(gateway.port if port[0] == "8500" else gateway.dns_port), block)


def installed(name: str) -> str:
    program = shutil.which(name) or shutil.which(name, path="/usr/sbin")
    assert program, f"this test needs {name}; install it and add it to PATH"
    return program


def conda(name: str) -> str:
    """Installs conda-forge's build of a program into the build directory, once."""
    work = Path(os.environ["TEST_WORK"]) / "conda"
    prefix = work / f"{name}-{CONDA_VERSIONS[name]}"
    if not (prefix / "complete").exists():
        subprocess.run([installed("micromamba"), "create", "-qy", "-r", work, "-p", prefix, "--override-channels",
                        "-c", "conda-forge", f"{name}={CONDA_VERSIONS[name]}"], check=True)
        (prefix / "complete").touch()
    return str(prefix / "bin" / name)


def fetch(port: int, path: str = "/") -> str:
    with contextlib.closing(http.client.HTTPConnection("127.0.0.1", port, timeout=TIMEOUT)) as connection:
        connection.request("GET", path)
        response = connection.getresponse()
        text = response.read().decode()
    if response.status != 200:
        raise http.client.HTTPException(f"{response.status} {text}")
    return text


class ProgramTest(ClusterTest):
    """Programs write to the test's output, and are killed when it ends."""

    def setUp(self) -> None:
        self.directory = Path(self.enterContext(tempfile.TemporaryDirectory()))

    def write(self, name: str, text: str) -> Path:
        (self.directory / name).write_text(text)
        return self.directory / name

    def start(self, *command: object, stdout: int | None = None, **variables: str) -> subprocess.Popen[bytes]:
        env = {name: value for name, value in self.ctl.env.items() if not name.startswith(("CONSUL_", "SPRING_"))}
        process = self.enterContext(subprocess.Popen(list(map(str, command)), cwd=self.directory, stdout=stdout,
                                                     env=env | variables))
        self.addCleanup(process.kill)
        return process

    def grant(self, user: str, read: str, write: str) -> None:
        """Adds a user with the password "secret". Spaces separate the prefixes."""
        self.ctl("user", "add", f"{user}:secret")
        self.ctl("role", "add", user)
        self.ctl("user", "grant-role", user, user)
        for permission, prefixes in (("read", read), ("readwrite", write)):
            for prefix in prefixes.split():
                self.ctl("role", "grant-permission", user, "--prefix", permission, prefix)

    def enable_authentication(self) -> None:
        """With the manual's role for the user "gateway"."""
        self.grant("root", "", "")
        self.grant("gateway", "/services/ /service-overrides/ config/", "/gateway/v1/")
        self.ctl("auth", "enable")

    def consul(self) -> Gateway:
        """Starts a real Consul, and returns an object that sends it requests."""
        ports = {name: reserve_port() for name in ("http", "dns", "server", "serf_lan")}
        settings = {"ports": ports | {"grpc": -1, "serf_wan": -1}, "disable_update_check": True, "log_level": "err",
                    "domain": "conclave", "node_name": "node", "connect": {"enabled": False}}
        self.start(conda("consul"), "agent", "-dev", "-bind=127.0.0.1", "-config-file",
                   self.write("consul.json", json.dumps(settings)), stdout=subprocess.DEVNULL)
        consul = Gateway(self.ctl)
        consul.port, consul.dns_port = ports["http"], ports["dns"]
        eventually(lambda: consul.get("/v1/catalog/node/node").json and
                   consul.get("/v1/catalog/node/node").json["Node"]["TaggedAddresses"], TIMEOUT, "a ready Consul")
        return consul

    def start_prometheus(self, program: str, settings: str) -> int:
        port = reserve_port()
        self.start(program, f"--web.listen-address=127.0.0.1:{port}", "--storage.tsdb.path=data", "--log.level=warn", "--config.file",
                   self.write("prometheus.yaml", "global: {scrape_interval: 1s, evaluation_interval: 1s}\n" + settings))
        return port

    def prometheus(self, program: str, settings: str, jobs: int) -> list[dict[str, str]]:
        """Waits until each job has scraped one target, and returns the discovered labels in the order of job names."""
        port = self.start_prometheus(program, settings)

        def scraped() -> list[dict[str, str]]:
            targets = json.loads(fetch(port, "/api/v1/targets"))["data"]["activeTargets"]
            assert [target["health"] for target in targets] == ["up"] * jobs, targets
            return sorted((target["discoveredLabels"] for target in targets), key=lambda labels: labels["job"])

        return eventually(scraped, TIMEOUT, "scraped targets")

    def check_crash_alert(self, program: str, jobs: int) -> None:
        """An instance with a TTL check crashes under the first `jobs` of the manual's Prometheus jobs."""
        gateway, port = self.enterContext(Gateway(self.ctl)), reserve_port()
        self.write("metrics", "")
        instance = self.start(sys.executable, "-m", "http.server", "--bind=127.0.0.1", port)
        definition = {"Name": "crashing", "Address": "127.0.0.1", "Port": port, "Check": {"TTL": "2s", "Status": "passing"}}
        self.assertEqual(gateway.put("/v1/agent/service/register", definition).status, 200)
        # Longer than the TTL, the refresh interval and the 5 s by which Prometheus delays changes of targets.
        self.write("rules.yaml", "groups: [{name: test, rules: [{alert: Down, expr: up == 0, for: 12s}]}]")
        settings = "- job_name".join(snippet("scrape_configs", gateway).split("- job_name")[:jobs + 1])
        settings = settings.replace("web", "crashing").replace("[{", "[{refresh_interval: 1s, ")
        prometheus = self.start_prometheus(program, "rule_files: [rules.yaml]\n" + settings)

        def states(route: str, items: str, field: str) -> list[str]:
            return [item[field] for item in json.loads(fetch(prometheus, f"/api/v1/{route}"))["data"][items]]

        targets = ("targets", "activeTargets", "health")
        eventually(lambda: gateway.put("/v1/agent/check/pass/service:crashing").status == 200 and
                   states(*targets) == ["up"] * jobs, TIMEOUT, "scraped targets")
        instance.kill()
        eventually(lambda: states("alerts", "alerts", "state") == ["firing"] * jobs, TIMEOUT, "the alert")
        self.assertEqual(self.ctl("get", "--prefix", "/services/crashing/"), "")
        self.assertEqual(states(*targets), ["down"] * jobs)
        self.assertEqual(gateway.put("/v1/agent/service/deregister/crashing").status, 200)
        eventually(lambda: not states(*targets), TIMEOUT, "no targets")

    def gateway_with_instance(self) -> Gateway:
        """The instance of "web" is a member, because that has metrics."""
        gateway = self.enterContext(Gateway(self.ctl))
        self.start(*self.ctl.command, "service", "register", "web", f"127.0.0.1:{self.members[0].port}", "--zone=east")
        eventually(lambda: gateway.get("/v1/health/service/web?passing").json, TIMEOUT, "an instance")
        return gateway

    def haproxy(self, gateway: Gateway, zone: str = "addr.conclave") -> int:
        port = reserve_port()
        self.start(installed("haproxy"), "-f", self.write("haproxy.cfg", f"""
            global
              maxconn 100
            defaults
              mode http
              retries 0
              timeout connect 30s
              timeout client 30s
              timeout server 30s
            frontend test
              bind 127.0.0.1:{port}
              default_backend web
            {snippet("server-template", gateway).replace("addr.conclave", zone)}"""))
        return port

    def nginx(self, program: str, location: str, upstream: str = "") -> int:
        port = reserve_port()
        user = "user root;" if os.getuid() == 0 else ""  # the default group may not exist
        paths = "".join(f"{kind}_temp_path {self.directory}/{kind};"
                        for kind in ("client_body", "proxy", "fastcgi", "uwsgi", "scgi"))
        self.start(program, "-e", "stderr", "-c", self.write("nginx.conf", f"""
            daemon off; master_process off; {user} pid {self.directory}/nginx-{port}.pid; error_log stderr; events {{}}
            http {{
              access_log off; proxy_next_upstream off; {paths}
              {upstream}
              server {{ listen 127.0.0.1:{port}; {location} }}
            }}"""))
        return port

    def srv_nginx(self, upstream: str) -> int:
        return self.nginx(conda("nginx"), "location / { proxy_pass http://web; }", upstream)

    def traefik(self, gateway: Gateway) -> int:
        """Traefik retries only with a middleware. It gets the default certificate that the manual recommends."""
        port = reserve_port()
        cert, key = Authority(str(self.directory)).anonymous
        tls = {"tls": {"stores": {"default": {"defaultCertificate": {"certFile": cert, "keyFile": key}}}}}
        self.start(conda("traefik"), "--configFile", self.write("traefik.yaml", snippet("consulCatalog", gateway) + (
            f"  file: {{filename: {self.write('tls.yaml', json.dumps(tls))}}}\n"
            "global: {checkNewVersion: false, sendAnonymousUsage: false}\n"
            f"entryPoints: {{web: {{address: '127.0.0.1:{port}'}}}}\n")))
        return port
