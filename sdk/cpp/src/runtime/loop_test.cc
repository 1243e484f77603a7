#include "runtime/loop.h"

#include <gtest/gtest.h>

#include <atomic>
#include <chrono>
#include <future>
#include <memory>
#include <thread>
#include <vector>

#include "runtime/retry.h"

namespace conclave::inline v1::internal {
namespace {

using namespace std::chrono_literals;

TEST(Loop, RunsWhatIsDueInOrder) {
  std::vector<int> order;
  std::promise<void> done;
  ThreadLoop loop;
  const auto now = BootClock::now();
  loop.at(now + 3h, [&] { order.push_back(3); });
  loop.at(now + 1h, [&] { order.push_back(1); });
  loop.at(now + 1h, [&] { order.push_back(2); });
  loop.at(now + 4h, [&] { done.set_value(); });
  loop.post([&] { order.push_back(0); });
  move_clock(4h);
  done.get_future().wait();
  EXPECT_EQ(order, (std::vector{0, 1, 2, 3}));
}

TEST(Loop, DoesNotRunATaskEarly) {
  std::promise<TimePoint> ran;
  ThreadLoop loop;
  const TimePoint due = after(40ms);
  loop.at(due, [&] { ran.set_value(BootClock::now()); });
  EXPECT_GE(ran.get_future().get(), due);
}

TEST(Loop, ForgetsWhatIsCancelled) {
  std::atomic<int> runs{0};
  std::promise<void> done;
  ThreadLoop loop;
  const auto never = loop.at(kNever, [&] { ++runs; });
  const auto later = loop.at(BootClock::now() + 1h, [&] { ++runs; });
  EXPECT_TRUE(loop.cancel(never));
  EXPECT_TRUE(loop.cancel(later));
  EXPECT_FALSE(loop.cancel(later));
  loop.post([&] { done.set_value(); });
  done.get_future().wait();
  EXPECT_EQ(runs, 0);
}

TEST(Loop, RunsWhatBecameDueWhenTheClockWasMoved) {
  std::promise<void> done;
  std::atomic<int> runs{0};
  ThreadLoop loop;
  const auto now = BootClock::now();
  loop.at(now + 1h, [&] { done.set_value(); });
  loop.at(now + 3h, [&] { ++runs; });
  std::jthread sleeper([&] { pause_until(now + 1h, {}); });
  move_clock(2h);
  done.get_future().wait();
  sleeper.join();
  EXPECT_GE(BootClock::now(), now + 2h);
  EXPECT_EQ(runs, 0);
}

TEST(Loop, WaitsForARunningTaskWhenItStopsAndDestroysTheOthers) {
  auto loop = std::make_unique<ThreadLoop>();
  const auto held = std::make_shared<int>(1);
  loop->at(kNever, [held] {});
  std::promise<void> started;
  std::promise<void> release;
  std::atomic<bool> finished{false};
  loop->post([&] {
    started.set_value();
    release.get_future().wait();
    finished = true;
  });
  started.get_future().wait();
  auto stopped = std::async(std::launch::async, [&] { loop->stop(); });
  release.set_value();
  stopped.wait();
  EXPECT_TRUE(finished);
  EXPECT_EQ(held.use_count(), 1);
  loop->post([&] { finished = false; });
  loop.reset();
  EXPECT_TRUE(finished);
}

TEST(Loop, MayBeStoppedFromInside) {
  std::promise<void> done;
  auto loop = std::make_shared<ThreadLoop>();
  loop->post([&, loop] {
    EXPECT_TRUE(loop->on_thread());
    loop->stop();
    done.set_value();
  });
  done.get_future().wait();
  EXPECT_FALSE(loop->on_thread());
}

}  // namespace
}  // namespace conclave::inline v1::internal
