// A caller's timeout or cancellation is no evidence against a member, but the client still leaves one that has failed.
#include <gtest/gtest.h>

#include <chrono>
#include <future>
#include <stop_token>
#include <string>

#include "support/test_proxy.h"
#include "support/test_server.h"
#include "support/test_wait.h"

namespace conclave::short_timeout_test {
namespace {

using namespace std::chrono_literals;
using internal::Access;
using testing::eventually;

constexpr const char* kEncodedKey = "\"aw==\"";  // "k" in the body of a request

// On a slow machine, the client's own limits must not expire on a healthy member.
void allow_slow_member(const Client& client) {
  Access::core(client).tuning().probe = 60s;
  Access::core(client).tuning().watch_create = 60s;
}

// Two endpoints of one server. The client uses the first.
class ShortTimeout : public ::testing::Test {
 protected:
  ShortTimeout() { Access::core(client_).endpoints().good(0); }

  bool uses_first() const { return Access::core(client_).endpoints().choose(0) == 0; }
  bool first_has_failed() const { return (Access::core(client_).endpoints().failing() & 1U) != 0; }

  testing::TestServer server_;
  testing::TestProxy first_{server_.port()};
  Client client_ = Client::open({.endpoints = {first_.endpoint(), server_.endpoint()}}).or_throw();
};

TEST_F(ShortTimeout, IsNoFailureOfTheMember) {
  allow_slow_member(client_);
  first_.swallow(kEncodedKey);
  EXPECT_FALSE(client_.get("k", {.call = {.timeout = 50ms}}));
  EXPECT_FALSE(client_.put("k", "v", {.call = {.timeout = 50ms}}));
  EXPECT_FALSE(first_has_failed());
  EXPECT_TRUE(uses_first());
}

TEST_F(ShortTimeout, IsNoFailureOfTheMemberWhenAReadSplitsIt) {
  allow_slow_member(client_);
  first_.swallow(kEncodedKey);
  (void)client_.get("k", {.call = {.timeout = 800ms}});  // the first attempt gets half
  EXPECT_FALSE(first_has_failed());
}

TEST_F(ShortTimeout, IsNoFailureOfTheOnlyMember) {
  const Client client = Client::open({.endpoints = {first_.endpoint()}}).or_throw();
  allow_slow_member(client);
  (void)client.status({.timeout = 30s}).or_throw();
  first_.swallow(kEncodedKey);
  EXPECT_FALSE(client.put("k", "v", {.call = {.timeout = 50ms}}));
  EXPECT_EQ(client.state(), ConnectionState::kConnected);
}

TEST_F(ShortTimeout, KeepsTheIdleConnectionsOfTheOnlyMember) {
  const testing::ForcedFallback fallback;  // a registration or an abandonment may open and close further sockets
  const Client client = Client::open({.endpoints = {first_.endpoint()}}).or_throw();
  allow_slow_member(client);
  Access::core(client).tuning().call_quiet = 60s;
  first_.swallow(kEncodedKey);
  std::stop_source stop;
  auto put = std::async(std::launch::async, [&] { return client.put("k", "v", {.call = {.stop = stop.get_token()}}); });
  ASSERT_TRUE(eventually([&] { return first_.swallowed() > 0; }));
  (void)client.status({.timeout = 30s}).or_throw();  // leaves an idle connection
  stop.request_stop();
  EXPECT_FALSE(put.get());
  (void)client.status({.timeout = 30s}).or_throw();
  EXPECT_LE(first_.closed(), 1);  // that of the put
}

TEST_F(ShortTimeout, StillLeavesAFrozenMember) {
  first_.black_hole(true);
  EXPECT_FALSE(client_.put("k", "v", {.call = {.timeout = 50ms}}));
  EXPECT_TRUE(eventually([&] { return first_has_failed(); }, 30s));
  EXPECT_FALSE(uses_first());
}

TEST_F(ShortTimeout, StillLeavesAFrozenMemberAfterACancellation) {
  first_.black_hole(true);
  std::stop_source stop;
  auto put =
      std::async(std::launch::async, [&] { return client_.put("k", "v", {.call = {.stop = stop.get_token()}}); });
  ASSERT_TRUE(eventually([&] { return first_.connections() > 0; }));
  stop.request_stop();
  EXPECT_FALSE(put.get());
  EXPECT_TRUE(eventually([&] { return first_has_failed(); }, 10s));  // later, the pings of an idle client would notice
}

TEST_F(ShortTimeout, StillLeavesAMemberThatRespondsOnlyToProbes) {
  first_.swallow(kEncodedKey);
  EXPECT_TRUE(eventually([&] { return client_.get("k", {.call = {.timeout = 100ms}}).has_value(); }, 30s));
  EXPECT_FALSE(uses_first());
}

}  // namespace
}  // namespace conclave::short_timeout_test
