// A cluster under random faults: safety after every step, and every client's history in the end. CONCLAVE_SIM_SEEDS,
// CONCLAVE_SIM_FIRST as in seeds.h.
#include <fstream>
#include <iostream>
#include <map>

#include "sim/cluster_run.h"
#include "sim/seeds.h"

namespace sim {
namespace {

// Sizes of the clusters; CONCLAVE_SIM_NODES: this one alone.
std::vector<size_t> sizes() {
  const uint64_t only = setting("CONCLAVE_SIM_NODES", 0);
  return only > 0 ? std::vector<size_t>{only} : std::vector<size_t>{1, 3, 5};
}

void expect_sound(const RunOptions& options, const RunResult& result) {
  for (const std::string& fault : result.faults) ADD_FAILURE() << fault;
  if (result.faults.empty()) return;
  std::printf("%zu members, seed %llu; before the fault:\n%s", options.nodes,
              static_cast<unsigned long long>(options.seed), result.recent.c_str());
  if (const char* path = std::getenv("CONCLAVE_SIM_RECORD")) {  // for history_check
    std::ofstream out(path);
    history::write_record(result.record, out);
  }
}

RunOptions with_membership_changes(uint64_t seed) { return {.seed = seed, .nodes = 5, .members = 3, .steps = 80'000}; }

// What the runs of one test exercised.
struct Coverage {
  uint64_t runs = 0;
  TxnCounts txns;
  OnceCounts once;
  uint64_t slow_links = 0;
  uint64_t joins_without_quorum = 0;
  uint64_t backlog_steps = 0;

  void add(const RunResult& result) {
    ++runs;
    txns += result.txns;
    once += result.once;
    slow_links += result.slow_links;
    backlog_steps += result.backlog_steps;
    joins_without_quorum += result.joins_without_quorum;
  }
  void print() const {
    std::cout << runs << " runs: " << txns.all << " transactions answered (" << txns.empty << " empty, "
              << txns.compare_only << " compare-only, " << txns.read_only << " read-only, " << txns.nested
              << " nested), " << slow_links << " slow links, " << joins_without_quorum << " joins without a quorum, "
              << backlog_steps << " backlog steps\n";
    std::cout << once.applied << " identified writes applied, " << once.repeats << " repeats, " << once.incomplete
              << " incomplete responses, " << once.abandoned_applied << " abandoned after and "
              << once.abandoned_unapplied << " before they were applied; requests refused: " << once.barred
              << " barred, " << once.below_floor << " below the floor, " << once.forgotten << " of evicted clients\n";
  }
  void expect_every_outcome_of_identified_writes() const {
    for (const uint64_t count : {once.applied, once.repeats, once.incomplete, once.abandoned_applied,
                                 once.abandoned_unapplied, once.barred, once.below_floor, once.forgotten}) {
      EXPECT_GT(count, 0U);
    }
  }
};

TEST(Cluster, IsLinearizableUnderRandomFaults) {
  Coverage coverage;
  uint64_t steps = 0;
  uint64_t operations = 0;
  uint64_t acknowledged = 0;
  uint64_t parked = 0;
  uint64_t given_up_parked = 0;
  uint64_t faults = 0;
  uint64_t replacements = 0;
  std::chrono::nanoseconds virtual_time{};
  for (const size_t nodes : sizes()) {
    for_seeds(3, [&](uint64_t seed) {
      const RunOptions options{.seed = seed, .nodes = nodes};
      const RunResult result = run_cluster(options);
      expect_sound(options, result);
      coverage.add(result);
      steps += result.steps;
      operations += result.operations;
      acknowledged += result.acknowledged;
      parked += result.parked;
      given_up_parked += result.given_up_parked;
      faults += result.faults_injected;
      replacements += result.replacements;
      virtual_time += result.virtual_time;
    });
  }
  std::printf("%llu steps, %.0f s of virtual time, %llu operations, %llu acknowledged, %llu faults, %llu snapshots\n",
              static_cast<unsigned long long>(steps), static_cast<double>(virtual_time.count()) / 1e9,
              static_cast<unsigned long long>(operations), static_cast<unsigned long long>(acknowledged),
              static_cast<unsigned long long>(faults), static_cast<unsigned long long>(replacements));
  std::printf("%llu writes waited for a leader and were acknowledged, %llu were given up before\n",
              static_cast<unsigned long long>(parked), static_cast<unsigned long long>(given_up_parked));
  coverage.print();
  EXPECT_GT(acknowledged, operations / 10);  // a single seed may have little luck
  EXPECT_GT(faults, 0U);
  if (setting("CONCLAVE_SIM_SEEDS", 0) == 1) return;
  EXPECT_GT(coverage.txns.empty, 0U);
  EXPECT_GT(coverage.txns.compare_only, 0U);
  EXPECT_GT(coverage.txns.read_only, 0U);
  EXPECT_GT(coverage.txns.nested, 0U);
  EXPECT_GT(parked, 0U);
  EXPECT_GT(given_up_parked, 0U);
  coverage.expect_every_outcome_of_identified_writes();
}

// A machine that was removed and added again must not hear of its old id from a member that lags: its empty log would
// vote for what had promised more. At seed 189 two members then led one history, at seed 95 one never caught up.
TEST(Cluster, MembersComeAndGo) {
  Coverage coverage;
  uint64_t changes = 0;
  uint64_t replacements = 0;
  for_seeds(6, [&](uint64_t seed) {
    const RunOptions options = with_membership_changes(seed);
    const RunResult result = run_cluster(options);
    expect_sound(options, result);
    coverage.add(result);
    changes += result.membership_changes;
    replacements += result.replacements;
  });
  std::printf("%llu changes of the membership, %llu snapshots\n", static_cast<unsigned long long>(changes),
              static_cast<unsigned long long>(replacements));
  coverage.print();
  if (setting("CONCLAVE_SIM_SEEDS", 0) == 1) return;  // need not have everything in it
  EXPECT_GT(changes, 0U);
  EXPECT_GT(coverage.slow_links, 0U);
  EXPECT_GT(coverage.backlog_steps, 0U);
  EXPECT_GT(coverage.joins_without_quorum, 0U);
  EXPECT_GT(replacements, 0U);
  coverage.expect_every_outcome_of_identified_writes();
}

TEST(Cluster, AMajorityServesBesideFaultsThatNeverHeal) {
  std::map<std::string, uint64_t> injected;
  for_seeds(1, [&](uint64_t seed) {
    const RunOptions options{.seed = seed, .nodes = seed % 4 == 0 ? 5U : 3U, .steps = 5'000, .liveness = true};
    const RunResult result = run_cluster(options);
    expect_sound(options, result);
    for (const std::string& fault : result.lasting_faults) ++injected[fault];
  });
  for (const auto& [fault, count] : injected) std::cout << count << " x " << fault << "\n";
  if (setting("CONCLAVE_SIM_SEEDS", 0) == 1) return;
  EXPECT_GT(injected["leader: apply stops"] + injected["leader: checkpoint stops"], 0U);
}

TEST(Cluster, AQuorumServesBesideADeadMinorityHoweverSlowItIs) {
  std::map<std::string, uint64_t> injected;
  for_seeds(1, [&](uint64_t seed) {
    const RunOptions options{.seed = seed, .nodes = seed % 3 == 0 ? 5U : 3U, .steps = 2'000, .combined_faults = true};
    const RunResult result = run_cluster(options);
    expect_sound(options, result);
    for (const std::string& fault : result.lasting_faults) ++injected[fault];
  });
  for (const auto& [fault, count] : injected) std::cout << count << " x " << fault << "\n";
  if (setting("CONCLAVE_SIM_SEEDS", 0) == 1) return;
  for (const char* fault :
       {"leader: dead", "leader: slow syncs", "leader: log hangs", "follower: slow syncs", "outage"}) {
    EXPECT_GT(injected[fault], 0U) << fault;
  }
}

// Seeds that exposed a bug in the server or in a checker. They run regardless of CONCLAVE_SIM_SEEDS.
TEST(Cluster, RegressionSeeds) {
  for (const uint64_t seed : {6U, 24U, 48U, 95U, 189U, 221U, 276U, 284U, 1876U}) {
    const RunOptions options = with_membership_changes(seed);
    expect_sound(options, run_cluster(options));
  }
  for (const size_t nodes : {3U, 5U}) {
    const RunOptions options{.seed = 1876, .nodes = nodes};
    expect_sound(options, run_cluster(options));
  }
}

TEST(Cluster, WithoutFaultsEverythingIsAnswered) {
  const RunOptions options{
      .seed = 1,
      .nodes = 3,
      .faults = Faults::Kinds{false, false, false, false, false, false, false, false, false, false, false}};
  const RunResult result = run_cluster(options);
  expect_sound(options, result);
  EXPECT_EQ(result.faults_injected, 0U);
  EXPECT_GT(result.acknowledged, result.operations / 2);
}

TEST(Cluster, ASeedReplaysExactly) {
  const auto trace = [](uint64_t seed) { return run_cluster({.seed = seed, .nodes = 3, .steps = 15'000}).trace; };
  EXPECT_EQ(trace(7), trace(7));
  EXPECT_NE(trace(7), trace(8));
}

}  // namespace
}  // namespace sim
