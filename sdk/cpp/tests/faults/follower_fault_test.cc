// Clients of a follower that is partitioned, frozen or black-holed while the majority keeps working.
#include <gtest/gtest.h>

#include <future>
#include <iostream>
#include <list>
#include <map>
#include <thread>

#include "conclave/conclave.h"
#include "support/test_cluster.h"
#include "support/test_log.h"
#include "support/test_wait.h"

namespace conclave {
namespace {

using namespace std::chrono_literals;
using Steady = std::chrono::steady_clock;
using testing::eventually;
using testing::LogCounter;

constexpr auto kFailoverMax = 5s;
constexpr auto kTimeout = 30s;

struct ThreeMembers {
  // Knows all members and uses the follower.
  Client follower_client(const std::function<void(const LogLine&)>& log = nullptr) const {
    Client client = Client::open({.endpoints = cluster.endpoints(), .log = log}).or_throw();
    internal::Access::core(client).endpoints().good(static_cast<std::size_t>(follower));
    return client;
  }

  testing::Cluster cluster = testing::start_cluster(3);
  const int leader = cluster.leader().or_throw();
  const int follower = (leader + 1) % 3;
  const Client majority = Client::open({.endpoints = {cluster.endpoint(leader)}, .call_timeout = kTimeout}).or_throw();
};

Watch ready_watch(const Client& client) {
  Watch watch = Watch::open(client, {.key = "x"}).or_throw();
  watch.wait_ready({.timeout = kTimeout}).or_throw();
  return watch;
}

void expect_failover_in_time(const std::string& what, Steady::time_point fault) {
  const std::chrono::duration<double> taken = Steady::now() - fault;
  std::cout << what + ": " + std::to_string(taken.count()) + " s\n";
  EXPECT_LT(taken, kFailoverMax) << what;
}

class FollowerFault : public ::testing::Test, public ThreeMembers {};

TEST(PartitionedFollower, ComparesNeverSeeStaleData) {
  // The follower must believe in its leader until the last check.
  auto cluster = testing::Cluster::start(
                     {.members = 3, .program = testing::server_program(), .flags = {"--election-timeout=4000"}})
                     .or_throw();
  const int leader = cluster.leader().or_throw();
  const int follower = (leader + 1) % 3;
  const Client majority = Client::open({.endpoints = {cluster.endpoint(leader)}, .call_timeout = kTimeout}).or_throw();
  const Client client = Client::open({.endpoints = {cluster.endpoint(follower)}}).or_throw();
  const Session session = Session::open(client, {.ttl = 60s}).or_throw();
  const Lock lock = Mutex(session, "held/lock").lock().or_throw();
  const Leadership leadership = Election(session, "held/election").campaign("v").or_throw();
  (void)client.put("held/x", "old").or_throw();
  const Txn flat = Txn().when(compare::value("held/x") == "old");
  const Txn nested = Txn().then(op::txn(flat));
  const Txn serializable = Txn().then(op::range({.key = "held/x", .serializable = true}));
  const Txn failing = Txn().when(compare::missing("held/x"));
  EXPECT_TRUE(client.commit(flat).or_throw().succeeded);
  EXPECT_EQ(client.commit(nested).or_throw().results.size(), 1u);
  EXPECT_TRUE(client.commit(failing).or_throw().results.empty());
  EXPECT_TRUE(commit_async(client, failing).get().or_throw().results.empty());
  EXPECT_TRUE(lock.commit(failing).or_throw().results.empty());

  cluster.partition(follower);
  (void)majority.put("held/x", "new").or_throw();
  (void)majority.del(lock.key()).or_throw();
  (void)majority.del(leadership.key()).or_throw();
  EXPECT_TRUE(client.commit(serializable)) << "a serializable read on request needs no quorum";
  // All at once: after an election timeout the follower rejects every transaction.
  const CallOptions call{.timeout = 500ms};
  std::map<std::string, std::future<bool>> served;
  const auto start = [&](const char* name, auto commit) {
    served[name] = std::async(std::launch::async, [commit] { return commit().has_value(); });
  };
  start("lock, empty", [&] { return lock.commit(Txn(), call); });
  start("lock, compares", [&] { return lock.commit(flat, call); });
  start("lock, serializable range", [&] { return lock.commit(serializable, call); });
  start("leadership", [&] { return leadership.commit(flat, call); });
  start("client, flat", [&] { return client.commit(flat, call); });
  start("client, nested", [&] { return client.commit(nested, call); });
  start("async", [&] { return commit_async(client, flat, call).get(); });
  for (auto& [name, result] : served) EXPECT_FALSE(result.get()) << name;
}

TEST_F(FollowerFault, WatchOnlyClientLeavesAPartitionedMember) {
  const LogCounter log(cluster.endpoint(follower));
  const Client client = follower_client(log.sink());
  Watch watch = ready_watch(client);
  cluster.partition(follower);
  const auto fault = Steady::now();
  const Revision put = majority.put("x", "new").or_throw().revision;
  EXPECT_EQ(watch.next({.timeout = 2 * kFailoverMax}).or_throw().revision, put);
  expect_failover_in_time("partition", fault);
  EXPECT_EQ(client.state(), ConnectionState::kDegraded);
  EXPECT_TRUE(eventually([&] { return log.count() > 0; }));
}

TEST_F(FollowerFault, StateAndLagShowThatThereIsNoLeader) {
  const LogCounter log("no leader");
  const Client all = follower_client();
  const Client one = Client::open({.endpoints = {cluster.endpoint(follower)}, .log = log.sink()}).or_throw();
  std::list<Watch> watches;
  for (const Client& client : {all, one}) {
    internal::Access::core(client).tuning().watch_quiet = 200ms;  // a healthy watch then lags by under 1 s
    watches.push_back(ready_watch(client));
  }
  cluster.partition(follower);
  cluster.partition(leader);
  for (const Watch& watch : watches) ASSERT_TRUE(eventually([&] { return watch.lag() > 2s; }));
  for (const Client& client : {all, one})
    EXPECT_TRUE(eventually([&] { return client.state() == ConnectionState::kConnecting; }));
  EXPECT_TRUE(eventually([&] { return log.count() > 0; }));

  cluster.heal();
  ASSERT_TRUE(eventually([&] { return majority.put("x", "new", {.call = {.timeout = 1s}}).has_value(); }, kTimeout));
  for (Watch& watch : watches) EXPECT_EQ(watch.next({.timeout = kTimeout}).or_throw().events.size(), 1u);
  EXPECT_TRUE(eventually([&] { return one.state() == ConnectionState::kConnected; }));
}

TEST_F(FollowerFault, AnIdleClientNoticesThatThereIsNoLeader) {
  const Client idle = Client::open({.endpoints = {cluster.endpoint(follower)}}).or_throw();
  ASSERT_TRUE(eventually([&] { return idle.state() == ConnectionState::kConnected; }));
  cluster.partition(follower);
  EXPECT_TRUE(eventually([&] { return idle.state() == ConnectionState::kConnecting; }));
  cluster.heal();
  EXPECT_TRUE(eventually([&] { return idle.state() == ConnectionState::kConnected; }));
}

TEST_F(FollowerFault, StreamsLeaveWithTheFirstFailedCall) {
  const Client client = follower_client();
  internal::Access::core(client).tuning().probe = 1h;  // only the call can detect the fault
  Watch watch = ready_watch(client);
  cluster.pause(follower);
  const Revision put = majority.put("x", "new").or_throw().revision;
  EXPECT_FALSE(client.get("x", {.call = {.timeout = 200ms}}));
  EXPECT_EQ(watch.next({.timeout = kFailoverMax}).or_throw().revision, put);
}

// A Discovery and a lock waiter, each with a client of its own and default options.
struct IdleClients {
  explicit IdleClients(const ThreeMembers& members)
      : discovery(Discovery::open(members.follower_client(), {.service = "s"}).or_throw()),
        session(Session::open(members.follower_client()).or_throw()),
        lock(std::async(std::launch::async,
                        [this] { return SharedMutex(session, "lock").lock_shared({.timeout = 2 * kTimeout}); })) {
    discovery.wait_ready({.timeout = kTimeout}).or_throw();
  }

  Discovery discovery;
  Session session;
  std::future<Result<Lock>> lock;
};

void expect_idle_clients_to_fail_over(const std::string& name, void (testing::Cluster::*inject)(int)) {
  ThreeMembers members;
  const Session session = Session::open(members.majority, {.ttl = 60s}).or_throw();
  Lock writer = SharedMutex(session, "lock").lock().or_throw();
  // The fault hits the clients in different phases of probing and of the renewal of their streams after 15 s.
  const auto planned = Steady::now() + 15200ms;
  std::list<IdleClients> clients;
  for (const auto idle : {15200ms, 14100ms, 12500ms, 12000ms, 5000ms, 300ms}) {
    std::this_thread::sleep_until(planned - idle);
    clients.emplace_back(members);
  }
  std::this_thread::sleep_until(planned);
  (members.cluster.*inject)(members.follower);
  const auto fault = Steady::now();
  writer.unlock().or_throw();
  (void)members.majority.put("/services/s/one", R"({"v":1,"id":"one","service":"s","address":"10.0.0.1","port":80})")
      .or_throw();
  for (IdleClients& idle : clients) {
    EXPECT_TRUE(idle.lock.get());
    EXPECT_TRUE(eventually([&] { return idle.discovery.snapshot()->instances.size() == 1; }, kTimeout));
  }
  expect_failover_in_time(name, fault);
}

TEST(IdleStreams, LeaveAnUnresponsiveFollowerWheneverTheFaultBegins) {
  auto frozen = std::async(std::launch::async, expect_idle_clients_to_fail_over, "frozen", &testing::Cluster::pause);
  expect_idle_clients_to_fail_over("black hole", &testing::Cluster::black_hole);
  frozen.get();
}

}  // namespace
}  // namespace conclave
