#include "client/members/endpoint_urls.h"

#include <gtest/gtest.h>

#include <string>
#include <utility>

namespace conclave::endpoint_urls_test {
namespace {

// The URLs separated by spaces, or the error message.
std::string normalized(const ClientOptions& options) {
  const auto urls = internal::normalize_endpoints(options);
  if (!urls) return urls.error().message;
  std::string text;
  for (const std::string& url : *urls) text += (text.empty() ? "" : " ") + url;
  return text;
}

TEST(EndpointUrls, AreReadAsTyped) {
  const std::pair<const char*, const char*> cases[] = {
      {"127.0.0.1:2379", "http://127.0.0.1:2379"},
      {"[::1]:2379", "http://[::1]:2379"},
      {"http://a:2379, http://b:2379", "http://a:2379 http://b:2379"},
      {"\xEF\xBB\xBF a:2379/ ,,\tb:2379,\r\n", "http://a:2379 http://b:2379"},
      {"a:1\nb:1 c:1", "http://a:1 http://b:1 http://c:1"},
      {"HTTPS://a:2379//", "https://a:2379"},
      {"http://a", "http://a"},
  };
  for (const auto& [typed, expected] : cases) EXPECT_EQ(normalized({.endpoints = {typed}}), expected);
}

TEST(EndpointUrls, WithoutASchemeNeverDisableTls) {
  EXPECT_EQ(normalized({.endpoints = {"a:1"}, .tls = {.ca_file = "ca.pem"}}), "https://a:1");
  EXPECT_EQ(normalized({.endpoints = {"a:1"}, .tls = {.server_name = "etcd"}}), "https://a:1");
  EXPECT_EQ(normalized({.endpoints = {"a:1", "Https://b:1"}}), "https://a:1 https://b:1");
}

TEST(EndpointUrls, AreRejectedWithTheCause) {
  const std::pair<const char*, const char*> cases[] = {
      {"etcd1", "the port is missing"},   {"2379", "not a host name"},    {":2379", "the host is missing"},
      {"http://", "the host is missing"}, {"a:99999", "1 to 65535"},      {"unix://a:1", "http or https"},
      {"http://a:1/v3", "path"},          {"a:1;b:1", "not a host name"}, {"a\x1b:1", "'a?:1'"},
  };
  for (const auto& [typed, cause] : cases) {
    const std::string message = normalized({.endpoints = {typed}});
    EXPECT_NE(message.find(cause), std::string::npos) << message;
  }
  EXPECT_EQ(normalized({.endpoints = {"http://root:secret@a:1"}}),
            "endpoints: a URL must not contain credentials; set user and password");
}

TEST(EndpointUrls, FromTheMemberListKeepTheSchemeAndMustBeReachable) {
  using internal::usable_member_url;
  EXPECT_EQ(usable_member_url("HTTPS://b:1/", "https://a:1").or_throw(), "https://b:1");
  EXPECT_EQ(usable_member_url("http://localhost:2", "http://[::1]:1").or_throw(), "http://localhost:2");
  for (const char* url : {"http://b:1", "b:1", "unixs://b:1", "https://0.0.0.0:1", "https://[::]:1", "",
                          "https://localhost:1", "https://127.0.0.2:1", "https://[::1]:1", "https://u@b:1"})
    EXPECT_FALSE(usable_member_url(url, "https://a:1")) << url;
}

}  // namespace
}  // namespace conclave::endpoint_urls_test
