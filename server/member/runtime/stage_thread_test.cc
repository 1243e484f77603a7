#include "member/runtime/stage_thread.h"

#include <gtest/gtest.h>

#include <atomic>
#include <vector>

namespace member {
namespace {

class SummingStage final : public Stage {
 public:
  Time step() override {
    EXPECT_FALSE(stepping_.exchange(true)) << "two steps at once";
    inbox.drain(drained_);
    int added = 0;
    for (const int number : drained_) added += number;
    // A negative number requests one step without a wake-up, which adds 1.
    if (real_world().clock.monotonic() >= due_) {
      due_ = kWhenWoken;
      ++added;
    }
    if (added < 0) due_ = real_world().clock.monotonic() + std::chrono::milliseconds(1);
    if (added != 0) last_thread.store(std::this_thread::get_id());
    sum += added;
    sum.notify_all();
    stepping_.store(false);
    return due_;
  }
  const char* name() const override { return "summing"; }
  bool never_blocks() const override { return true; }
  void wait_for(int expected) const {
    for (int seen = sum.load(); seen != expected; seen = sum.load()) sum.wait(seen);
  }

  Inbox<int> inbox{*this, 1'000'000};
  std::atomic<int> sum = 0;
  std::atomic<std::thread::id> last_thread;

 private:
  std::atomic<bool> stepping_ = false;
  std::vector<int> drained_;
  Time due_ = kWhenWoken;
};

class StageThreadTest : public testing::Test {
 protected:
  void SetUp() override { thread_.start(); }
  // The stage's own thread may still be busy with the previous step, and then takes the next one too.
  void push_until_run_here(int number, int sum_per_push) {
    do {
      const int expected = stage_.sum + sum_per_push;
      std::this_thread::yield();
      ASSERT_TRUE(stage_.inbox.push_and_run(int{number}));
      const bool ran_here = stage_.last_thread.load() == std::this_thread::get_id();
      stage_.wait_for(expected);
      if (ran_here) return;
    } while (true);
  }

  SummingStage stage_;
  StageThread thread_{stage_, real_world().clock};
};

TEST_F(StageThreadTest, AnIdleStageRunsOnTheCallingThread) {
  push_until_run_here(1, 1);
  EXPECT_EQ(stage_.last_thread.load(), std::this_thread::get_id());
}

TEST_F(StageThreadTest, TheOwnThreadKeepsADeadlineThatWasSetOnAnotherThread) {
  push_until_run_here(-5, -4);
  EXPECT_NE(stage_.last_thread.load(), std::this_thread::get_id());
}

TEST_F(StageThreadTest, ConcurrentCallersLoseNoWorkAndNeverOverlap) {
  constexpr int kPushes = 5000;
  std::vector<std::thread> callers;
  for (const auto push : {&Inbox<int>::push, &Inbox<int>::push_and_run, &Inbox<int>::push_and_run}) {
    callers.emplace_back([this, push] {
      for (int i = 0; i < kPushes; ++i) EXPECT_TRUE((stage_.inbox.*push)(1));
    });
  }
  for (std::thread& caller : callers) caller.join();
  stage_.wait_for(3 * kPushes);
}

TEST_F(StageThreadTest, AStoppedStageDoesNotRun) {
  push_until_run_here(1, 1);
  thread_.stop();
  const int before = stage_.sum;
  ASSERT_TRUE(stage_.inbox.push_and_run(1));
  EXPECT_EQ(stage_.sum, before);
}

}  // namespace
}  // namespace member
