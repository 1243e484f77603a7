// Exactly-once writes need no setup, and identities survive what they should.
#include <gtest/gtest.h>

#include "once/entries_test.h"
#include "once/identity.h"
#include "sim/seeds.h"
#include "sim/unattended/support.h"

namespace sim {
namespace {

using conclavepb::ClientChange;
using once::test::change_of_clients;
using std::chrono::seconds;

Result<apply::Message> once_call(Scenario& scenario, size_t node, conclavepb::Entry entry) {
  const auto response = scenario.ask(node, std::move(entry));
  scenario.until([&] { return response->has_value(); });
  return std::move(*response).value_or(fail(Code::kUnknown, "no response"));
}

// "applied at 2", "repeat of 2", "not applied", "ok" for a change of the table, or the error message.
std::string once_result(Scenario& scenario, size_t node, conclavepb::Entry entry) {
  const auto response = once_call(scenario, node, std::move(entry));
  if (!response) return response.error().message;
  const auto* write = dynamic_cast<const conclavepb::WriteResponse*>(response->get());
  if (write == nullptr) return "ok";
  if (write->response_case() == conclavepb::WriteResponse::RESPONSE_NOT_SET) return "not applied";
  return (write->repeated() ? "repeat of " : "applied at ") + std::to_string(write->header().revision());
}

Bytes registered_client(Scenario& scenario, size_t node) {
  const auto response = once_call(scenario, node, change_of_clients(ClientChange::REGISTER));
  EXPECT_TRUE(response) << response.error().message;
  return response ? dynamic_cast<const conclavepb::RegisterResponse&>(**response).client() : Bytes();
}

int64_t registered_clients(Scenario& scenario) {
  const std::string page = scenario.cluster.node(0).machine->registry().text();
  constexpr std::string_view kSample = "\nconclave_once_clients ";
  return std::stoll(page.substr(page.find(kSample) + kSample.size()));
}

// Puts the key "k<sequence>".
conclavepb::Entry numbered_put(const Bytes& client, uint64_t sequence, const std::string& value = "v") {
  return once::test::identified(once::test::identity(client, sequence),
                                command::put("k" + std::to_string(sequence), value));
}

TEST(ExactlyOnce, WorksAsSoonAsThereIsAQuorum) {
  for (const size_t nodes : {1U, 3U, 5U}) {
    for_seeds(6, [nodes](uint64_t seed) {
      Scenario scenario({.nodes = nodes, .seed = seed});
      const size_t running = nodes / 2 + 1;
      for (size_t node = running; node < nodes; ++node) scenario.stop(node);
      scenario.await_leader();
      const Bytes client = registered_client(scenario, seed % running);
      EXPECT_EQ(once_result(scenario, 0, numbered_put(client, 1)), "applied at 2");
      EXPECT_EQ(once_result(scenario, running - 1, numbered_put(client, 1)), "repeat of 2");
    });
  }
}

TEST(ExactlyOnce, AnIdFromAnotherClusterIsUnknownBeforeTheFirstRegistration) {
  Scenario scenario({});
  const auto abandonment = once::test::abandonment(once::test::identity(once::encode({1, 1}), 1));
  EXPECT_EQ(once_result(scenario, scenario.await_leader(), abandonment), once::kErrorUnknownClient);
}

TEST(ExactlyOnce, ResultsAndBarsArriveWithASnapshot) {
  Scenario scenario({});
  scenario.await_leader();
  const size_t leader = scenario.await_leader();
  const size_t lagging = scenario.follower(leader);
  scenario.stop(lagging);
  const Bytes client = registered_client(scenario, leader);
  ASSERT_EQ(once_result(scenario, leader, numbered_put(client, 1)), "applied at 2");
  ASSERT_EQ(once_result(scenario, leader, once::test::abandonment(once::test::identity(client, 2))), "not applied");
  scenario.leave_behind(lagging);
  scenario.start(lagging);
  for (int start = 0; start < 2; ++start) {
    ASSERT_TRUE(scenario.await_equal());
    ASSERT_EQ(scenario.cluster.replacements(), 1U);
    EXPECT_EQ(once_result(scenario, lagging, numbered_put(client, 1)), "repeat of 2");
    EXPECT_EQ(once_result(scenario, lagging, numbered_put(client, 2)), once::kErrorBarred);
    scenario.cluster.crash(lagging);
  }
}

TEST(ExactlyOnce, AMemberOverItsQuotaStillReturnsTheResultOfARepeat) {
  Scenario scenario({.options = [](member::Options& options) {
    if (options.name == "m0") options.quota_bytes = 200'000;
  }});
  scenario.await_leader();
  const Bytes client = registered_client(scenario, 0);
  const std::string large(300'000, 'v');
  ASSERT_EQ(once_result(scenario, 1, numbered_put(client, 1, large)), "applied at 2");
  EXPECT_EQ(once_result(scenario, 0, numbered_put(client, 1, large)), "repeat of 2");
  EXPECT_EQ(once_result(scenario, 0, numbered_put(client, 2, large)), apply::kErrorNoSpace);
  EXPECT_EQ(once_result(scenario, 1, numbered_put(client, 2, large)), once::kErrorBarred);
  ASSERT_TRUE(has_alarm(scenario, 0, scenario.member(0).member_id(), etcdserverpb::NOSPACE));
  const auto identity = once::test::identity(registered_client(scenario, 0), 1);
  EXPECT_EQ(once_result(scenario, 0, once::test::identified(identity, command::erase("k1"))), "applied at 3");
}

// A power failure takes the store back to its last checkpoint, so the acknowledged writes are only in the log.
TEST(ExactlyOnce, AForcedStartAppliesTheLoggedWritesAndThenEndsTheIdentities) {
  for (const bool client_is_in_store : {false, true}) {
    SCOPED_TRACE(client_is_in_store);
    Scenario scenario({});
    scenario.await_leader();
    const Bytes client = registered_client(scenario, 0);
    // Ends with a checkpoint, so that the following writes do not cause one.
    const int64_t revision = client_is_in_store ? scenario.fill(1, 240'000) : 1;
    const auto applied = [revision](int later) { return "applied at " + std::to_string(revision + later); };
    scenario.run_for(seconds(1));
    ASSERT_EQ(scenario.member(0).state().store.wal_bytes == 0, client_is_in_store);
    ASSERT_EQ(once_result(scenario, 0, numbered_put(client, 1)), applied(1));
    ASSERT_EQ(once_result(scenario, 0, numbered_put(client, 2)), applied(2));
    ASSERT_TRUE(scenario.await_equal());
    scenario.power_off(0, MemoryDisk::Loss::kEverything);
    scenario.run_for(seconds(5));
    ASSERT_EQ(once_result(scenario, 1, numbered_put(client, 3)), applied(3));  // member 0 never gets it
    scenario.stop(1);
    scenario.stop(2);
    scenario.cluster.after_step = [](size_t, const char*) {};  // a new history begins

    scenario.cluster.node(0).options.force_new_cluster = true;
    ASSERT_TRUE(scenario.cluster.start(0));
    ASSERT_EQ(scenario.look(0, "k2"), "");
    ASSERT_EQ(registered_clients(scenario), client_is_in_store ? 1 : 0);
    // The identities must end even if the forced start is interrupted before it has applied anything.
    scenario.power_off(0, MemoryDisk::Loss::kEverything);
    scenario.cluster.node(0).options.force_new_cluster = false;
    start_and_wait(scenario, 0);

    for (const uint64_t sequence : {3U, 2U}) {
      EXPECT_EQ(once_result(scenario, 0, numbered_put(client, sequence)), once::kErrorUnknownClient);
    }
    EXPECT_EQ(scenario.look(0, "k1") + scenario.look(0, "k2") + scenario.look(0, "k3"), "vv");
    EXPECT_EQ(registered_clients(scenario), 0);
    constexpr int kJump = 1'000'000'000;  // the simulated date is too early for a floor
    EXPECT_EQ(once_result(scenario, 0, numbered_put(registered_client(scenario, 0), 1)), applied(kJump + 3));
  }
}

}  // namespace
}  // namespace sim
