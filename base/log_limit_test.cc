#include "base/log_limit.h"

#include <gtest/gtest.h>

namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

TEST(LogLimit, AdmitsItsLinesInEachPeriodAndCountsTheRest) {
  LogLimit limit(2, seconds(1));
  EXPECT_EQ(limit.admit(seconds(0)), 0U);
  EXPECT_EQ(limit.admit(milliseconds(500)), 0U);
  EXPECT_EQ(limit.admit(milliseconds(500)), std::nullopt);
  EXPECT_EQ(limit.admit(milliseconds(999)), std::nullopt);
  EXPECT_EQ(limit.admit(seconds(1)), 2U);
  EXPECT_EQ(limit.admit(seconds(1)), 0U);
  EXPECT_EQ(limit.admit(seconds(1)), std::nullopt);
}

TEST(LogLimit, LimitsEachSubjectSeparately) {
  LogLimit limit(1, seconds(30));
  const std::chrono::steady_clock::time_point begin(std::chrono::hours(1));
  EXPECT_TRUE(limit.due(begin, "a"));
  EXPECT_FALSE(limit.due(begin, "a"));
  EXPECT_TRUE(limit.due(begin, "b"));
  EXPECT_FALSE(limit.due(begin + seconds(30) - milliseconds(1), "a"));
  EXPECT_TRUE(limit.due(begin + seconds(30), "a"));
  EXPECT_FALSE(limit.due(begin + seconds(30) + milliseconds(1), "a"));
}

TEST(LogLimit, RemembersABoundedNumberOfSubjects) {
  LogLimit limit(1, seconds(30));
  const std::chrono::steady_clock::time_point now(std::chrono::hours(1));
  for (size_t i = 0; i < LogLimit::kMaxSubjects; ++i) EXPECT_TRUE(limit.due(now, std::to_string(i)));
  EXPECT_FALSE(limit.due(now, "0"));
  EXPECT_TRUE(limit.due(now, "one more"));
  EXPECT_TRUE(limit.due(now, "0")) << "forgotten with all others";
}

}  // namespace
