#include "config/canary_search.h"

#include <gtest/gtest.h>

#include <optional>

namespace conclave::canary_search_test {
namespace {

using internal::LayerSet;

std::optional<LayerSet> choice(LayerSet offered, LayerSet active, const std::function<bool(LayerSet)>& is_good) {
  std::optional<LayerSet> running;
  const bool accepted = internal::search_canaries(offered, active, [&](LayerSet subset) {
    if (!is_good(subset)) return false;
    EXPECT_EQ(running.value_or(0) & ~subset, LayerSet());
    running = subset;
    return true;
  });
  EXPECT_EQ(accepted, running.has_value());
  return running;
}

TEST(CanarySearch, FindsEveryGoodCanaryWhicheverAreBadOrActive) {
  constexpr unsigned kAll = 0b111111;
  for (unsigned good = 0; good <= kAll; ++good) {
    for (unsigned active = 0; active <= kAll; ++active)
      ASSERT_EQ(choice(kAll, active, [&](LayerSet subset) { return (subset | LayerSet(good)) == good; }), good);
  }
}

TEST(CanarySearch, AnActiveCanaryWinsAConflict) {
  EXPECT_EQ(choice(0b111, 0b100, [](LayerSet subset) { return !subset[2] || subset.count() == 1; }), 0b100);
}

TEST(CanarySearch, CanariesThatNeedEachOtherRunBesideABadOne) {
  EXPECT_EQ(choice(0b111, 0, [](LayerSet subset) { return subset == 0b101 || subset.none(); }), 0b101);
}

TEST(CanarySearch, TriesAtMostThreeSubsetsForEachLayer) {
  int attempts = 0;
  EXPECT_EQ(choice(LayerSet().set(), 0xff, [&](LayerSet /*subset*/) { return ++attempts == 0; }), std::nullopt);
  EXPECT_LE(attempts, 3 * 17);
}

}  // namespace
}  // namespace conclave::canary_search_test
