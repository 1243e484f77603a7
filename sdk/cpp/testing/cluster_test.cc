#include <gtest/gtest.h>
#include <signal.h>
#include <stdlib.h>
#include <unistd.h>

#include <atomic>
#include <chrono>
#include <filesystem>
#include <fstream>
#include <string>
#include <thread>

#include "conclave/mutex.h"
#include "conclave/registry.h"
#include "conclave/session.h"
#include "conclave/watch.h"
#include "support/test_cluster.h"
#include "support/test_timeout.h"
#include "support/test_wait.h"

namespace conclave {
namespace {

using namespace std::chrono_literals;
using testing::Cluster;
using testing::start_cluster;

Client client_of(const Cluster& cluster) { return Client::open(cluster.options()).or_throw(); }

TEST(Cluster, KeepsEndpointsAndDataThroughStopAndKill) {
  Cluster cluster = start_cluster();
  const Client client = client_of(cluster);
  const auto endpoints = cluster.endpoints();
  (void)client.put("k", "1").or_throw();
  for (const bool ask : {true, false}) {
    ask ? cluster.stop() : cluster.kill();
    const auto down = testing::put_until_refused(client);
    ASSERT_FALSE(down);
    EXPECT_EQ(down.error().code, Code::kUnavailable);
    EXPECT_EQ(down.error().outcome, Outcome::kNothingHappened);  // refused, not cut off
    cluster.restart().or_throw();
    EXPECT_EQ(cluster.endpoints(), endpoints);
    EXPECT_EQ(client.get("k").or_throw()->value, "1");
  }
}

// A request can be sent, but gets neither a response nor an error.
void expect_silence(const Client& client) {
  const auto member = internal::Access::core(client).endpoints().member(0);
  const auto request = member->get("/version", [](const internal::HttpReply&) {});
  EXPECT_TRUE(testing::eventually([&] { return request->sent(); }));
  std::this_thread::sleep_for(300ms);
  EXPECT_TRUE(request->cancel());
}

TEST(Cluster, StandsStillAndSwallowsConnections) {
  Cluster cluster = start_cluster();
  const Client client = client_of(cluster);
  ASSERT_TRUE(client.get("k"));
  cluster.pause();
  expect_silence(client);
  cluster.resume();
  ASSERT_TRUE(client.get("k"));
  cluster.black_hole();
  expect_silence(client);
  expect_silence(client_of(cluster));
  cluster.heal();
  EXPECT_TRUE(client.get("k"));
}

TEST(Cluster, ElectsAnotherLeaderBehindAPartition) {
  Cluster cluster = start_cluster(3);
  const int first = cluster.leader().or_throw();
  ClientOptions others = cluster.options();  // a write that has reached the old leader waits for its answer
  others.endpoints.erase(others.endpoints.begin() + first);
  const Client client = Client::open(others).or_throw();
  cluster.partition(first);
  while (cluster.leader().or_throw() == first) std::this_thread::sleep_for(5ms);
  (void)client.put("k", "v").or_throw();
  cluster.heal();
  const int second = cluster.leader().or_throw();
  cluster.change_leader().or_throw();
  EXPECT_NE(cluster.leader().or_throw(), second);
  cluster.kill_all();
  cluster.restart_all().or_throw();
  EXPECT_EQ(client.get("k").or_throw()->value, "v");
}

TEST(Cluster, CompactsExpiresAndGoesBack) {
  Cluster cluster = start_cluster();
  const Client client = client_of(cluster);
  EXPECT_EQ(cluster.restore().error().code, Code::kFailedPrecondition);
  const auto old = client.put("k", "old").or_throw().revision;
  cluster.save().or_throw();
  auto session = Session::open(client, {.ttl = 2s}).or_throw();
  (void)client.put("mine", "", {.lease = session.lease()}).or_throw();
  (void)client.put("k", "new").or_throw();
  EXPECT_GT(cluster.compact().or_throw(), old);
  EXPECT_EQ(client.get("k", {.revision = old}).error().code, Code::kOutOfRange);
  cluster.expire(session.lease()).or_throw();
  EXPECT_FALSE(client.get("mine").or_throw());
  EXPECT_EQ(cluster.expire(session.lease()).error().code, Code::kNotFound);
  cluster.restore().or_throw();
  const auto now = client_of(cluster).get("k").or_throw();
  EXPECT_EQ(now->value, "old");
  EXPECT_EQ(now->mod_revision, old);
}

TEST(Clock, EndsASessionAndARegistrationThatSlept) {
  const Cluster cluster = start_cluster();
  const Client client = client_of(cluster);
  auto session = Session::open(client, {.ttl = 600s}).or_throw();
  Registry registry(client, {.ttl = 600s});
  ServiceOptions options;
  options.service = "s";
  options.id = "i";
  options.address = "a";
  options.port = 80;
  std::atomic<int> checks = 0;
  options.health = {.check =
                        [&] {
                          ++checks;
                          return Health::passing();
                        },
                    .every = 3600s};
  auto registration = registry.add(std::move(options)).or_throw();
  registration.wait_ready({.timeout = 20s}).or_throw();
  const auto first = client.get("/services/s/i").or_throw()->lease;
  ASSERT_TRUE(session.held());
  testing::Clock::advance(601s);
  EXPECT_FALSE(session.held());
  EXPECT_EQ(Mutex(session, "l").lock().error().code, Code::kAborted);
  const auto until = std::chrono::steady_clock::now() + 20s;
  const auto reached = [&](auto ready) {
    while (!ready() && std::chrono::steady_clock::now() < until) std::this_thread::sleep_for(5ms);
    return ready();
  };
  EXPECT_TRUE(reached([&] { return session.lost().stop_requested(); }));
  EXPECT_TRUE(reached([&] {  // under another lease
    const auto now = client.get("/services/s/i");
    return now && *now && (*now)->lease != first;
  }));
  EXPECT_EQ(checks, 1);
  testing::Clock::advance(3600s);  // the interval may have begun after the first jump
  EXPECT_TRUE(reached([&] { return checks == 2; }));
}

TEST(Cluster, TellsWhatIsWrongWithTheProgram) {
  EXPECT_EQ(Cluster::start({.program = "/no/such/server"}).error().code, Code::kNotFound);
  EXPECT_EQ(Cluster::start({.members = 2, .program = "/bin/sh"}).error().code, Code::kInvalidArgument);
  const auto ended = Cluster::start({.program = "/bin/sh"});
  EXPECT_EQ(ended.error().code, Code::kUnavailable);
  EXPECT_NE(ended.error().message.find("exited; its log ends:"), std::string::npos) << ended.error().message;
}

// Processes that this one started, whichever thread did.
std::string children() {
  std::string all;
  for (const auto& task : std::filesystem::directory_iterator("/proc/self/task")) {
    std::ifstream list(task.path() / "children");
    for (std::string pid; list >> pid;) all += pid + "\n";
  }
  return all;
}

bool alive(const std::string& pid) {
  std::ifstream file("/proc/" + pid + "/stat");
  std::string word;
  file >> word >> word >> word;
  return file && word != "Z";
}

TEST(ClusterDeathTest, TakesTheServersAlong) {
  GTEST_FLAG_SET(death_test_style, "threadsafe");
  // The process that dies runs this test from its begin; it must find the same name.
  const std::string own = ::testing::TempDir() + "conclave-testing-" + std::to_string(getpid());
  ::setenv("CONCLAVE_TESTING_CHILDREN", own.c_str(), 0);
  const std::string list = std::getenv("CONCLAVE_TESTING_CHILDREN");
  EXPECT_EXIT(
      {
        const Cluster cluster = start_cluster();
        std::ofstream(list) << children();
        raise(SIGKILL);
      },
      ::testing::KilledBySignal(SIGKILL), "");
  std::ifstream file(list);
  int count = 0;
  for (std::string pid; file >> pid; ++count) {
    for (const auto end = std::chrono::steady_clock::now() + 10s; alive(pid) && std::chrono::steady_clock::now() < end;)
      std::this_thread::sleep_for(5ms);
    EXPECT_FALSE(alive(pid));
  }
  EXPECT_EQ(count, 1);
  std::filesystem::remove(list);
}

}  // namespace
}  // namespace conclave
