"""The console in Chromium, behind the manual's nginx block and in front of a cluster that loses its quorum."""
import os
import re
import shutil
import socket
import subprocess
import tempfile
import unittest
from pathlib import Path

from playwright.sync_api import expect

import accounts
from cluster import eventually
from console_harness import ConsoleTest, checked_page, running_browser
from ctl_harness import TIMEOUT
from ports import reserve_port
from server import b64

MANUAL = Path(__file__).resolve().parents[2] / "docs/use/console.md"


def setUpModule():
    ConsoleTest.browser = unittest.enterModuleContext(running_browser())


class BehindNginx(ConsoleTest):
    def start_nginx(self):
        program = shutil.which("nginx", path=f"{os.environ['PATH']}:/usr/sbin")
        self.assertTrue(program, "nginx is not installed (package nginx)")
        [block] = re.findall(r"```nginx\n(.*?)```", MANUAL.read_text(), re.DOTALL)
        self.assertIn("http://127.0.0.1:8080", block)
        folder, port = self.enterContext(tempfile.TemporaryDirectory()), reserve_port()
        subprocess.run(["openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj", "/CN=proxy", "-keyout", "key.pem",
                        "-out", "cert.pem"], cwd=folder, check=True, capture_output=True)
        # Without a master process, nginx keeps its user, root or not.
        Path(folder, "nginx.conf").write_text(f"""
            daemon off; master_process off; pid nginx.pid; events {{}}
            http {{
                access_log off;
                {"".join(f"{kind}_temp_path temp;" for kind in ("client_body", "proxy", "fastcgi", "uwsgi", "scgi"))}
                server {{
                    listen 127.0.0.1:{port} ssl; ssl_certificate cert.pem; ssl_certificate_key key.pem;
                    {block.replace("http://127.0.0.1:8080", self.url)}
                }}
            }}""")
        process = self.enterContext(subprocess.Popen([program, "-p", folder, "-c", "nginx.conf", "-e", "stderr"]))
        self.addCleanup(process.kill)

        def listens():
            with socket.socket() as probe:
                return probe.connect_ex(("127.0.0.1", port)) == 0

        eventually(listens, TIMEOUT, "nginx listens")
        return f"https://127.0.0.1:{port}"

    def test_console_works_below_a_path(self):
        member, key, value = self.members[0], b"deep//a &+\xff", b"a line\n" * 150_000  # above nginx's default limit
        self.publish("shop/", "a.txt", "text")
        member.put("/services/web/a", "10.0.0.1:80")
        accounts.enable_auth(member)
        root = self.start_nginx() + "/conclave"
        self.page = self.enterContext(checked_page(self.browser, root, ignore_https_errors=True))
        urls = []
        self.page.on("request", lambda request: urls.append(request.url))

        self.page.goto(f"{root}/keys/value?key=deep//a%20%26%2B%FF")
        self.log_in("root")
        self.button("Create").click()
        self.page.locator("[type=file]").set_input_files({"name": "a", "mimeType": "text/plain", "buffer": value})
        expect(self.field("Value")).to_contain_text("a line")
        self.button("Save").click()
        expect(self.button("Edit")).to_be_visible()
        self.assertEqual(member.read(key)["kvs"][0]["value"], b64(value))
        self.assertEqual([(cookie["path"], cookie["secure"]) for cookie in self.page.context.cookies()], [("/conclave/api", True)])

        for path, text in (("", "Health checks"), ("/services/instances?name=web", "10.0.0.1"), ("/locks/", "Locks"),
                           ("/keys?prefix=shop/", "a.txt"), ("/leases", "Leases"), ("/no/such/page", "Page not found"),
                           ("/config/history?prefix=shop/", "Author")):
            self.page.goto(root + path)
            self.expect_text(text)
            urls += self.page.locator("a").evaluate_all("links => links.map(link => link.href)")
        self.link("Values").click()
        self.replace_text("Content of a.txt", "changed")
        self.review_and_publish("Through nginx")
        expect(self.link("Release 2")).to_be_visible()
        expect(self.field("Main").locator("[aria-current]")).to_have_text("Config")
        self.screenshot("nginx")
        self.button("Log out").click()
        expect(self.button("Log in")).to_be_visible()
        self.assertEqual(self.page.context.cookies(), [])
        self.assertEqual([url for url in urls if not url.startswith(root)], [])


class QuorumLoss(ConsoleTest):
    size = 3

    def test_users_and_visitors_see_the_members_that_are_down(self):
        survivor, crashed, stalled = self.members
        survivor.put("app/key", "1")
        accounts.add_user(survivor, "app", read=accounts.prefix("app/"))
        accounts.enable_auth(survivor)
        user = self.page
        waiting, late = (self.enterContext(checked_page(self.browser, self.url)) for _ in range(2))
        waiting.goto("/")
        expect(waiting.get_by_role("button", name="Log in")).to_be_visible()
        user.goto("/keys?prefix=app/")
        with user.expect_response("**/api/overview"):
            self.log_in("app")
        expect(self.link("key")).to_be_visible()

        crashed.kill()
        stalled.pause()
        late.goto("/config")
        for name, page in (("login", waiting), ("visitor", late), ("user", user)):
            self.page = page
            expect(self.alert("The cluster has no quorum")).to_be_visible()
            expect(page.get_by_text("Down or unreachable").locator(".tag")).to_have_text([crashed.name, stalled.name])
            self.screenshot(f"outage-{name}")
        user.get_by_role("link", name="Overview").click()
        expect(self.row("unreachable")).to_contain_text([crashed.name, stalled.name])
        self.screenshot("outage-overview")

        stalled.resume()
        expect(self.field("Outage")).to_have_count(0)
        expect(late.get_by_role("button", name="Log in")).to_be_visible()


if __name__ == "__main__":
    unittest.main()
