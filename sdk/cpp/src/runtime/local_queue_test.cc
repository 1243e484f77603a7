#include "runtime/local_queue.h"

#include <gtest/gtest.h>

#include <chrono>

namespace conclave::inline v1::internal {
namespace {

TEST(LocalQueue, LetsThemThroughInOrderAndWakesOnlyTheNext) {
  LocalQueue queue;
  Turn first = queue.enter("a");
  Turn second = queue.enter("a");
  Turn third = queue.enter("a");
  const Turn fourth = queue.enter("a");
  EXPECT_TRUE(first.reached.stop_requested());
  EXPECT_FALSE(second.reached.stop_requested());
  second = {};  // gave up
  EXPECT_FALSE(third.reached.stop_requested());
  first = {};
  EXPECT_TRUE(third.reached.stop_requested());
  EXPECT_FALSE(fourth.reached.stop_requested());
  third = {};
  EXPECT_TRUE(fourth.reached.stop_requested());
}

TEST(LocalQueue, AdmitsAsManyAsItsWidth) {
  LocalQueue queue;
  const Turn first = queue.enter("a", 2);
  Turn second = queue.enter("a", 2);
  Turn third = queue.enter("a", 2);
  Turn fourth = queue.enter("a", 2);
  Turn fifth = queue.enter("a", 2);
  EXPECT_TRUE(second.reached.stop_requested());
  EXPECT_FALSE(third.reached.stop_requested());
  third = {};
  EXPECT_FALSE(fourth.reached.stop_requested());
  second = {};
  EXPECT_TRUE(fourth.reached.stop_requested());
  EXPECT_FALSE(fifth.reached.stop_requested());
  fifth = {};
  EXPECT_FALSE(queue.enter("a", 2).reached.stop_requested());
  fourth = {};
  EXPECT_TRUE(queue.enter("a", 2).reached.stop_requested());
}

TEST(LocalQueue, KeepsNamesApartAndKnowsWhetherOneIsFree) {
  LocalQueue queue;
  auto a = queue.try_enter("a");
  EXPECT_TRUE(a);
  EXPECT_FALSE(queue.try_enter("a"));
  EXPECT_TRUE(queue.try_enter("b"));
  a.reset();
  EXPECT_TRUE(queue.try_enter("a"));
}

}  // namespace
}  // namespace conclave::inline v1::internal
