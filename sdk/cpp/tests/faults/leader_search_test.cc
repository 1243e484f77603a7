#include <gtest/gtest.h>

#include <algorithm>

#include "support/test_cluster.h"
#include "support/test_wait.h"

namespace conclave::leader_search_test {
namespace {

using namespace std::chrono_literals;

class LeaderSearch : public ::testing::Test {
 protected:
  std::size_t leader() const { return static_cast<std::size_t>(cluster_.leader().or_throw()); }
  std::string in_use() const { return client_.status().or_throw().endpoint; }
  void use(std::size_t member) const { internal::Access::core(client_).endpoints().move_to(member); }

  bool writes_until_at_leader() const {
    const std::string wanted = cluster_.endpoints()[leader()];
    return testing::eventually(
        [&] {
          for (int i = 0; i < 20; ++i) (void)client_.put("k", "v");
          return in_use() == wanted;
        },
        60s);
  }

  testing::Cluster cluster_ = testing::start_cluster(3);
  Client client_ = Client::open(cluster_.options()).or_throw();
};

TEST_F(LeaderSearch, ABusyWriterFollowsTheLeader) {
  use((leader() + 1) % 3);
  EXPECT_TRUE(writes_until_at_leader());
  cluster_.change_leader().or_throw();
  EXPECT_TRUE(writes_until_at_leader());
  cluster_.kill(static_cast<int>(leader()));
  EXPECT_TRUE(writes_until_at_leader());
}

TEST_F(LeaderSearch, OtherClientsStayWhereTheyAre) {
  const std::size_t follower = (leader() + 1) % 3;
  use(follower);
  for (int i = 0; i < 20; ++i) (void)client_.put("k", "v").or_throw();
  for (int i = 0; i < 500; ++i) (void)client_.get("k").or_throw();
  EXPECT_EQ(in_use(), cluster_.endpoints()[follower]);
}

}  // namespace
}  // namespace conclave::leader_search_test
