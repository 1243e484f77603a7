// A watch without a start revision, followed at once by a write of the same client.
#include <gtest/gtest.h>

#include "conclave/watch.h"
#include "support/test_auth.h"
#include "support/test_proxy.h"
#include "support/test_server.h"

namespace conclave::watch_start_test {
namespace {

using namespace std::chrono_literals;

// The proxy drops the first request of the watch, so the write overtakes it. The user may read only its own keys.
void expect_write_is_seen(bool relist) {
  const testing::AuthServer secured;
  testing::add_user(secured.root, "user", {{AuthAccess::kReadWrite, AuthRange::prefix("own/")}});
  testing::TestProxy proxy(secured.server.port());
  const Client client = Client::open(testing::as_user({.endpoints = {proxy.endpoint()}}, "user")).or_throw();
  ASSERT_TRUE(secured.root.put("own/k", "earlier"));
  proxy.swallow(relist ? "/v3/kv/range" : "/v3/watch");
  Watch forbidden = Watch::open(client, {.key = "other"}).or_throw();
  Watch watch = Watch::open(client, {.key = "own/k", .relist = relist}).or_throw();
  ASSERT_TRUE(client.put("own/k", "later"));
  proxy.swallow("");
  const WatchBatch batch = watch.next({.timeout = 20s}).or_throw();
  ASSERT_EQ(batch.events.size(), 1U);
  EXPECT_EQ(batch.events.front().kv.value, "later");
  EXPECT_EQ(forbidden.next({.timeout = 20s}).error().code, Code::kPermissionDenied);
}

TEST(WatchStart, PrecedesTheNextWriteOfItsClient) { expect_write_is_seen(false); }
TEST(WatchStart, PrecedesItWithRelistToo) { expect_write_is_seen(true); }

}  // namespace
}  // namespace conclave::watch_start_test
