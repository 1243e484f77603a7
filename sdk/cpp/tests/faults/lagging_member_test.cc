// An etcd member that no longer receives entries but still reports a leader. The simulator covers Conclave's members.
#include <gtest/gtest.h>

#include "conclave/discovery.h"
#include "support/test_cluster.h"
#include "support/test_wait.h"

namespace conclave::lagging_member_test {
namespace {

using namespace std::chrono_literals;
using testing::eventually;

TEST(LaggingEtcdMember, IsLeftOrReportedByAView) {
  // A partitioned follower believes in its leader for at least the election timeout.
  auto cluster =
      testing::Cluster::start(
          {.members = 3, .program = CONCLAVE_ETCD, .flags = {"--election-timeout=15000"}, .start_timeout = 90s})
          .or_throw();
  const int leader = cluster.leader().or_throw();
  const int follower = (leader + 1) % 3;
  const Client of_all = Client::open(cluster.options()).or_throw();
  internal::Access::core(of_all).endpoints().move_to(static_cast<std::size_t>(follower));
  const Client of_follower = Client::open({.endpoints = {cluster.endpoint(follower)}}).or_throw();
  const Client writer = Client::open({.endpoints = {cluster.endpoint(leader)}}).or_throw();
  const auto moving = Discovery::open(of_all, {.service = "pay"}).or_throw();
  const auto staying = Discovery::open(of_follower, {.service = "pay"}).or_throw();
  const auto both_list = [&](std::size_t count) {
    return moving.snapshot()->instances.size() == count && staying.snapshot()->instances.size() == count;
  };
  ASSERT_TRUE(moving.wait_ready({.timeout = 20s}) && staying.wait_ready({.timeout = 20s}));
  ASSERT_TRUE(writer.put("/services/pay/a", "10.0.0.1:80"));
  ASSERT_TRUE(eventually([&] { return both_list(1); }));

  cluster.partition(follower);
  ASSERT_TRUE(writer.put("/services/pay/b", "10.0.0.2:80"));
  EXPECT_TRUE(eventually([&] { return moving.snapshot()->instances.size() == 2 && staying.staleness() > 0ms; }, 12s));
  EXPECT_NE(of_follower.status().or_throw().leader_id, 0U);

  cluster.heal();
  EXPECT_TRUE(eventually([&] { return both_list(2) && moving.staleness() == 0ms && staying.staleness() == 0ms; }, 60s));
}

}  // namespace
}  // namespace conclave::lagging_member_test
