#include "probe/target.h"

#include <gtest/gtest.h>

namespace probe {
namespace {

constexpr std::chrono::seconds kSecond{1};

TEST(Target, HasTheHostOfItsUrl) {
  for (const char* url : {"HTTP://web", "https://other:x@web/a?b", "tcp://web:80", "grpcs://web:443/a.B"})
    EXPECT_EQ(validate({url, kSecond}).value_or(""), "web") << url;
  EXPECT_EQ(validate({"grpc://[::1]:1", kSecond}).value_or(""), "::1");
}

TEST(Target, RedirectsOnlyToNamesOfTheInstance) {
  const auto next = [](const std::string& location) {
    const Target target{"http://localhost:81/a/b?c", kSecond, "GET", {{"host", {"shop:80"}}}, "shop.tls"};
    return redirect(target, location, "web.test", {"127.0.0.2", "::1"}).value_or(Target{}).url;
  };
  EXPECT_EQ(next("c d/"), "http://localhost:81/a/c%20d/");
  EXPECT_EQ(next("http://SHOP/d"), "http://localhost:81/d");
  for (const char* own :
       {"https://WEB.test:8443/", "http://127.0.0.2/", "http://[::1]:82/", "https://shop/", "https://shop.tls/"})
    EXPECT_EQ(next(own), own);
  for (const char* other : {"http://127.0.0.3/", "//other.test/", "http://web.test@other.test/", "ftp://web.test/",
                            "file:///a", "tcp://web.test:80", "http://"})
    EXPECT_EQ(next(other), "") << other;
  EXPECT_EQ(next("/" + std::string(9000, 'a')), "");
}

TEST(Target, ComparesPathsAndVirtualHosts) {
  EXPECT_EQ(requests_differ({"http://127.0.0.2/a"}, {"https://web.test/a?b"}), false);
  EXPECT_EQ(requests_differ({"http://127.0.0.2/a"}, {"http://127.0.0.2/b"}), true);
  EXPECT_EQ(requests_differ({"http://shop.test/a"}, {"http://web.test/a"}), true);
  EXPECT_EQ(requests_differ({"http://127.0.0.2/a"}, {"http://127.0.0.2/a", kSecond, "GET", {{"Host", {"shop"}}}}),
            true);
  EXPECT_EQ(requests_differ({"http://127.0.0.2/a"}, {"tcp://127.0.0.2:80"}), std::nullopt);
}

TEST(Target, RefusesMalformedAndOversizedFields) {
  for (const char* url : {"", "web:80", "file:///a", "tcp://web", "grpc://web", "grpc://web:1/a?b", "http://",
                          "http://web:65536", "http://web/a b", "http://web/\r\nA:b"})
    EXPECT_FALSE(validate({url, kSecond})) << url;
  const std::string url = "http://web/";
  EXPECT_FALSE(validate({url}));
  EXPECT_FALSE(validate({url + std::string(8192, 'a'), kSecond}));
  EXPECT_FALSE(validate({url, kSecond, "DELETE"}));
  EXPECT_FALSE(validate({url, kSecond, "GET", {}, "a/b"}));
  for (const char* name : {"", "A: b", "A\nB", "content-LENGTH", "Transfer-Encoding", "Upgrade"})
    EXPECT_FALSE(validate({url, kSecond, "GET", {{name, {"1"}}}})) << name;
  for (const std::string& value : {std::string("a\r\nB: c"), std::string(1, '\0'), std::string(8192, 'a')})
    EXPECT_FALSE(validate({url, kSecond, "GET", {{"A", {value}}}}));
  EXPECT_FALSE(validate({url, kSecond, "GET", {{"A", std::vector<std::string>(8192)}}}));
}

}  // namespace
}  // namespace probe
