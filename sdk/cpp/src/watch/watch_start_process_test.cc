// A watch without a start revision, followed at once by a write of the same client.
#include <gtest/gtest.h>

#include <string>

#include "conclave/watch.h"
#include "support/test_auth.h"
#include "support/test_proxy.h"
#include "support/test_server.h"

namespace conclave::watch_start_test {
namespace {

using namespace std::chrono_literals;

void expect_first_event(Watch& watch, const std::string& value) {
  const WatchBatch batch = watch.next({.timeout = 20s}).or_throw();
  ASSERT_EQ(batch.events.size(), 1U);
  EXPECT_EQ(batch.events.front().kv.value, value);
}

TEST(WatchStart, PrecedesTheNextWriteOfItsClient) {
  const testing::TestServer server;
  const Client client = server.client();
  for (int round = 0; round < 40; ++round) {
    Watch watch = Watch::open(client, {.key = "k", .relist = round % 2 == 1}).or_throw();
    ASSERT_TRUE(client.put("k", std::to_string(round)));
    expect_first_event(watch, std::to_string(round));
  }
}

TEST(WatchStart, NeedsNeitherAStreamNorAFurtherPermissionForTheWrite) {
  const testing::AuthServer secured;
  testing::add_user(secured.root, "user", {{AuthAccess::kReadWrite, AuthRange::prefix("own/")}});
  testing::TestProxy proxy(secured.server.port());
  const Client client = Client::open(testing::as_user({.endpoints = {proxy.endpoint()}}, "user")).or_throw();
  ASSERT_TRUE(secured.root.put("own/k", "earlier"));
  proxy.swallow("/v3/watch");
  Watch forbidden = Watch::open(client, {.key = "other"}).or_throw();
  Watch watch = Watch::open(client, {.key = "own/k"}).or_throw();
  ASSERT_TRUE(client.put("own/k", "later"));
  proxy.swallow("");
  expect_first_event(watch, "later");
  EXPECT_EQ(forbidden.next({.timeout = 20s}).error().code, Code::kPermissionDenied);
}

}  // namespace
}  // namespace conclave::watch_start_test
