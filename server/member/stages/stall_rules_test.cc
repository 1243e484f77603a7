#include "member/stages/stall_rules.h"

#include <gtest/gtest.h>

#include <string>
#include <vector>

namespace member::stall_rules_test {
namespace {

using namespace std::chrono_literals;
using enum StallState;
using enum Stall::Part;
using enum WorkDelay::Kind;

// For `duration`, one delay grows from zero. The state is checked at the end.
struct Phase {
  std::optional<WorkDelay> delay;  // empty: the member is idle
  Time duration;
  StallState state;
  std::optional<uint64_t> peer_delay_ticks = 0;
  bool out_of_space = false;
  bool finishes_work = false;
};

constexpr std::optional<WorkDelay> kIdle;
constexpr WorkDelay kLogHangs{kStandstill, kLog};
constexpr WorkDelay kStoreHangs{kStandstill, kStore};
constexpr WorkDelay kLoopHangs{kStandstill, kLog, {}, "raft"};
constexpr WorkDelay kSnapshotHangs{kBackgroundStandstill, kStore, {}, "snapshot"};
constexpr WorkDelay kNoEntries{kBackgroundStandstill, kReplication};
constexpr WorkDelay kStoreLags{kLag, kStore};
constexpr std::optional<uint64_t> kNoPeer;

StallVerdict play(const std::vector<Phase>& phases) {
  const Options options;
  StallVerdict verdict;
  StallSample sample;
  for (const Phase& phase : phases) {
    sample.peer_delay_ticks = phase.peer_delay_ticks;
    sample.out_of_space = phase.out_of_space;
    sample.finished_work = phase.finishes_work;
    for (Time time = options.heartbeat_interval; time <= phase.duration; time += options.heartbeat_interval) {
      sample.now += options.heartbeat_interval;
      sample.delays.clear();
      if (phase.delay) sample.delays.emplace_back(*phase.delay).time = time;
      verdict = judge_stall(verdict, sample, options);
    }
    SCOPED_TRACE("phase " + std::to_string(&phase - phases.data()));
    EXPECT_EQ(verdict.state, phase.state);
    EXPECT_EQ(verdict.stall.has_value(), phase.state >= kStalled);
    EXPECT_EQ(verdict.pace.unfit_to_lead, phase.state >= kSlow);
  }
  return verdict;
}

TEST(StallRules, NamesTheStateAfterEachPhase) {
  struct Row {
    const char* name;
    std::vector<Phase> phases;
  };
  const std::vector<Row> rows = {
      {"idle", {{kIdle, 100s, kPrompt}}},
      {"a short sync", {{kLogHangs, 900ms, kPrompt}}},
      {"a slow sync", {{kLogHangs, 1s, kSlow}, {kIdle, 100ms, kPrompt}, {kLogHangs, 2900ms, kSlow}}},
      {"a slow store", {{kStoreHangs, 2900ms, kPrompt}}},
      {"a hanging log", {{kLogHangs, 3s, kRefusing}}},
      {"a hanging store", {{kStoreHangs, 3s, kRefusing}}},
      {"shortly before the eviction", {{kLogHangs, 8800ms, kRefusing}}},
      {"a lasting hang", {{kLogHangs, 9s, kEvicting}}},
      {"one hang", {{kLogHangs, 7s, kRefusing}, {kIdle, 2900ms, kRefusing}, {kIdle, 100ms, kPrompt}}},
      {"after an eviction", {{kLogHangs, 9s, kEvicting}, {kIdle, 2900ms, kEvicting}, {kIdle, 100ms, kPrompt}}},
      {"steadily slow syncs",
       {{kLogHangs, 4s, kRefusing},
        {kLogHangs, 4s, kRefusing},
        {kLogHangs, 2s, kEvicting},
        {kLogHangs, 100ms, kEvicting}}},
      {"a relapse",
       {{kLogHangs, 4s, kRefusing},
        {kIdle, 50s, kPrompt},
        {kLogHangs, 4s, kRefusing},
        {kIdle, 5900ms, kRefusing},
        {kIdle, 100ms, kPrompt}}},
      {"a second relapse",
       {{kLogHangs, 4s, kRefusing},
        {kIdle, 10s, kPrompt},
        {kLogHangs, 4s, kRefusing},
        {kIdle, 10s, kPrompt},
        {kLogHangs, 4s, kRefusing},
        {kIdle, 11900ms, kRefusing},
        {kIdle, 100ms, kPrompt}}},
      {"prompt work after a second relapse",
       {{kLogHangs, 4s, kRefusing},
        {kIdle, 10s, kPrompt},
        {kLogHangs, 4s, kRefusing},
        {kIdle, 10s, kPrompt},
        {kLogHangs, 4s, kRefusing},
        {kIdle, 5s, kRefusing, 0, false, true},
        {kIdle, 1s, kPrompt, 0, false, true}}},
      {"two unrelated hangs",
       {{kLogHangs, 4s, kRefusing}, {kIdle, 70s, kPrompt}, {kLogHangs, 4s, kRefusing}, {kIdle, 3s, kPrompt}}},
      {"the peer slows down too", {{kLogHangs, 4s, kRefusing}, {kIdle, 100ms, kPrompt, 20}}},
      {"the peer is lost", {{kLogHangs, 4s, kRefusing}, {kIdle, 100ms, kPrompt, kNoPeer}}},
      {"without a peer", {{kLogHangs, 100s, kStalled, kNoPeer}, {kIdle, 100ms, kPrompt, kNoPeer}}},
      {"beside an equally slow peer", {{kLogHangs, 6s, kStalled, 20}, {kIdle, 100ms, kPrompt, 20}}},
      {"three times as slow as a peer", {{kLogHangs, 6100ms, kRefusing, 20}}},
      {"a full disk", {{kIdle, 100ms, kSlow, 0, true}, {kIdle, 100ms, kPrompt}}},
      {"a hanging Raft loop", {{kLoopHangs, 3s, kRefusing, 1000}}},
      {"background work", {{kSnapshotHangs, 14s, kPrompt}, {kSnapshotHangs, 15s, kRefusing}}},
      {"replication", {{kNoEntries, 14s, kPrompt}, {kNoEntries, 15s, kRefusing}}},
      {"long work", {{kStoreLags, 29s, kPrompt}, {kStoreLags, 30s, kRefusing}}},
      {"work that is long for all", {{kStoreLags, 60s, kSlow, 60}}},
      {"two checkpoints beside an equally slow peer", {{kStoreLags, 60s, kSlow, 14}}},
      {"six times the lag of a peer", {{kStoreLags, 86s, kRefusing, 14}}},
  };
  for (const Row& row : rows) {
    SCOPED_TRACE(row.name);
    play(row.phases);
  }
}

TEST(StallRules, DescribesTheStall) {
  struct Row {
    Phase phase;
    std::string message;
    bool needs_restart;
  };
  const std::vector<Row> rows = {
      {{kLogHangs, 59s, kEvicting}, "the Raft log has made no progress for 59 s", false},
      {{kStoreHangs, 60s, kStalled, kNoPeer}, "the store has made no progress for 60 s", true},
      {{kStoreHangs, 60s, kEvicting, 0, true}, "the store has made no progress for 60 s", false},
      {{kSnapshotHangs, 300s, kEvicting}, "the snapshot thread has made no progress for 300 s", true},
      {{kNoEntries, 300s, kEvicting}, "replication from the leader has made no progress for 300 s", false},
      {{kStoreLags, 600s, kEvicting}, "the store is behind by 600 s", false},
  };
  for (const Row& row : rows) {
    const Stall stall = play({row.phase}).stall.value_or(Stall{});
    EXPECT_EQ(stall.message, "member is stalled: " + row.message);
    EXPECT_EQ(stall.needs_restart, row.needs_restart) << row.message;
  }
  const Stall recovering = play({{kStoreHangs, 60s, kEvicting}, {kIdle, 1s, kEvicting}}).stall.value_or(Stall{});
  EXPECT_EQ(recovering.message, "member is stalled: the store was slow recently");
  EXPECT_FALSE(recovering.needs_restart);
}

}  // namespace
}  // namespace member::stall_rules_test
