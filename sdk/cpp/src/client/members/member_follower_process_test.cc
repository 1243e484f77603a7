#include <gtest/gtest.h>

#include <chrono>

#include "conclave/watch.h"
#include "support/test_cluster.h"
#include "support/test_log.h"
#include "support/test_wait.h"

namespace conclave::member_follower_test {
namespace {

using namespace std::chrono_literals;

TEST(MemberFollower, CallsAndWatchesOutliveTheOnlyConfiguredMember) {
  auto cluster = testing::start_cluster(3);
  const testing::LogCounter added("added endpoint");
  const Client client =
      Client::open({.endpoints = {cluster.endpoint(0)}, .log = added.sink(), .follow_members = true}).or_throw();
  auto watch = Watch::open(client, {.key = "k"}).or_throw();
  watch.wait_ready({.timeout = 30s}).or_throw();
  ASSERT_TRUE(testing::eventually([&] { return added.count() == 2; }, 40s));

  cluster.kill(0);
  ASSERT_TRUE(testing::eventually([&] { return client.put("k", "v").has_value(); }, 30s));
  EXPECT_EQ(watch.next({.timeout = 30s}).or_throw().events.at(0).kv.value, "v");
}

}  // namespace
}  // namespace conclave::member_follower_test
