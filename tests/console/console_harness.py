"""Runs `conclavectl console` and opens it in headless Chromium. Needs tests/cluster and tests/ctl on PYTHONPATH."""
import contextlib
import os
import re
import shutil
import subprocess
import unittest
from collections.abc import Iterable, Iterator

from playwright.sync_api import (  # type: ignore[import-not-found]
    Browser,
    ConsoleMessage,
    Locator,
    Page,
    expect,
    sync_playwright,
)

import accounts
from cluster import Cluster
from ctl_harness import SERVER, TIMEOUT, Ctl, read_until
from server import Server

CHROMIUM_FLAGS = ["--disable-gpu", "--disable-quic", "--no-first-run", "--disable-background-networking",
                  "--disable-component-update", "--disable-sync"]


@contextlib.contextmanager
def running_console(members: Iterable[Server], *flags: str) -> Iterator[str]:
    """Yields the console's URL, without a final slash."""
    ctl = Ctl()
    endpoints = ",".join(f"{member.scheme}://127.0.0.1:{member.port}" for member in members)
    command = [*ctl.command, "--endpoints", endpoints, "console", "--listen", "127.0.0.1:0", *flags]
    with subprocess.Popen(command, stdout=subprocess.PIPE, env=ctl.env) as process:
        try:
            assert process.stdout
            output = read_until(process.stdout.fileno(), b"\n").decode()
            found = re.search(r"http://127\.0\.0\.1:\d+", output)
            assert found, f"no URL in {output!r}"
            yield found.group()
        finally:
            process.kill()


@contextlib.contextmanager
def running_browser() -> Iterator[Browser]:
    program = shutil.which("chromium")
    assert program, "chromium is not installed (package chromium)"
    expect.set_options(timeout=TIMEOUT * 1000)
    with sync_playwright() as playwright:
        browser = playwright.chromium.launch(executable_path=program, args=CHROMIUM_FLAGS)
        with contextlib.closing(browser):
            yield browser


@contextlib.contextmanager
def checked_page(browser: Browser, url: str, **options: object) -> Iterator[Page]:
    """Yields a page with its own cookies. Fails at the end after a script error or a CSP violation."""
    errors: list[str] = []

    def record(message: ConsoleMessage) -> None:
        # Chromium also logs every response with an error status, which the pages handle.
        if message.type == "error" and not message.text.startswith("Failed to load resource"):
            errors.append(message.text)

    context = browser.new_context(base_url=url, locale="en-US", viewport={"width": 1280, "height": 800}, **options)
    with contextlib.closing(context):
        context.set_default_timeout(TIMEOUT * 1000)
        context.add_init_script("addEventListener('securitypolicyviolation', "
                                "event => console.error('CSP violation: ' + event.violatedDirective))")
        page = context.new_page()
        page.on("console", record)
        page.on("pageerror", lambda error: errors.append(str(error)))
        yield page
    assert not errors, f"errors in the page: {errors}"


class PageTest(unittest.TestCase):
    """Finds elements as a user does, by their role and name."""

    page: Page

    def button(self, name: str) -> Locator:
        return self.page.get_by_role("button", name=name, exact=True)

    def link(self, name: str) -> Locator:
        return self.page.get_by_role("main").get_by_role("link", name=name, exact=True)

    def field(self, label: str) -> Locator:
        return self.page.get_by_label(label, exact=True)

    def row(self, text: str) -> Locator:
        return self.page.get_by_role("row").filter(has_text=text)

    def alert(self, text: str) -> Locator:
        return self.page.get_by_role("alert").filter(has_text=text)

    @property
    def dialog(self) -> Locator:
        return self.page.get_by_role("dialog")

    def confirm(self, name: str) -> None:
        self.dialog.get_by_role("button", name=name, exact=True).click()
        expect(self.dialog).to_have_count(0)

    def expect_text(self, text: str) -> None:
        expect(self.page.get_by_role("main")).to_contain_text(text)

    def replace_text(self, label: str, text: str) -> None:
        """Replaces the content of an editor."""
        self.field(label).press("Control+a")
        self.page.keyboard.insert_text(text)

    def append_lines(self, label: str, *lines: str) -> None:
        self.field(label).press("Control+End")
        for line in lines:
            self.page.keyboard.insert_text(line)
            self.page.keyboard.press("Enter")


class ConsoleTest(PageTest):
    """The tests of a class share a cluster and a console. The module sets `browser`."""

    size = 1
    browser: Browser
    cluster: Cluster
    members: list[Server]
    ctl: Ctl
    url: str

    @classmethod
    def setUpClass(cls) -> None:
        cls.cluster = cls.enterClassContext(Cluster(SERVER, cls.size, flags=accounts.FAST_HASHES))
        cls.members = list(cls.cluster)
        cls.ctl = Ctl(cls.members)
        cls.url = cls.enterClassContext(running_console(cls.members))

    def setUp(self) -> None:
        self.page = self.enterContext(checked_page(self.browser, self.url))

    def value(self, key: str) -> str:
        return self.ctl("get", key, "--print-value-only").removesuffix("\n")

    def register(self, service: str, instance: str, *options: object) -> subprocess.Popen[bytes]:
        return self.ctl.start(self, "service", "register", service, "10.0.0.7:80", "--id", instance, *options)

    def publish(self, prefix: str, name: str, text: str) -> None:
        self.ctl("config", "publish", prefix, "--set", f"{name}={text}", "-m", "from the command line")

    def review_and_publish(self, message: str) -> None:
        self.button("Review and publish").click()
        self.field("Message").fill(message)
        self.confirm("Publish")

    def log_in(self, user: str, password: str | None = None) -> None:
        self.field("User").fill(user)
        self.field("Password").fill(password or accounts.password(user))
        self.button("Log in").click()

    def screenshot(self, name: str) -> None:
        """Saves the page for a visual review, if TEST_SCREENSHOTS names a directory."""
        if directory := os.environ.get("TEST_SCREENSHOTS"):
            self.page.screenshot(path=f"{directory}/{name}.png", caret="initial")
