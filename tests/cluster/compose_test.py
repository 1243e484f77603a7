#!/usr/bin/env python3
"""The image and docker-compose.yml, as a user runs them: one member by one command, stopped in time; a cluster of three
whose leader's container is killed, one of whose processes dies, one of whose containers comes back at another address,
whose volumes survive `down`, whose members start in any order and form no empty cluster; and docker-compose.secure.yml.
Needs a Docker engine on this machine.

    compose_test.py [--image NAME]     an image that is there already; without it the image is built first
"""
import argparse, datetime, http.client, json, os, re, shutil, socket, ssl, subprocess, sys, tempfile, time, uuid

from cluster import eventually
from ports import reserve_port
from server import b64, unb64

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
NAMES = ("conclave1", "conclave2", "conclave3")
KEYS = 200
READY_SECONDS = 60
STOP_SECONDS = 1.5


def run(*command, check=True, timeout=600, env=None):
    done = subprocess.run(command, capture_output=True, text=True, timeout=timeout, env=env, cwd=ROOT)
    if check and done.returncode != 0:
        raise AssertionError(f"{' '.join(command)}: exit {done.returncode}\n{done.stdout}{done.stderr}")
    return done.stdout.strip()


def call(port, path, body=None, timeout=8, tls=None, headers=None, method="POST"):
    """(status, answer), or (0, why) when nobody answers. GET without a body."""
    connection = (http.client.HTTPSConnection("127.0.0.1", port, timeout=timeout, context=tls) if tls
                  else http.client.HTTPConnection("127.0.0.1", port, timeout=timeout))
    try:
        connection.request("GET" if body is None else method, path, None if body is None else json.dumps(body),
                           headers or {})
        response = connection.getresponse()
        return response.status, json.loads(response.read() or b"{}")
    except (OSError, ValueError, http.client.HTTPException) as error:
        return 0, str(error)
    finally:
        connection.close()


def until(what, seconds=READY_SECONDS):
    return eventually(what, seconds, what.__name__, tolerated=())


def put(port, key, value):
    return call(port, "/v3/kv/put", {"key": b64(key), "value": b64(value)})


def get(port, key):
    status, answer = call(port, "/v3/kv/range", {"key": b64(key)})
    return unb64(answer["kvs"][0]["value"]) if status == 200 and "kvs" in answer else None


def healthy(port):
    return call(port, "/health") == (200, {"health": "true", "reason": ""})


def inspect(container, field):
    return run("docker", "inspect", "--format", "{{" + field + "}}", container)


def address(container):
    return inspect(container, "range .NetworkSettings.Networks}}{{.IPAddress}}{{end")


def says_well(container, *arguments):
    """Whether the image's own health check is content."""
    command = ["docker", "exec", container, "conclave-healthcheck", *arguments]
    return subprocess.run(command, capture_output=True, timeout=30).returncode == 0


def terminate(container):
    """SIGTERM as an orchestrator sends it: exit code 0, and in time. Gives how long it took."""
    begin = time.time()
    run("docker", "kill", "--signal", "TERM", container)
    code = run("docker", "wait", container)
    ended = datetime.datetime.fromisoformat(inspect(container, ".State.FinishedAt")[:26] + "+00:00").timestamp()
    assert code == "0", f"exit code {code}\n{run('docker', 'logs', '--tail', '20', container)}"
    assert ended - begin < STOP_SECONDS, f"ended {ended - begin:.1f} s after SIGTERM"
    return ended - begin


def one_member_by_one_command(image):
    port, name = reserve_port(), "conclave-test-" + uuid.uuid4().hex[:8]
    begin = time.monotonic()
    run("docker", "run", "--detach", "--name", name, "--publish", f"127.0.0.1:{port}:2379", image)
    try:
        until(lambda: healthy(port))
        ready = time.monotonic() - begin
        assert put(port, "a", "1")[0] == 200 and get(port, "a") == "1"
        _, members = call(port, "/v3/cluster/member/list", {})
        assert members["members"][0]["clientURLs"] == ["http://localhost:2379"], members
        assert run("docker", "exec", name, "id", "-u") != "0", "runs as root"
        assert run("docker", "exec", name, "conclavectl", "get", "a") == "a\n1"
        assert "any host that reaches the client port" in run("docker", "exec", name, "conclavectl", "doctor")
        assert says_well(name) and says_well(name, "2379", "/readyz")
        assert not says_well(name, "2379", "/nothing") and not says_well(name, "1"), "always well"

        def container_is_healthy():
            return inspect(name, ".State.Health.Status") == "healthy"

        until(container_is_healthy, 40)
        whole = time.monotonic() - begin
        print(f"one member: ready {ready:.1f} s after `docker run`, healthy to Docker after {whole:.1f} s, not root, "
              f"exit code 0 in {terminate(name):.2f} s after SIGTERM")
        run("docker", "start", name)
        until(lambda: healthy(port))
        assert get(port, "a") == "1", "not kept over a stop"
    finally:
        run("docker", "rm", "--force", "--volumes", name, check=False)


class Compose:
    def __init__(self, image, file="docker-compose.yml"):
        self.command = ["docker-compose"] if shutil.which("docker-compose") else ["docker", "compose"]
        self.volume_prefix = "secure-" if "secure" in file else ""
        self.project = "conclavetest" + uuid.uuid4().hex[:8]
        self.command += ["--file", file, "--project-name", self.project]
        self.ports = {name: reserve_port() for name in NAMES}
        self.console_port, self.gateway_port, self.dns_port = reserve_port(), reserve_port(), reserve_port()
        self.environment = dict(os.environ, CONCLAVE_IMAGE=image, CONCLAVE_CONSOLE_PORT=str(self.console_port),
                                CONCLAVE_GATEWAY_PORT=str(self.gateway_port), CONCLAVE_DNS_PORT=str(self.dns_port))
        # Empty values override those of the shell and of .env, which may name a real bucket.
        with open(f"{ROOT}/{file}") as text:
            self.environment.update(dict.fromkeys(re.findall(r"(?:AWS|CONCLAVE_BACKUP|CONCLAVE_RESTORE)_\w+", text.read()), ""))
        for number, name in enumerate(NAMES, 1):
            self.environment[f"CONCLAVE_PORT_{number}"] = str(self.ports[name])

    def __enter__(self):
        return self

    def __exit__(self, kind, *_):
        if kind is not None:
            print(self("logs", "--no-color", "--tail", "60", check=False))
        self("down", "--volumes", "--timeout", "5", check=False)

    def __call__(self, *arguments, check=True):
        return run(*self.command, *arguments, check=check, env=self.environment)

    def container(self, name):
        return self("ps", "--all", "--quiet", name)

    def up(self, name):
        self("up", "--detach", "--no-build", name)

    def lose(self, *names):
        """Deletes these members' containers and data volumes."""
        self("kill", *names)
        self("rm", "--force", *names)
        run("docker", "volume", "rm", *(f"{self.project}_{self.volume_prefix}data{name[-1]}" for name in names))

    def address(self, name):
        return address(self.container(name))

    def wait_healthy(self, names=NAMES):
        begin = time.monotonic()
        until(lambda: all(healthy(self.ports[name]) for name in names))
        return time.monotonic() - begin

    def status(self, name):
        return call(self.ports[name], "/v3/maintenance/status", {}, timeout=2)[1]

    def leader(self, among=NAMES):
        for name in among:
            status = self.status(name)
            if isinstance(status, dict) and status.get("leader") == status.get("header", {}).get("member_id", ""):
                return name
        return None

    def check_equal(self):
        """Equal hashes at one revision, once everybody has that revision."""
        revision = max(int(self.status(name)["header"]["revision"]) for name in NAMES)

        def hashes():
            answers = [call(self.ports[name], "/v3/maintenance/hashkv", {"revision": revision}) for name in NAMES]
            return all(status == 200 for status, _ in answers) and [answer for _, answer in answers]

        found = until(hashes)
        assert len({(a["hash"], a["compact_revision"], a["hash_revision"]) for a in found}) == 1, found
        return found[0]["hash"]


def check_keys(cluster, expected):
    for name, port in cluster.ports.items():
        for key, value in expected.items():
            assert get(port, key) == value, f"{name}: {key} is {get(port, key)}, not {value}"


def write(cluster, expected, prefix, names):
    for number in range(KEYS):
        key = f"{prefix}{number}"
        status, answer = put(cluster.ports[names[number % len(names)]], key, str(number))
        assert status == 200, answer
        expected[key] = str(number)


def kill_leader(cluster, expected):
    leader = until(cluster.leader)
    rest = [name for name in NAMES if name != leader]
    run("docker", "kill", cluster.container(leader))
    killed = time.monotonic()
    until(lambda: put(cluster.ports[rest[0]], "after", "1")[0] == 200)
    took = time.monotonic() - killed
    expected["after"] = "1"
    assert get(cluster.ports[rest[1]], "after") == "1", "acknowledged by one, not read at the other"
    print(f"the leader's container killed: written through another after {took:.1f} s")
    write(cluster, expected, "without", rest)
    begin = time.monotonic()
    cluster("start", leader)
    cluster.wait_healthy()
    equal = cluster.check_equal()
    print(f"started again: equal (hash {equal}) after {time.monotonic() - begin:.1f} s")


def crash_process(cluster, image):
    """Docker starts a member again whose process died by itself, not by `docker kill`."""
    container = cluster.container(NAMES[0])
    process = inspect(container, ".State.Pid")
    begin = time.monotonic()
    run("docker", "run", "--rm", "--user", "0", "--pid", "host", "--entrypoint", "bash", image,
        "-c", f"kill -9 {process}")
    until(lambda: inspect(container, ".RestartCount") == "1" and inspect(container, ".State.Running") == "true")
    cluster.wait_healthy()
    print(f"a process killed: its container restarted, all healthy after {time.monotonic() - begin:.1f} s")


def move(cluster, image, name):
    """The container is made anew at another address, while the others run: they ask for its name again."""
    before = cluster.address(name)
    cluster("rm", "--force", "--stop", name)
    squatters = []  # they take free addresses until its former one is taken
    try:
        while not squatters or address(squatters[-1]) != before:
            squatters.append(run("docker", "run", "--detach", "--network", cluster.project + "_default", "--entrypoint",
                                 "sleep", image, "infinity"))
        begin = time.monotonic()
        cluster.up(name)
        cluster.wait_healthy()
        cluster.check_equal()
        print(f"{name} moved from {before} to {cluster.address(name)}: all healthy and equal after "
              f"{time.monotonic() - begin:.1f} s")
    finally:
        run("docker", "rm", "--force", "--volumes", *squatters)


def down_and_up(cluster, expected):
    equal = cluster.check_equal()
    begin = time.monotonic()
    cluster("down")
    down = time.monotonic() - begin
    begin = time.monotonic()
    for name in reversed(NAMES):
        cluster.up(name)
    cluster.wait_healthy()
    check_keys(cluster, expected)
    assert cluster.check_equal() == equal, "down and up changed the data"
    print(f"down in {down:.1f} s, up and healthy in {time.monotonic() - begin:.1f} s: the data is kept")


def first_start_in_another_order(cluster):
    """The third alone waits for others, whose names do not even resolve; with the second there is a majority."""
    cluster("down", "--volumes")
    cluster.up(NAMES[2])
    until(lambda: cluster.status(NAMES[2]))
    assert not healthy(cluster.ports[NAMES[2]]), "one of three is a majority"
    assert not says_well(cluster.container(NAMES[2])), "the health check does not tell that there is no leader"
    for names in (NAMES[1:], NAMES):
        cluster.up(names[0])
        took = cluster.wait_healthy(names)
        print(f"first start in another order: {', '.join(reversed(names))} healthy after {took:.1f} s")
    assert get(cluster.ports[NAMES[0]], "after") is None, "`down --volumes` keeps the data"


def lost_volumes_form_no_cluster(cluster, tls=None):
    """Two members lose their data while the third is down."""
    lost = NAMES[:2]
    cluster("stop", NAMES[2])
    cluster.lose(*lost)
    cluster("up", "--detach", "--no-build", *lost)
    containers = [cluster.container(name) for name in lost]

    def both_exit_repeatedly():
        for name in lost:
            assert call(cluster.ports[name], "/health", tls=tls)[0] != 200, f"{name} serves an empty cluster"
        return all(int(inspect(container, ".RestartCount")) >= 2 for container in containers)

    until(both_exit_repeatedly, 180)
    for name in lost:
        assert f"{name} has started before but has no data" in cluster("logs", name)
    print("two data volumes lost while the third member is down: no empty cluster")


def dig(cluster, *options):
    return run("dig", "-r", "@127.0.0.1", "-p", str(cluster.dns_port), "web.service.conclave", *options)


def check_gateway(cluster, tls=None, token=""):
    """Registers an instance and finds it, under the host name that other containers use."""
    container, port = cluster.container("gateway"), cluster.gateway_port
    until(lambda: inspect(container, ".State.Health.Status") == "healthy")
    assert run("docker", "port", container).count("-> 127.0.0.1:") == 3
    options = {"tls": tls, "headers": {"Host": "gateway:8500", "X-Consul-Token": token}}
    instance = {"Name": "web", "Address": "192.0.2.1", "Port": 80}
    assert call(port, "/v1/agent/service/register", instance, method="PUT", **options)[0] == 200
    until(lambda: call(port, "/v1/catalog/services", **options) == (200, {"web": []}))
    assert call(port, "/v1/kv/config/missing", **options)[0] == 404


def wait_for_backup(cluster, tls=None):
    records = {"key": b64("__backups/"), "range_end": b64("__backups0")}
    until(lambda: ".snap" in cluster("run", "--rm", "-T", "recover", "list"))
    until(lambda: "kvs" in call(cluster.ports[NAMES[1]], "/v3/kv/range", records, tls=tls)[1])


def three_members(image):
    expected = {}
    with Compose(image) as cluster:
        begin = time.monotonic()
        cluster("up", "--detach", "--no-build")
        cluster.wait_healthy()
        print(f"three members: healthy {time.monotonic() - begin:.1f} s after `up`")
        until(lambda: inspect(cluster.container("console"), ".State.Health.Status") == "healthy")
        members = call(cluster.console_port, "/api/overview")[1]["members"]
        assert sorted(member["role"] for member in members) == ["follower", "follower", "leader"], members
        assert cluster("port", "console", "8080") == f"127.0.0.1:{cluster.console_port}"
        check_gateway(cluster)
        assert dig(cluster, "+short") == dig(cluster, "+short", "+tcp") == "192.0.2.1"
        wait_for_backup(cluster)  # which writes a key
        write(cluster, expected, "before", NAMES)
        check_keys(cluster, expected)
        kill_leader(cluster, expected)
        check_keys(cluster, expected)
        crash_process(cluster, image)
        for name in NAMES:
            move(cluster, image, name)
        down_and_up(cluster, expected)
        lost_volumes_form_no_cluster(cluster)
        first_start_in_another_order(cluster)


def credentials(cluster, user, directory):
    """Extracts a new certificate for the user and returns a TLS context with it."""
    archive = subprocess.run([*cluster.command, "run", "--rm", "-T", "setup", "credentials", user], check=True,
                             stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, env=cluster.environment, cwd=ROOT).stdout
    subprocess.run(["tar", "-x", "-C", directory], input=archive, check=True)
    tls = ssl.create_default_context(cafile=f"{directory}/ca.crt")
    tls.load_cert_chain(f"{directory}/{user}.crt", f"{directory}/{user}.key")
    return tls


def secure_up(cluster):
    cluster("up", "--detach", "--no-build")
    assert run("docker", "wait", cluster.container("enable-auth")) == "0"
    containers = [cluster.container(name) for name in (*NAMES, "console", "gateway")]
    until(lambda: all(inspect(container, ".State.Health.Status") == "healthy" for container in containers))


def secure_console(port, tls, password):
    headers = {"Origin": f"https://127.0.0.1:{port}", "Content-Type": "application/json"}
    assert call(port, "/api/overview", tls=tls)[0] == 401
    for attempt, status in (("wrong", 401), (password, 200)):
        assert call(port, "/api/login", {"user": "root", "password": attempt}, tls=tls, headers=headers)[0] == status


def secure_gateway(cluster, tls, password):
    check_gateway(cluster, tls, f"root:{password}")
    assert call(cluster.gateway_port, "/v1/health/service/web", tls=tls)[0] != 200
    assert "status: REFUSED" in dig(cluster)
    as_gateway = ["docker", "exec", "--workdir", "/etc/conclave/gateway", cluster.container("gateway"), "conclavectl",
                  "--cacert=ca.crt", "--cert=client.crt", "--key=client.key"]
    for command in ("get a", "put /services/web/x 1", "put config/x 1"):
        refusal = subprocess.run([*as_gateway, *command.split()], capture_output=True, text=True, timeout=60).stderr
        assert "permission denied" in refusal, refusal


def remove_gateway_setup(cluster, root):
    """Leaves the volumes as a release without the gateway created them."""
    for kind, field in (("user", "name"), ("role", "role")):
        assert call(cluster.ports[NAMES[0]], f"/v3/auth/{kind}/delete", {field: "Conclave gateway"}, tls=root)[0] == 200
    cluster("down")
    cluster("run", "--rm", "-T", "--entrypoint", "rm", "setup", "-r", "/etc/conclave/gateway")


def handshake(host, port, *identity):
    """Connects with a certificate and its key, if given, and returns the server's certificate."""
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    tls.check_hostname, tls.verify_mode = False, ssl.CERT_NONE
    tls.maximum_version = ssl.TLSVersion.TLSv1_2  # whose handshake reports a refused certificate
    if identity:
        tls.load_cert_chain(*identity)
    with tls.wrap_socket(socket.create_connection((host, port), timeout=60)) as connection:
        return ssl.DER_cert_to_PEM_cert(connection.getpeercert(binary_form=True))


def lasts(certificate, days):
    command = ["openssl", "x509", "-noout", "-checkend", str(days * 86400)]
    return subprocess.run(command, input=certificate, capture_output=True, text=True, check=False).returncode == 0


def as_setup(cluster, script):
    return cluster("run", "--rm", "-T", "--workdir=/etc/conclave", "--entrypoint=bash", "setup", "-ec", script)


def peer_identity(cluster, directory):
    path = f"{directory}/peer.pem"
    with open(path, "w") as file:
        print(as_setup(cluster, "cat member/peer.crt member/peer.key"), file=file)
    return path


def only_members_use_the_peer_port(cluster, directory):
    member = peer_identity(cluster, directory)
    for host in map(cluster.address, NAMES):
        assert lasts(handshake(host, 2380, member), 1)
        for identity in ((), (f"{directory}/root.crt", f"{directory}/root.key")):
            try:
                handshake(host, 2380, *identity)
            except (ssl.SSLError, ConnectionError):
                continue
            raise AssertionError(f"the peer port of {host} accepts the certificate {identity}")


def closed_until_setup(cluster, directory):
    cluster("up", "--detach", "--no-build", *NAMES)
    app = credentials(cluster, "app", directory)
    for port in cluster.ports.values():
        until(lambda port=port: call(port, "/health", tls=app)[0] == 200)
        for path in ("/v3/kv/put", "/v3/kv/range"):
            status, response = call(port, path, {"key": b64("a")}, tls=app)
            assert status == 400 and "--require-auth" in response["message"], response


def age_certificates(cluster):
    """Leaves the CAs and the servers' certificates one more day, and lets the services' client certificates expire."""
    as_setup(cluster, """
        sign() {
          openssl x509 -x509toreq -in $1.crt -key $1.key -copy_extensions copy -out /tmp/request
          openssl x509 -req -in /tmp/request -copy_extensions copy -days $2 "${@:3}" -out $1.crt
        }
        for ca in ca peer-ca; do sign private/$ca 1 -key private/$ca.key; cat private/$ca.crt >member/$ca.crt; done
        for copy in {console,gateway,backup,../conclave-prometheus}/ca.crt; do cat private/ca.crt >$copy; done
        sign member/peer 1 -CA private/peer-ca.crt -CAkey private/peer-ca.key
        for stem in {member,console,gateway}/server; do sign $stem 1 -CA private/ca.crt -CAkey private/ca.key; done
        for stem in {console,gateway,backup,../conclave-prometheus}/client; do
          sign $stem -1 -CA private/ca.crt -CAkey private/ca.key
        done""")


def certificates_are_renewed(cluster, directory, password):
    """The paused service stands for the years that pass between two of its checks."""
    root = (f"{directory}/root.crt", f"{directory}/root.key")
    earlier = ssl.create_default_context(cafile=f"{directory}/ca.crt")
    earlier.load_cert_chain(*root)
    member = peer_identity(cluster, directory)
    services = (*NAMES, "console", "gateway", "backup")
    cluster("pause", "renew")
    try:
        cluster("stop", *services)
        age_certificates(cluster)
        containers = [cluster.container(name) for name in services]
        run("docker", "start", *containers)  # Compose would run the setup job first.
        for port in cluster.ports.values():
            until(lambda port=port: call(port, "/health", tls=earlier)[0] == 200)
        until(lambda: all("certificate expired" in cluster("logs", "--tail=1", name) for name in ("gateway", "backup")))
        until(lambda: call(cluster.console_port, "/api/missing", tls=earlier)[0])
        listeners = [("127.0.0.1", port, *root) for port in (*cluster.ports.values(), cluster.console_port, cluster.gateway_port)]
        listeners += [(cluster.address(name), 2380, member) for name in NAMES]
        assert not any(lasts(handshake(*listener), 2) for listener in listeners)
        starts = [inspect(container, ".State.StartedAt") for container in containers]
    finally:
        cluster("unpause", "renew")

    until(lambda: all(lasts(handshake(*listener), 800) for listener in listeners), 180)
    as_root = {"X-Consul-Token": f"root:{password}"}
    until(lambda: call(cluster.gateway_port, "/v1/catalog/services", tls=earlier, headers=as_root) == (200, {"web": []}))
    until(lambda: "The next backup is due" in cluster("logs", "--tail=1", "backup"), 180)
    headers = {"Origin": f"https://127.0.0.1:{cluster.console_port}", "Content-Type": "application/json"}
    login = {"user": "root", "password": password}
    until(lambda: call(cluster.console_port, "/api/login", login, tls=earlier, headers=headers)[0] == 200)

    def all_files_are_renewed():
        return not as_setup(cluster, """
            for file in {member,console,gateway,backup,private,../conclave-prometheus}/*.crt; do
              [[ $file == *ca.crt ]] && days=36000 || days=800
              openssl x509 -in $file -noout -checkend $((days * 86400)) >/dev/null || echo $file
            done""")

    until(all_files_are_renewed)
    assert [inspect(container, ".State.StartedAt") for container in containers] == starts
    print("certificates and CAs renewed without a restart; the clients' copies still work")


def secure_cluster(image):
    key = {"key": b64("a")}
    with Compose(image, "docker-compose.secure.yml") as cluster, tempfile.TemporaryDirectory() as directory:
        closed_until_setup(cluster, directory)
        secure_up(cluster)
        root, app = credentials(cluster, "root", directory), credentials(cluster, "app", directory)
        no_certificate = ssl.create_default_context(cafile=f"{directory}/ca.crt")
        with open(f"{directory}/root.password") as file:
            login = {"name": "root", "password": file.read().strip()}
        assert login["password"] not in cluster("logs")

        for port in cluster.ports.values():
            assert call(port, "/v3/kv/put", key, tls=root)[0] == 200
            assert call(port, "/v3/kv/put", key, tls=app)[0] == 403
            assert call(port, "/v3/kv/put", key, tls=no_certificate)[0] == 0
            assert call(port, "/v3/kv/put", key)[0] != 200
            token = call(port, "/v3/auth/authenticate", login, tls=app)[1]["token"]
            assert call(port, "/v3/kv/range", key, tls=app, headers={"Authorization": token})[0] == 200
        members = call(port, "/v3/cluster/member/list", {}, tls=root)[1]["members"]
        assert sorted(member["peerURLs"] for member in members) == [[f"https://{name}:2380"] for name in NAMES]
        for name, keys in ((NAMES[0], ["member/peer.key", "member/server.key"]),
                           ("backup", ["backup/client.key"]),
                           ("gateway", ["gateway/client.key", "gateway/server.key"]),
                           ("console", ["console/client.key", "console/server.key"])):
            readable = run("docker", "exec", cluster.container(name), "find", "/etc/conclave", "-name", "*.key",
                           "-readable", "-printf", "%P ", check=False)
            assert sorted(readable.split()) == keys, readable
        only_members_use_the_peer_port(cluster, directory)
        secure_console(cluster.console_port, no_certificate, login["password"])
        secure_gateway(cluster, no_certificate, login["password"])
        auth_revision = call(port, "/v3/auth/status", {}, tls=root)[1]["authRevision"]
        secure_up(cluster)
        assert call(port, "/v3/auth/status", {}, tls=root)[1]["authRevision"] == auth_revision, "`up` changed the users"

        remove_gateway_setup(cluster, root)
        cluster.environment["CONCLAVE_ANONYMOUS_DNS"] = "true"
        for networks, roles in (("127.0.0.0/8", ["Conclave gateway checks"]), ("", [])):
            cluster.environment["CONCLAVE_CHECK_NETWORKS"] = networks
            secure_up(cluster)
            assert call(port, "/v3/auth/user/get", {"name": "Conclave gateway"}, tls=root)[1]["roles"][1:] == roles
        assert dig(cluster, "+short") == "192.0.2.1"
        assert call(port, "/v3/kv/range", key, tls=root)[1]["kvs"][0]["version"] == "3"
        assert call(port, "/v3/auth/authenticate", login, tls=app)[0] == 200
        assert call(port, "/v3/kv/put", key, tls=app)[0] == 403
        certificates_are_renewed(cluster, directory, login["password"])
        lost_volumes_form_no_cluster(cluster, root)
    print("secure cluster: mutual TLS and authentication after one `up`; credentials and data survive `down`")


def prepare_image(test):
    """Returns the image of --image, or builds one. Skips the test without a Docker engine."""
    if not shutil.which("docker") or subprocess.run(["docker", "info"], capture_output=True, timeout=60).returncode:
        print(f"SKIPPED: {test}: no Docker engine is available")
        raise SystemExit(77)
    parser = argparse.ArgumentParser()
    parser.add_argument("--image")
    options, sys.argv[1:] = parser.parse_known_args()
    if options.image:
        return options.image
    begin = time.monotonic()
    run("docker", "build", "--network", "host", "--tag", "conclave", ROOT, timeout=3600)
    print(f"image built in {time.monotonic() - begin:.0f} s")
    return "conclave"


def main():
    image = prepare_image("long_compose")
    size = int(run("docker", "image", "inspect", "--format", "{{.Size}}", image))
    print(f"image: {size / 1e6:.0f} MB")
    one_member_by_one_command(image)
    three_members(image)
    secure_cluster(image)


if __name__ == "__main__":
    main()
