"""The Services pages in Chromium: another framework's registry, and overrides without an instance."""
import json
import unittest

from playwright.sync_api import expect

from console_harness import PageTest, checked_page, running_browser, running_console
from ctl_harness import ClusterTest


class OtherRegistry(ClusterTest, PageTest):
    def test_tags_unreadable_records_and_drain_warnings(self):
        url = self.enterContext(running_console(self.members, "--registry-prefix=/microservices"))
        self.page = self.enterContext(checked_page(self.enterContext(running_browser()), url))
        self.ctl("put", "/services/shop/shop-1", "10.0.0.1:80")
        self.page.goto("/services")
        self.expect_text("register below /microservices/")

        for key, value in {"shop/shop-1": {"endpoints": ["grpc://10.0.0.7:9000"]}, "shop/<i>\udcff": {},
                           "shop/shop-2": {"addr": "10.0.0.8:80", "tags": ["<b>Blue"]}, "/nameless": {}}.items():
            self.ctl("put", "/microservices/" + key, json.dumps(value))
        expect(self.row("/microservices//nameless")).to_contain_text("valid service name")
        self.link("shop").click()
        expect(self.row("shop-1")).to_contain_text("10.0.0.7:9000")
        expect(self.row("/microservices/shop/<i>")).to_contain_text("UTF-8")

        self.button("Drain shop-1").click()
        self.expect_text("another program owns the record")
        expect(self.row("shop-1")).to_contain_text("draining")
        self.assertFalse(self.ctl.json("service", "show", "shop")[0]["draining"])
        self.button("Undrain shop-1").click()
        expect(self.alert("every caller")).to_have_count(0)
        self.button("Set weight of shop-1").click()
        self.field("Weight").fill("0")
        self.confirm("Set weight")
        expect(self.alert("every caller")).to_be_visible()

        self.field("Filter instances").fill("BLUE")
        expect(self.row("shop-1")).to_have_count(0)
        expect(self.row("shop-2")).to_contain_text("<b>Blue")

    def test_the_override_of_a_generated_id_is_reported_listed_and_removed(self):
        url = self.enterContext(running_console(self.members))
        self.page = self.enterContext(checked_page(self.enterContext(running_browser()), url))
        generated = "node-7-0a1b2c3d"
        self.ctl("put", f"/services/cart/{generated}", "10.0.0.1:80")
        self.page.goto("/services")
        self.link("cart").click()
        self.button(f"Set weight of {generated}").click()
        self.field("Weight").fill("5")
        self.confirm("Set weight")
        expect(self.alert("ends when the instance restarts")).to_be_visible()
        expect(self.button(f"Remove the override of cart/{generated}")).to_have_count(0)

        self.ctl("del", f"/services/cart/{generated}")
        self.expect_text("1 override without an instance")
        self.page.goto("/services")
        expect(self.row(generated)).to_contain_text('{"weight":5}')
        self.button(f"Remove the override of cart/{generated}").click()
        expect(self.row(generated)).to_have_count(0)
        self.assertEqual(self.ctl("get", "/service-overrides/cart/", "--prefix"), "")


if __name__ == "__main__":
    unittest.main()
