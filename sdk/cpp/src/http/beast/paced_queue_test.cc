#include "http/beast/paced_queue.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <vector>

namespace conclave::inline v1::internal {
namespace {

TEST(PacedQueue, FinishesEarlyTasksBeforeItStartsLateOnes) {
  constexpr int kTasks = 100;
  constexpr int kSteps = 3;
  boost::asio::io_context context(1);
  PacedQueue queue(context);
  std::vector<int> finished;
  const std::function<void(int, int)> step = [&](int task, int left) {
    if (left == 0) return finished.push_back(task);
    boost::asio::post(context, [&, task, left] { step(task, left - 1); });
  };
  for (int task = 0; task < kTasks; ++task) {
    queue.post([&, task] {
      EXPECT_LE(task - std::ssize(finished), kSteps);
      step(task, kSteps);
    });
  }
  context.run();
  EXPECT_EQ(std::ssize(finished), kTasks);
  EXPECT_TRUE(std::ranges::is_sorted(finished));
}

}  // namespace
}  // namespace conclave::inline v1::internal
