#include <gtest/gtest.h>

#include <cstdio>
#include <cstdlib>
#include <string>

#include "base/test_stride.h"
#include "sim/sdk/run.h"
#include "sim/sdk/workloads/workload.h"

namespace sim::sdk {
namespace {

constexpr std::uint64_t kDefaultSeeds = 450;

std::string setting(const char* name, const std::string& otherwise) {
  const char* text = std::getenv(name);
  return text != nullptr ? text : otherwise;
}

TEST(Sdk, KeepsItsGuaranteesUnderRandomFaults) {
  const std::uint64_t first = std::stoull(setting("CONCLAVE_SIM_FIRST", "1"));
  const std::uint64_t seeds = std::stoull(setting("CONCLAVE_SIM_SEEDS", std::to_string(sample_size(kDefaultSeeds))));
  const std::string workload = setting("CONCLAVE_SIM_WORKLOAD", "");
  std::uint64_t failures_left = std::stoull(setting("CONCLAVE_SIM_FAILURES", "1"));
  Coverage coverage;
  for (std::uint64_t seed = first; seed < first + seeds; ++seed) {
    const Report report = run(Plan::of(seed, workload));
    if (!report.violation.empty()) {
      ADD_FAILURE() << report.violation << "\n" << report.plan << ": seed " << seed;
      if (--failures_left == 0) return;
    }
    for (const auto& [situation, count] : report.coverage) coverage[situation] += count;
  }
  for (const auto& [situation, count] : coverage)
    std::printf("%9s %s\n", std::to_string(count).c_str(), situation.c_str());
}

TEST(Sdk, ReplaysASeedIdentically) {
  std::uint64_t previous = 0;
  for (std::uint64_t seed = 1; seed <= sample_size(2 * workload_types().size()); ++seed) {
    const Report first = run(Plan::of(seed));
    const Report second = run(Plan::of(seed));
    EXPECT_EQ(first.trace, second.trace) << first.plan << ": seed " << seed;
    EXPECT_EQ(first.coverage, second.coverage) << first.plan << ": seed " << seed;
    EXPECT_NE(first.trace, std::exchange(previous, first.trace));
  }
}

}  // namespace
}  // namespace sim::sdk
