"""Starts the real server for a test: reserved ports, a temporary folder, requests over the JSON gateway."""
import base64, contextlib, http.client, json, os, re, shutil, signal, subprocess, tempfile, time

from ports import reserve_port


def b64(text):
    return base64.b64encode(text if isinstance(text, bytes) else text.encode()).decode()


def unb64(text):
    return base64.b64decode(text).decode()


def suspend(process):
    """Sends SIGSTOP and waits for its effect: threads keep running until one of them has taken the signal."""
    process.send_signal(signal.SIGSTOP)
    if process.poll() is None:
        os.waitid(os.P_PID, process.pid, os.WSTOPPED | os.WEXITED | os.WNOWAIT)


class Server:
    """One member. `flags` are added to the command line."""

    def __init__(self, program, flags=(), folder=None):
        self.program, self.flags, self.environment = program, list(flags), {}
        self.folder = folder or tempfile.mkdtemp(prefix="conclave-test-")
        self.owns_folder = folder is None
        self.port, self.peer_port, self.process = reserve_port(), reserve_port(), None
        self.log_path = os.path.join(self.folder, "server.log")
        self.scheme, self.tls, self.headers = "http", None, {}

    def use_tls(self, authority):
        """Requires mutual TLS on the client and peer ports. Call it before the first start."""
        self.scheme, self.tls = "https", authority.context(authority.anonymous)
        self.flags += authority.server_flags()

    def __enter__(self):
        self.start()
        self.await_bootstrap()
        return self

    def __exit__(self, *_):
        self.kill()
        if self.owns_folder:
            shutil.rmtree(self.folder, ignore_errors=True)

    def command(self):
        client, peer = f"{self.scheme}://127.0.0.1:{self.port}", f"{self.scheme}://127.0.0.1:{self.peer_port}"
        return [self.program, "--name", "m0", "--data-dir", os.path.join(self.folder, "data"),
                "--listen-client-urls", client, "--advertise-client-urls", client, "--listen-peer-urls", peer,
                "--initial-advertise-peer-urls", peer, "--initial-cluster", f"m0={peer}", *self.flags]

    def start(self, wait=True):
        with open(self.log_path, "ab") as log:
            self.process = subprocess.Popen(self.command(), stdout=log, stderr=log, start_new_session=True,
                                            env={**os.environ, **self.environment})
        if wait:
            self.wait_ready()

    def restore(self, backup, *flags):
        """Replaces the data with that of a backup file, and starts again."""
        self.kill()
        shutil.rmtree(os.path.join(self.folder, "data"))
        program, *server_flags = self.command()
        subprocess.run([program, "snapshot", "restore", backup, *server_flags, *flags], capture_output=True, timeout=60, check=True)
        self.start()

    def wait_ready(self, seconds=30):
        end = time.monotonic() + seconds
        while time.monotonic() < end:
            if self.process.poll() is not None:
                raise AssertionError(f"server exited with {self.process.returncode}:\n{self.log()[-2000:]}")
            try:
                status, _ = self.post("/v3/kv/range", {"key": b64("ready")}, timeout=1)
                if status == 200 or status in (400, 401) and self.is_healthy():  # refused if authentication is enabled
                    return
            except (OSError, ValueError, http.client.HTTPException):
                pass
            time.sleep(0.005)
        raise AssertionError(f"server not ready in {seconds} s:\n{self.log()[-2000:]}")

    def await_bootstrap(self):
        """After a slow start, a new cluster serves reads before it has enabled exactly-once writes."""
        if "before the member is ready" in self.log():
            self.await_log("ready to serve client requests")

    def is_healthy(self):
        return self.get("/health")[0] == 200

    def kill(self, sig=signal.SIGKILL):
        """Sends the signal, waits for the end, gives the exit code."""
        if self.process and self.process.poll() is None:
            self.process.send_signal(sig)
            self.process.wait()
        return self.process.returncode if self.process else None

    def fate(self):
        """For messages of failed assertions: what became of it, if it is gone."""
        code = self.process.poll()
        return "" if code is None else f"; the server ended with {code}:\n{self.log()[-2000:]}"

    def log(self):
        with open(self.log_path, errors="replace") as f:
            return f.read()

    def await_log(self, pattern, since=0):
        """Waits until the log matches after its first `since` characters. A line can lag behind the event it reports."""
        end = time.monotonic() + 30
        while not re.search(pattern, self.log()[since:]):
            assert time.monotonic() < end, f"not logged within 30 s: {pattern}\n{self.log()[since:][-2000:]}"
            time.sleep(0.01)

    def connect(self, timeout=5):
        if self.tls:
            return http.client.HTTPSConnection("127.0.0.1", self.port, timeout=timeout, context=self.tls)
        return http.client.HTTPConnection("127.0.0.1", self.port, timeout=timeout)

    def get(self, path, timeout=5):
        """Returns the status and the text of the response."""
        with contextlib.closing(self.connect(timeout)) as connection:
            connection.request("GET", path)
            response = connection.getresponse()
            return response.status, response.read().decode()

    def post(self, path, body, timeout=5, connection=None):
        own = connection is None
        connection = connection or self.connect(timeout)
        try:
            connection.request("POST", path, json.dumps(body), {"Content-Type": "application/json", **self.headers})
            response = connection.getresponse()
            return response.status, json.loads(response.read() or b"{}")
        finally:
            if own:
                connection.close()
