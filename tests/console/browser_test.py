"""The console in Chromium, against real members. All tests share one browser."""
import contextlib
import functools
import http.server
import signal
import tempfile
import threading
import unittest
from pathlib import Path

from playwright.sync_api import expect

import accounts
from cluster import eventually
from console_harness import ConsoleTest, running_browser, running_console
from ctl_harness import TIMEOUT, read_until
from server import b64

MARKUP = "<img src=x onerror=alert(1)><b>bold"


def setUpModule():
    ConsoleTest.browser = unittest.enterModuleContext(running_browser())


class ThreeMembers(ConsoleTest):
    size = 3

    def test_overview_shows_members_and_charts(self):
        self.page.goto("/")
        for member in self.members:
            expect(self.row(f"127.0.0.1:{member.port}")).to_contain_text(member.name)
        expect(self.row("leader")).to_have_count(1)
        expect(self.row("follower")).to_have_count(2)
        expect(self.page.get_by_role("img", name="Request rate over time")).to_be_visible()
        clients = self.page.get_by_role("table", name="Heaviest clients")
        expect(clients.get_by_role("row").filter(has_text="127.0.0.1")).to_contain_text("m0, m1, m2")

    def test_instances_are_steered_and_a_killed_one_disappears(self):
        self.register("orders", "orders-1", "--ttl", 60, "--zone", "eu-1")
        doomed = self.register("orders", "orders-2", "--ttl", 5)
        self.page.goto("/services")
        self.link("orders").click()
        expect(self.row("orders-1")).to_contain_text("eu-1")
        expect(self.row("orders-2")).to_contain_text("passing")
        self.page.evaluate("window.notReloaded = true")
        doomed.kill()

        self.button("Drain orders-1").click()
        expect(self.row("orders-1")).to_contain_text("draining")
        self.button("Undrain orders-1").click()
        expect(self.row("orders-1")).not_to_contain_text("draining")
        self.button("Set weight of orders-1").click()
        self.field("Weight").fill("4321")
        self.confirm("Set weight")
        expect(self.row("orders-1")).to_contain_text("4321")
        self.assertIn("4321", self.ctl("service", "show", "orders"))

        expect(self.row("orders-2")).to_have_count(0)
        expect(self.row("orders-1")).to_be_visible()
        self.assertTrue(self.page.evaluate("window.notReloaded"))

    def test_config_is_edited_published_adopted_and_rolled_back(self):
        prefix, editor = "/config/shop/", "Content of app.json"
        first, second, third = (f'{{\n  "name": "shop",\n  "workers": {count}\n}}\n' for count in (1, 2, 3))
        folder = Path(self.enterContext(tempfile.TemporaryDirectory()))

        def expect_files(**wanted):
            eventually(lambda: {name: (folder / name / "app.json").read_text() for name in wanted} == wanted,
                       TIMEOUT, f"the files {wanted}")

        self.page.goto("/config")
        self.field("Config prefix").fill(prefix)
        self.button("Open or create").click()
        self.button("Add value").click()
        self.field("Name").fill("app.json")
        self.confirm("Add")
        self.replace_text(editor, first)
        self.review_and_publish("first")
        for name in ("east", "west"):
            self.ctl.start(self, "config", "sync", prefix, folder / name, "--id", name, "--label", f"zone={name}")
        live = self.page.get_by_role("region", name="Live release")
        expect(live).to_contain_text("2 of 2 instances")

        self.replace_text(editor, second.replace(": 2", ": two"))
        expect(self.field("Problems")).to_contain_text("app.json, line 3")
        expect(self.page.locator(".cm-lintRange-error").first).to_contain_text("workers")
        self.button("Review and publish").click()
        expect(self.dialog).to_contain_text("line 3")
        expect(self.button("Publish")).to_be_disabled()
        self.confirm("Cancel")

        self.replace_text(editor, second)
        self.button("Review and publish").click()
        expect(self.dialog.locator(".diff-line.removed")).to_contain_text(['"workers": 1'])
        expect(self.dialog.locator(".diff-line.added")).to_contain_text(['"workers": 2'])
        self.field("Message").fill("second")
        self.confirm("Publish")
        expect_files(east=second, west=second)

        canary = self.page.get_by_role("region", name="Canary")
        for number, decision in ((3, "Abort"), (4, "Promote")):
            self.link("Values").click()
            self.replace_text(editor, third)
            self.button("Review and publish").click()
            self.field("Message").fill("third")
            self.page.get_by_role("checkbox", name="canary").check()
            self.field("Labels").fill("zone=east")
            self.confirm("Start canary")
            self.link("Instances").click()
            expect(canary).to_contain_text("1 of 1 instance")
            expect(self.row("east").get_by_role("link")).to_have_text([f"Release {number}"] * 2)
            expect(self.row("west").get_by_role("link")).to_have_text(["Release 2"] * 2)
            expect(live).to_contain_text("1 of 1 instance")
            expect_files(east=third, west=second)
            self.button(decision).click()
            self.confirm(decision)
            expect(canary).to_have_count(0)
        expect_files(east=third, west=third)

        self.link("History").click()
        expect(self.row("Release 3")).to_contain_text("aborted")
        self.link("Release 1").click()
        self.button("Roll back to this release").click()
        expect(self.dialog.locator(".diff-line.removed")).to_contain_text(['"workers": 3'])
        expect(self.dialog.locator(".diff-line.added")).to_contain_text(['"workers": 1'])
        self.confirm("Roll back")
        expect(self.row("Release 5")).to_contain_text("Restores release 1")
        expect_files(east=first, west=first)

        self.page.goto(f"/keys/value?key={prefix}app.json")
        self.expect_text("This key is part of a config release")
        self.link(prefix).click()
        expect(live).to_contain_text("Release 5")

    def test_lock_changes_hands_and_is_released_by_force(self):
        self.page.goto("/locks")
        contenders = []
        for state in ("holder", "waiter 1", "waiter 2"):
            contenders.append(self.ctl.start(self, "lock", "locks/billing", "--ttl", 60))
            expect(self.row(state)).to_contain_text(f"PID {contenders[-1].pid}")
        first, second, third = contenders
        expect(self.button("Force release of locks/billing")).to_be_in_viewport(ratio=1)

        # A confirmation acts on the holder that it names, even after the lock has changed hands behind it.
        self.button("Force release of locks/billing").click()
        first.send_signal(signal.SIGINT)
        expect(self.page.locator("tr", has_text="holder")).to_contain_text(f"PID {second.pid}")
        expect(self.dialog).to_contain_text(f"PID {first.pid}")
        self.button("Force release").click()
        expect(self.alert("Conflict")).to_be_visible()
        self.confirm("Cancel")
        expect(self.row("holder")).to_contain_text(f"PID {second.pid}")

        self.button("Force release of locks/billing").click()
        self.confirm("Force release")
        expect(self.row("holder")).to_contain_text(f"PID {third.pid}")
        self.assertEqual(second.wait(TIMEOUT), 122)
        read_until(third.stdout.fileno(), b"locks/billing/")


class OneMember(ConsoleTest):
    def test_many_locks_are_shown_in_steps(self):
        lease = self.ctl("lease", "grant", 600).split()[1]
        self.addCleanup(self.ctl, "lease", "revoke", lease)
        for number in range(21):
            key = b64(f"many/{number}/{int(lease, 16):x}")
            self.members[0].post("/v3/kv/put", {"key": key, "lease": int(lease, 16)}, timeout=TIMEOUT)
        self.page.goto("/locks?prefix=many/")
        expect(self.row("holder")).to_have_count(20)
        self.button("Show more of 21 locks").click()
        expect(self.row("holder")).to_have_count(21)

    def test_config_conflict_keeps_the_draft_with_its_line_endings_and_bom(self):
        prefix, editor = "/config/conflict/", "Content of app.env"
        self.publish(prefix, "app.env", "\ufeffA=1\r\n")
        self.page.goto(f"/config/values?prefix={prefix}")
        self.append_lines(editor, "B=2")
        self.ctl("put", prefix + "a.txt", "written directly")
        expect(self.alert("drifted from release 1")).to_be_visible()
        expect(self.alert("changed while you were editing")).to_be_visible()
        expect(self.button("Review and publish")).to_be_disabled()
        expect(self.field(editor)).to_be_focused()

        self.page.get_by_role("link", name="Keys", exact=True).click()
        self.page.get_by_role("navigation", name="Unsaved changes").get_by_role("link").click()
        self.button("Keep my edits").click()
        self.review_and_publish("merged")
        self.assertEqual(self.value(prefix + "app.env"), "\ufeffA=1\r\nB=2\r\n")
        self.assertEqual(self.value(prefix + "a.txt"), "written directly")

    def test_unreadable_release_records_are_reported(self):
        self.ctl("put", "/config-releases/v1//config/damaged/#state", "not a record")
        self.page.goto("/config")
        expect(self.row("/config/damaged/")).to_contain_text("unreadable")
        self.link("/config/damaged/").click()
        expect(self.alert("The request failed")).to_be_visible()
        self.expect_text("the state record is not")

    def test_key_conflict_keeps_the_text_and_shows_the_change(self):
        self.ctl("put", "conflict", "mixed\r\nendings\n")
        self.page.goto("/keys/value?key=conflict")
        self.button("Edit").click()
        self.append_lines("Value", "mine")

        # The other write comes between the last poll and the save, so the cluster has to detect it.
        def write_first(route):
            self.ctl("put", "conflict", "theirs")
            route.continue_()

        self.page.route("**/api/key/put", write_first, times=1)
        self.button("Save").click()
        expect(self.alert("changed while you were editing")).to_be_visible()
        expect(self.page.locator(".diff-line.added")).to_contain_text(["theirs"])
        self.assertEqual(self.value("conflict"), "theirs")

        with self.page.expect_event("dialog") as leaving:
            self.page.once("dialog", lambda dialog: dialog.dismiss())
            self.page.evaluate("location.reload()")
        self.assertEqual(leaving.value.type, "beforeunload")

        self.button("Keep my edits").click()
        self.button("Mine").click()
        self.confirm("Merge")
        self.button("Save").click()
        expect(self.button("Edit")).to_be_visible()
        self.assertEqual(self.value("conflict"), "mixed\r\nendings\nmine\n")
        self.link("History").click()
        expect(self.field("Stored value")).to_contain_text(["mine", "theirs", "endings"])

    def test_binary_keys_paging_json_and_leases(self):
        member = self.members[0]
        puts = [{"request_put": {"key": b64(f"paged/{number:03}"), "value": b64('{"id":9007199254740993}')}}
                for number in range(101)]
        accounts.call(member, "kv/txn", success=puts)
        lease = accounts.call(member, "lease/grant", TTL=600)["ID"]
        member.put(b"paged/\xff &#+%41", b"\x00\xfe", lease=lease)

        self.page.goto("/keys")
        self.link("paged/").click()
        self.link("Next").click()
        self.link("100").click()
        expect(self.field("Stored value")).to_contain_text('"id": 9007199254740993')
        self.page.go_back()
        self.link(r"\xff &#+%41").click()
        expect(self.field("Stored value")).to_contain_text("00 fe")
        self.button("Edit").click()
        self.replace_text("Value", "00 ff 10")
        self.button("Save").click()
        expect(self.field("Stored value")).to_contain_text("00 ff 10")
        self.assertEqual(member.read(b"paged/\xff &#+%41")["kvs"][0]["value"], b64(b"\x00\xff\x10"))

        self.page.get_by_role("link", name=f"{int(lease):x}").click()
        self.button("Revoke").click()
        self.confirm("Revoke")
        self.assertNotIn("kvs", member.read(b"paged/\xff &#+%41"))

    def test_usage_is_scanned_on_request(self):
        for _ in range(3):
            self.ctl("put", f"usage/{MARKUP}/state", "v" * 2000)
        scans = []
        self.page.on("request", lambda request: request.url.endswith("/api/usage") and scans.append(request))
        self.page.goto("/usage")
        self.expect_text("Start a scan")
        self.button("Scan").click()
        self.button("Scan usage/").click()
        expect(self.row(f"usage/{MARKUP}/").get_by_role("cell")).to_have_text(
            [f"usage/{MARKUP}/", "1", "2 KiB", "2", "4 KiB", "Scan"])
        self.screenshot("usage")
        self.field("Key prefix").fill("usage/")
        self.button("2").click()
        self.button("Scan").click()
        expect(self.row(f"usage/{MARKUP}/state")).to_be_visible()
        self.assertEqual(len(scans), 3)

    def test_markup_stays_text(self):
        self.ctl("put", f"markup/{MARKUP}\u202e\n", MARKUP)
        self.register("markup", "one", "--ttl", 60, "--meta", f"note={MARKUP}")
        self.ctl("config", "publish", "/config/markup/", "--set", f"page={MARKUP}", "-m", MARKUP)
        self.ctl.start(self, "elect", "elections/markup", MARKUP, "--ttl", 60)

        def expect_only_text(locator):
            expect(locator).to_contain_text(MARKUP)
            expect(self.page.locator("main img[src=x], main b")).to_have_count(0)

        policy = self.page.goto("/keys?prefix=markup/").headers["content-security-policy"]
        self.assertIn("require-trusted-types-for 'script'", policy)
        expect_only_text(self.page.get_by_role("table"))
        self.link(MARKUP + r"\u{202e}\n").click()
        expect_only_text(self.field("Stored value"))
        for path, selector in (("/services/instances?name=markup", "table"), ("/locks", ".lock"),
                               ("/config/release?prefix=/config/markup/&number=1", ".diff")):
            self.page.goto(path)
            expect_only_text(self.page.locator(selector))
        expect_only_text(self.page.get_by_role("region", name="Live release"))

    def test_page_of_another_origin_cannot_write(self):
        folder = self.enterContext(tempfile.TemporaryDirectory())
        Path(folder, "index.html").write_text("<!doctype html><title>Another site</title>")
        handler = functools.partial(http.server.SimpleHTTPRequestHandler, directory=folder)
        site = self.enterContext(http.server.ThreadingHTTPServer(("127.0.0.1", 0), handler))
        threading.Thread(target=site.serve_forever).start()
        self.addCleanup(site.shutdown)

        target = f"{self.url}/api/key/put"
        send = """([url, mode, body]) => fetch(url, {method: "POST", mode, credentials: "include",
                      headers: {"Content-Type": "application/json"}, body: JSON.stringify(body)})
                    .then(response => response.status, () => "blocked")"""
        body = {"key": "foreign", "value": b64("written"), "mod_revision": 0}
        with contextlib.closing(self.page.context.new_page()) as foreign:
            foreign.goto(f"http://127.0.0.1:{site.server_port}/")
            self.assertEqual(foreign.evaluate(send, [target, "cors", body]), "blocked")
            foreign.evaluate(send, [target, "no-cors", body])  # needs no preflight, so it reaches the console
        self.assertEqual(self.value("foreign"), "")

        self.page.goto("/keys")
        self.assertEqual(self.page.evaluate(send, [target, "cors", body]), 200)
        self.assertEqual(self.value("foreign"), "written")

    def test_key_is_created_and_deleted_by_keyboard(self):
        keyboard = self.page.keyboard

        def activate(target):
            expect(target).to_be_enabled()
            for _ in range(40):
                if target.evaluate("element => element === document.activeElement"):
                    break
                keyboard.press("Tab")
            expect(target).to_be_focused()
            expect(target).to_have_css("outline-style", "solid")
            keyboard.press("Enter")

        self.page.goto("/leases")
        activate(self.page.get_by_role("link", name="Keys", exact=True))
        expect(self.page.get_by_role("main")).to_be_focused()
        activate(self.button("Create key"))
        expect(self.field("Key")).to_be_focused()
        keyboard.press("Escape")
        expect(self.button("Create key")).to_be_focused()
        keyboard.press("Enter")
        expect(self.field("Key")).to_be_focused()
        keyboard.type("typed\n")
        expect(self.field("Value")).to_be_focused()
        keyboard.type("hello")
        activate(self.button("Save"))
        expect(self.field("Stored value")).to_have_text("hello")
        self.assertEqual(self.value("typed"), "hello")
        activate(self.button("Delete"))
        activate(self.dialog.get_by_role("button", name="Delete"))
        self.expect_text("This key does not exist")

    @contextlib.contextmanager
    def late_close_events(self):
        """A busy browser handles further input before it delivers the `close` event of a dialog."""
        deliver = self.page.evaluate_handle("""() => {
            const dialogs = [];
            const hold = event => { event.stopPropagation(); dialogs.push(event.target); };
            addEventListener("close", hold, true);
            return () => {
                removeEventListener("close", hold, true);
                for (const dialog of dialogs) dialog.dispatchEvent(new Event("close"));
            };
        }""")
        yield
        deliver.evaluate("deliver => deliver()")

    def test_dialog_reopens_immediately_after_escape(self):
        self.page.goto("/keys")
        self.button("Create key").click()
        with self.late_close_events():
            self.field("Key").press("Escape")
            expect(self.button("Create key")).to_be_focused()
            self.page.keyboard.press("Enter")
        expect(self.field("Key")).to_be_focused()

    def test_escape_does_not_hide_the_outcome_of_a_request(self):
        self.ctl("put", "escaped", "old")
        self.page.goto("/keys/value?key=escaped")
        self.button("Delete").click()
        self.ctl("put", "escaped", "new")

        def escape_first(route):
            for _ in range(2):  # A page can refuse only the first Escape.
                self.page.keyboard.press("Escape")
            route.continue_()

        self.page.route("**/api/key/delete", escape_first, times=1)
        with self.late_close_events():
            self.dialog.get_by_role("button", name="Delete").click()
            expect(self.page.locator("dialog [role=alert]")).to_be_attached()
        expect(self.alert("Conflict")).to_be_visible()
        self.page.keyboard.press("Escape")
        expect(self.page.locator("dialog")).to_have_count(0)

    def test_focus_moves_to_a_new_page_before_further_input(self):
        self.page.goto("/leases")
        focused = self.page.get_by_role("link", name="Keys", exact=True).evaluate("""link => new Promise(resolve => {
            new MutationObserver(() => resolve(document.activeElement.localName)).observe(link, {attributes: true});
            link.focus();
            link.click();
        })""")
        self.assertEqual(focused, "main")

    def expect_buttons(self, *names):
        for name in names:
            expect(self.button(name)).to_be_visible()
        expect(self.page.get_by_role("main").get_by_role("button")).to_have_count(len(names))

    def test_read_only_console_offers_no_writes(self):
        self.publish("/config/fixed/", "a.txt", "fixed")
        url = self.enterContext(running_console(self.members, "--read-only"))
        self.page.goto(f"{url}/config/values?prefix=/config/fixed/")
        expect(self.field("Content of a.txt")).to_have_attribute("aria-readonly", "true")
        self.expect_buttons("Download a.txt", "Search")
        self.link("Schema").click()
        self.expect_text("has no schema")
        self.expect_buttons()
        self.page.goto(f"{url}/keys/value?key=/config/fixed/a.txt")
        self.expect_buttons("Text", "Hex", "Download /config/fixed/a.txt", "Search")


class Outage(ConsoleTest):
    def test_data_is_marked_stale_until_the_cluster_returns(self):
        self.ctl("put", "survivor", "1")
        self.page.goto("/keys")
        expect(self.link("survivor")).to_be_visible()
        self.members[0].kill()
        expect(self.alert("This data is stale")).to_be_visible()
        self.expect_text("Last updated")
        expect(self.link("survivor")).to_be_visible()
        self.cluster.start()
        self.ctl("put", "newcomer", "2")
        expect(self.link("newcomer")).to_be_visible()
        expect(self.alert("This data is stale")).to_have_count(0)


class Authentication(ConsoleTest):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        member = cls.members[0]
        member.put("team/note", "ours")
        member.put("secret/note", "classified")
        accounts.add_user(member, "reader", read=accounts.prefix("team/"))
        accounts.add_user(member, "writer", readwrite=accounts.prefix("team/"))
        accounts.enable_auth(member)

    def test_user_acts_with_own_permissions_only(self):
        self.page.goto("/keys/value?key=secret/note")
        self.log_in("reader", "wrong")
        expect(self.alert("Login failed")).to_be_visible()
        self.log_in("reader")
        expect(self.alert("Permission denied")).to_be_visible()
        expect(self.page.get_by_text("classified")).to_have_count(0)

        self.link("Keys").click()
        self.expect_text("To browse a prefix that you may read")
        self.field("Key prefix").fill("team/")
        self.button("Browse").click()
        self.link("note").click()
        self.button("Delete").click()
        self.dialog.get_by_role("button", name="Delete").click()
        expect(self.alert("Permission denied")).to_be_visible()
        self.confirm("Cancel")
        expect(self.field("Stored value")).to_have_text("ours")

        accounts.call(self.members[0], "auth/user/revoke", name="reader", role="reader")
        expect(self.field("Stored value")).to_have_count(0)
        expect(self.alert("Permission denied")).to_be_visible()
        self.button("Log out").click()
        expect(self.button("Log in")).to_be_visible()

    def test_draft_survives_a_new_login(self):
        self.page.goto("/keys/value?key=team/draft")
        self.log_in("writer")
        self.button("Create").click()
        self.replace_text("Value", "unsaved")
        self.page.context.clear_cookies()
        self.log_in("writer")
        self.button("Save").click()
        expect(self.field("Stored value")).to_have_text("unsaved")


if __name__ == "__main__":
    unittest.main()
