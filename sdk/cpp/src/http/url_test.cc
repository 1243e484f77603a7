#include "http/url.h"

#include <gtest/gtest.h>

namespace conclave::inline v1::internal {
namespace {

TEST(EndpointUrl, GivesHostAndPort) {
  EXPECT_EQ(parse_endpoint_url("http://Etcd_1.Example:2379/").value_or(EndpointUrl{}).authority(),
            "etcd_1.example:2379");
  EXPECT_EQ(parse_endpoint_url("http://10.0.0.1").value_or(EndpointUrl{}).authority(), "10.0.0.1:80");
  EXPECT_EQ(parse_endpoint_url("https://[FD00::7]").value_or(EndpointUrl{}).authority(), "[fd00::7]:443");
  EXPECT_EQ(parse_endpoint_url("http://[::1]:2379").value_or(EndpointUrl{}).host, "::1");
}

TEST(EndpointUrl, RefusesEverythingElse) {
  for (const char* text : {"", "a:1", "ftp://a", "HTTP://a", "http://", "http://:1", "http://a:65536", "http://a:-1",
                           "http://a:1x", "http://a/v3", "http://a?x", "http://a#x", "http://u@a", "http://a b",
                           "http://a\r\nX", "http://::1", "http://[::1", "http://[a]", "http://[::1]2379"})
    EXPECT_FALSE(parse_endpoint_url(text)) << text;
}

}  // namespace
}  // namespace conclave::inline v1::internal
