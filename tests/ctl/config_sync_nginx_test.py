"""A real nginx whose whole configuration is a published tree, so that it cannot start before config sync has run."""
import concurrent.futures
import contextlib
import http.client
import os
import re
import shlex
import shutil
import signal
import subprocess
import threading
import unittest
from pathlib import Path

from ctl_harness import TIMEOUT, Ctl
from ports import reserve_port
from sync_harness import SyncCase

MANUAL = Path(__file__).resolve().parents[2] / "docs/use/config-sync.md"
MANUAL_COMMAND = re.search(r"--exec '(nginx.*?)'", MANUAL.read_text())[1]
RELOAD_ONLY = "nginx -t && nginx -s reload"  # from the manual of 0.2.0
MAIN_FILE = """\
pid nginx.pid;
error_log error.log;
events {}
http {
  access_log off;
  client_body_temp_path temp;
  fastcgi_temp_path temp;
  proxy_temp_path temp;
  scgi_temp_path temp;
  uwsgi_temp_path temp;
  include sites/*.conf;
}
"""


class NginxTest(SyncCase):
    def setUp(self):
        super().setUp()
        program = shutil.which("nginx", path=os.environ["PATH"] + ":/usr/sbin")
        self.assertTrue(program, "nginx is not installed (package nginx)")
        self.port = reserve_port()
        self.nginx = self.outer / "nginx"
        command = shlex.join([program, "-p", str(self.outer), "-c", str(self.dir / "nginx.conf"), "-e", "stderr"])
        self.nginx.write_text(f'#!/bin/sh\necho "$@" >> "$(dirname "$0")/runs"\nexec {command} "$@"\n')
        self.nginx.chmod(0o755)
        self.ctl = Ctl(self.members, env={"PATH": f"{self.outer}:{os.environ['PATH']}"})
        self.addCleanup(self.stop_nginx)

    def start_nginx(self):
        return subprocess.run([self.nginx], stderr=subprocess.DEVNULL, timeout=TIMEOUT, check=False).returncode == 0

    def stop_nginx(self):
        pid_file = self.outer / "nginx.pid"
        if pid_file.exists() and (pid := pid_file.read_text()):
            os.kill(int(pid), signal.SIGTERM)
            self.wait_for(lambda: not pid_file.exists(), "the exit of nginx")

    def publish_tree(self, files, *options, code):
        tree = self.outer / "source"
        for name, text in files.items():
            (tree / name).parent.mkdir(parents=True, exist_ok=True)
            (tree / name).write_text(text)
        return self.ctl.run("config", "publish", self.prefix, tree, *options, code=code)

    def release(self, directive, *options, code=0):
        site = f"server {{ listen 127.0.0.1:{self.port}; {directive}; }}\n"
        done = self.publish_tree({"nginx.conf": MAIN_FILE, "sites/a.conf": site}, *options, code=code)
        return done.stdout + done.stderr

    def get(self):
        with contextlib.closing(http.client.HTTPConnection("127.0.0.1", self.port, timeout=TIMEOUT)) as connection:
            connection.request("GET", "/")
            response = connection.getresponse()
            self.assertEqual(response.status, 200)
            return response.read().decode()

    def serves(self, text):
        self.wait_for(lambda: self.get() == text, f"nginx serves {text}")

    def reports(self, pattern):
        self.wait_for(lambda: re.search(pattern, self.ctl("config", "status", self.prefix)), pattern)

    @contextlib.contextmanager
    def continuous_requests(self):
        """Yields the set of response bodies so far. A single failed request fails the test."""
        bodies, done = set(), threading.Event()

        def request():
            while not done.wait(0.005):
                bodies.add(self.get())

        with concurrent.futures.ThreadPoolExecutor() as pool:
            client = pool.submit(request)
            try:
                yield bodies
            finally:
                done.set()
                client.result()

    def check_never_stops_serving(self, sync):
        self.serves("one")
        self.reports("1 of 1 applied")
        with self.continuous_requests() as bodies:
            self.wait_for(lambda: "one" in bodies, "the first release")
            self.assertIn("1 of 1", self.release("return 200 two", "--wait"))
            self.wait_for(lambda: "two" in bodies, "the second release")
            good = self.files()

            self.assertIn("the command exited with status", self.release("retrun 200 bad", "--wait", code=1))
            self.log_until(sync, "unknown directive")
            self.wait_for(lambda: self.files() == good, "the previous files, between two retries")

            self.wipe_cluster()
            self.reports("proxy-1.*rejected.*there are no keys")
            self.assertEqual(self.files(), good)
            self.assertIn("1 of 1", self.release("return 200 three", "--wait"))
            self.wait_for(lambda: "three" in bodies, "the first release of the new cluster")
            self.stop(sync)
            self.serves("three")
        self.assertEqual(bodies, {"one", "two", "three"})

    def test_the_manuals_command_starts_nginx(self):
        self.assertFalse(self.start_nginx())
        self.release("return 200 one")
        self.check_never_stops_serving(self.follow("--exec", MANUAL_COMMAND, "--id=proxy-1"))

    def test_a_release_waits_for_a_local_file(self):
        self.release("return 200 one")
        self.follow("--exec", MANUAL_COMMAND, "--id=proxy-1")
        self.serves("one")
        self.reports("1 of 1 applied")
        self.release(f"include {self.outer}/local.conf")  # --wait would abort it
        self.reports("proxy-1.*rejected")
        self.wait_for(lambda: self.runs().count("-t") >= 4, "two retries")
        self.assertEqual(self.runs().count("reload"), 1)
        (self.outer / "local.new").write_text("return 200 local;")
        (self.outer / "local.new").rename(self.outer / "local.conf")
        self.serves("local")

    def test_sync_starts_before_nginx(self):
        self.release("return 200 one")
        sync = self.follow("--exec", RELOAD_ONLY, "--id=proxy-1")
        self.reports("proxy-1.*rejected")
        self.assertTrue(self.start_nginx())
        self.check_never_stops_serving(sync)

    def test_nginx_runs_first_with_a_main_file_of_its_own(self):
        self.dir.mkdir()
        (self.dir / "nginx.conf").write_text(MAIN_FILE)
        self.assertTrue(self.start_nginx())
        self.publish_tree({"sites/a.conf": f"server {{ listen 127.0.0.1:{self.port}; return 200 one; }}"}, code=0)
        self.follow("--exec", RELOAD_ONLY)
        self.serves("one")


if __name__ == "__main__":
    unittest.main()
