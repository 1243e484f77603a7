#include <gtest/gtest.h>

#include <array>
#include <cstdio>
#include <cstdlib>
#include <span>
#include <string>
#include <utility>

#include "base/test_stride.h"
#include "sim/sdk/run.h"
#include "sim/sdk/workloads/workload.h"

namespace sim::sdk {
namespace {

constexpr std::uint64_t kDefaultSeeds = 361;

// What the seeds must reach, or they could pass by doing nothing. A fifth of them reach the common situations.
// clang-format off
constexpr std::array kCommonSituations{
    "done: add", "done: campaign", "done: commit", "done: commit_and_unlock", "done: enter", "done: get",
    "done: hold", "done: leave", "done: lock", "done: next", "done: pop", "done: proclaim", "done: push", "done: put",
    "done: release", "done: resign", "done: set_weight", "done: try_lock", "done: try_pop", "done: unlock",
    "done: wait", "error: aborted", "error: cancelled", "error: deadline exceeded", "fault: client ended",
    "fault: client paused", "fault: compaction", "fault: key deleted", "fault: member frozen",
    "fault: member isolated", "fault: member killed", "fault: member powered off", "fault: permission revoked",
    "fault: request delayed", "fault: request dropped", "fault: response delayed", "fault: response dropped",
    "fault: restore", "fault: stream cut", "barrier round", "call pending when its client ended",
    "configuration checked", "duplex stream", "hold granted after waiting", "instance list checked", "synced catalog checked",
    "leader view checked", "member reported as failed", "request arrived after the client gave up",
    "run with etcd's features", "run without faults", "session lost", "uncertain write was applied",
    "uncertain write was not applied", "watch batch", "write succeeded despite a lost message",
    "call after an upgrade", "call before an upgrade", "client forgotten", "done: del", "done: txn",
    "fault: clients evicted", "response checked", "stored response repeated", "write abandoned",
    "done: grant_lease", "done: keep_lease_alive", "done: lease_time_to_live", "done: revoke_lease",
    "done: try_campaign", "layers checked", "done: claim", "done: try_claim", "done: complete", "item claimed again"};
constexpr std::array kRareSituations{
    "done: close_session", "done: drain", "error: permission denied", "fault: callback blocked",
    "fault: large message", "fault: session ended", "adoption reports checked", "batch", "hold lost",
    "session reopened", "settings rejected", "try_lock refused", "watch gap", "watch relisted",
    "abandoned write was applied before the client's next", "incomplete response", "session expired",
    "overdue keepalive had a member to reach", "fault: member never heals",
    "destructor waits for a health check", "failed health check published", "health check beside an overdue one",
    "overdue health check published", "cached layers checked", "canary of layers/common/", "canary of layers/own/",
    "last good layers after a canary", "layers rejected", "write after opening a watch",
    "max_hold ended", "pop beside a claim"};
// clang-format on

void expect_covered(const Coverage& coverage, std::span<const char* const> situations) {
  for (const char* situation : situations) EXPECT_TRUE(coverage.contains(situation)) << situation;
}

std::string setting(const char* name, const std::string& otherwise) {
  const char* text = std::getenv(name);
  return text != nullptr ? text : otherwise;
}

TEST(Sdk, KeepsItsGuaranteesUnderRandomFaults) {
  const std::uint64_t first = std::stoull(setting("CONCLAVE_SIM_FIRST", "1"));
  const std::uint64_t seeds = std::stoull(setting("CONCLAVE_SIM_SEEDS", std::to_string(sample_size(kDefaultSeeds))));
  const std::string workload = setting("CONCLAVE_SIM_WORKLOAD", "");
  const std::string protocol = setting("CONCLAVE_SIM_PROTOCOL", "");
  ASSERT_TRUE(protocol.empty() || protocol == "fallback" || protocol == "identity") << protocol;
  std::uint64_t failures_left = std::stoull(setting("CONCLAVE_SIM_FAILURES", "1"));
  Coverage coverage;
  for (std::uint64_t seed = first; seed < first + seeds; ++seed) {
    Plan plan = Plan::of(seed, workload);
    if (!protocol.empty()) {
      plan.cluster.etcd_features = protocol == "fallback";
      plan.upgrade_after.reset();
    }
    const Report report = run(plan);
    if (!report.violation.empty()) {
      ADD_FAILURE() << report.violation << "\n" << report.plan << ": seed " << seed;
      if (--failures_left == 0) return;
    }
    for (const auto& [situation, count] : report.coverage) coverage[situation] += count;
  }
  for (const auto& [situation, count] : coverage)
    std::printf("%9s %s\n", std::to_string(count).c_str(), situation.c_str());
  if (!workload.empty() || !protocol.empty()) return;
  if (seeds >= kDefaultSeeds / 5) expect_covered(coverage, kCommonSituations);
  if (seeds >= kDefaultSeeds) expect_covered(coverage, kRareSituations);
}

TEST(Sdk, ReplaysASeedIdentically) {
  std::uint64_t previous = 0;
  for (std::uint64_t seed = 1; seed <= sample_size(workload_types().size()); ++seed) {
    const Report first = run(Plan::of(seed));
    const Report second = run(Plan::of(seed));
    EXPECT_EQ(first.trace, second.trace) << first.plan << ": seed " << seed;
    EXPECT_EQ(first.coverage, second.coverage) << first.plan << ": seed " << seed;
    EXPECT_NE(first.trace, std::exchange(previous, first.trace));
  }
}

}  // namespace
}  // namespace sim::sdk
