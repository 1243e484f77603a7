#include "member/stages/stall_monitor.h"

#include <algorithm>
#include <utility>

#include "base/log.h"

namespace member {
namespace {

constexpr int kIntervalsPerSampleMax = 3;

uint64_t progress_of(const StallMonitor::Stages& stages) {
  uint64_t sum = 0;
  for (Stage* stage : stages) sum += stage->progress().count();
  return sum;
}

}  // namespace

StallMonitor::StallMonitor(Parts parts)
    : parts_(std::move(parts)), sampled_at_(parts_.clock.monotonic()), stages_(parts_.all.size()) {}

void StallMonitor::add_metrics(metrics::Registry& registry) const {
  const auto add = [&](Stall::Part part, const char* label) {
    const auto stalled = [this, part] {
      const auto current = stall();
      return current && current->part == part ? 1.0 : 0.0;
    };
    registry.gauge("conclave_member_stalled", "1 if this part of the member has work that does not advance.", stalled,
                   {{"part", label}});
  };
  add(Stall::Part::kLog, "log");
  add(Stall::Part::kStore, "store");
  add(Stall::Part::kReplication, "replication");
}

std::optional<Stall> StallMonitor::stall() const {
  const MutexLock lock(mutex_);
  return stall_;
}

Status StallMonitor::serving() const {
  if (!refuses_clients_.load()) return {};
  const auto current = stall();
  return current ? ::fail(Code::kUnavailable, current->message) : Status();
}

Time StallMonitor::step() {
  const Options& options = parts_.options;
  const Time before = std::exchange(sampled_at_, parts_.clock.monotonic());
  now_ += std::min<Time>(sampled_at_ - before, kIntervalsPerSampleMax * options.heartbeat_interval);
  if (parts_.failure.failed()) return kWhenWoken;

  const StallState state = verdict_.state;
  verdict_ = judge_stall(verdict_, sample(parts_.raft()), options);
  parts_.set_pace(verdict_.pace);
  publish(state);
  commits_stalled_.store(commits_.standstill(now_) >= options.stall_timeout());
  return sampled_at_ + options.heartbeat_interval;
}

StallSample StallMonitor::sample(const RaftStatus& raft) {
  const uint64_t of_log = progress_of(parts_.log);
  const uint64_t of_store = progress_of(parts_.store) + (parts_.checkpoint.awaits_log() ? of_log : 0);
  const bool full = parts_.failure.out_of_space();  // the retries make disk calls, but achieve nothing
  const bool synced = log_.add(now_, {raft.batches_submitted, raft.batches_synced, full ? 0 : of_log});
  const bool applied = store_.add(now_, {raft.submitted_index, raft.applied_index, full ? 0 : of_store});
  replication_.add(now_, {raft.leader_commit_index, raft.commit_index, progress_of(parts_.snapshots)});
  commits_.add(now_, {raft.last_index, std::max(raft.commit_index, raft.leader_commit_index)});
  catch_up_.add(now_, {raft.leader_commit_index, raft.applied_index});
  for (size_t i = 0; i < stages_.size(); ++i) {
    Stage& stage = *parts_.all[i];
    const uint64_t steps = stage.steps();
    stages_[i].add(now_, {steps + (stage.has_work(sampled_at_) ? 1 : 0), steps, stage.progress().count()});
    if (&stage == &parts_.checkpoint) sample_checkpoint(stages_[i].standstill(now_));
  }
  return {.now = now_,
          .delays = delays(),
          .peer_delay_ticks = raft.peer_delay_ticks,
          .checkpoint_standstill = std::ranges::max(checkpoint_standstills_),
          .finished_work = synced || applied,
          .out_of_space = full};
}

void StallMonitor::sample_checkpoint(Time standstill) {
  const uint64_t count = parts_.checkpoint.finished();
  if (std::exchange(checkpoints_, count) != count) checkpoint_standstills_ = {checkpoint_standstills_[1], {}};
  checkpoint_standstills_[1] = std::max(checkpoint_standstills_[1], standstill);
}

// Causes come before their effects: the store's checkpoints wait for the log, and replication waits for both.
std::vector<WorkDelay> StallMonitor::delays() const {
  using Kind = WorkDelay::Kind;
  using Part = Stall::Part;
  std::vector<WorkDelay> all = {{Kind::kStandstill, Part::kLog, log_.standstill(now_)},
                                {Kind::kStandstill, Part::kStore, store_.standstill(now_)}};
  for (size_t i = 0; i < stages_.size(); ++i) {
    const Stage* stage = parts_.all[i];
    const Kind kind = stage->never_blocks() ? Kind::kStandstill : Kind::kBackgroundStandstill;
    const Part part = std::ranges::count(parts_.log, stage) > 0 ? Part::kLog : Part::kStore;
    all.push_back({kind, part, stages_[i].standstill(now_), stage->name()});
  }
  all.push_back({Kind::kLag, Part::kLog, log_.lag(now_)});
  all.push_back({Kind::kLag, Part::kStore, store_.lag(now_)});
  all.push_back({Kind::kBackgroundStandstill, Part::kReplication, replication_.standstill(now_)});
  all.push_back({Kind::kLag, Part::kReplication, catch_up_.lag(now_)});
  return all;
}

void StallMonitor::publish(StallState before) {
  const std::optional<Stall>& stall = verdict_.stall;
  const bool refuses = verdict_.state >= StallState::kRefusing;
  {
    const MutexLock lock(mutex_);
    stall_ = stall;
  }
  refuses_clients_.store(refuses);
  if (!stall) {
    if (before >= StallState::kStalled) log_info("member is no longer stalled");
    return;
  }
  if (before < (refuses ? StallState::kRefusing : StallState::kStalled)) {
    const char* advice = stall->part == Stall::Part::kReplication
                             ? "; unless it is catching up, check its disk and its connections to the leader"
                             : "; check its disk";
    log_error(stall->message + advice, {{"refuses_clients", refuses}});
  }
  if (refuses) parts_.refusing(*stall);
}

}  // namespace member
