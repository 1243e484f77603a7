#include "member/stages/stall_monitor.h"

#include <algorithm>
#include <utility>

#include "base/log.h"

namespace member {
namespace {

constexpr int kIntervalsPerSampleMax = 3;
// How many times longer than a standstill these delays may be. Entries can wait for a checkpoint, and so for many
// syncs.
constexpr int kBackgroundLenience = 5;
constexpr int kLagLenience = 10;
constexpr int kRestartTimeouts = 20;
// Not every client reopens a stream, so a short stall spares some. But a lock's waiter that misses an event blocks the
// whole queue, and etcd's recipes do not ask for a leader.
constexpr int kLastingTimeouts = 2;
// The time constant with which the recent delay fades. Finished work shows that the member has recovered, whereas an
// idle member shows nothing.
constexpr double kFadeTimeoutsAfterWork = 0.5;
constexpr double kFadeTimeoutsWithoutWork = 8;
// Limits how long a past stall can keep a member from replacing a leader.
constexpr int kRememberedTimeoutsMax = 2;

uint64_t progress_of(const StallMonitor::Stages& stages) {
  uint64_t sum = 0;
  for (Stage* stage : stages) sum += stage->progress().count();
  return sum;
}

}  // namespace

Time StallMonitor::Delay::weighted() const {
  if (kind == Kind::kStandstill) return time;
  return time / (kind == Kind::kLag ? kLagLenience : kBackgroundLenience);
}

std::string StallMonitor::Delay::describe() const {
  std::string subject = part == Stall::Part::kLog ? "the Raft log" : "the store";
  if (part == Stall::Part::kReplication) subject = "replication from the leader";
  if (stage != nullptr) subject = std::string("the ") + stage->name() + " thread";
  return "member is stalled: " + subject + (kind == Kind::kLag ? " is behind by " : " has made no progress for ") +
         std::to_string(time / std::chrono::seconds(1)) + " s";
}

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

  const RaftStatus raft = parts_.raft();
  const bool finished_work = sample(raft);
  const std::vector<Delay> all = delays();
  const Time worst = std::ranges::max(all, {}, &Delay::weighted).weighted();
  const Time recent = update_recent_delay(worst, finished_work);

  // A change of leader costs clients less than a change of member, so a standstill of the log causes it sooner.
  const raft::Pace pace{
      .unfit_to_lead = worst >= options.stall_timeout() || log_.standstill(now_) >= options.election_timeout,
      .delay_ticks = static_cast<uint64_t>(worst / options.heartbeat_interval),
      .recent_delay_ticks = static_cast<uint64_t>(recent / options.heartbeat_interval)};
  parts_.set_pace(pace);
  // A Raft loop that hangs serves no client, and what it last reported about the peers is stale.
  const bool loop_hangs = std::ranges::any_of(all, [&](const Delay& delay) {
    return delay.stage != nullptr && delay.stage->never_blocks() && delay.time >= options.stall_timeout();
  });
  publish(judge(all, loop_hangs || (raft.peer_delay_ticks && pace.is_outpaced_by(*raft.peer_delay_ticks))));
  return sampled_at_ + options.heartbeat_interval;
}

// Returns true if entries were synced or applied since the previous sample.
bool StallMonitor::sample(const RaftStatus& raft) {
  const uint64_t of_log = progress_of(parts_.log);
  const uint64_t of_store = progress_of(parts_.store) + (parts_.checkpoint.awaits_log() ? of_log : 0);
  const bool full = parts_.failure.out_of_space();  // the retries make disk calls, but achieve nothing
  const bool synced = log_.add(now_, {raft.batches_submitted, raft.batches_synced, full ? 0 : of_log});
  const bool applied = store_.add(now_, {raft.submitted_index, raft.applied_index, full ? 0 : of_store});
  replication_.add(now_, {raft.leader_commit_index, raft.commit_index, progress_of(parts_.snapshots)});
  catch_up_.add(now_, {raft.leader_commit_index, raft.applied_index});
  for (size_t i = 0; i < stages_.size(); ++i) {
    Stage& stage = *parts_.all[i];
    const uint64_t steps = stage.steps();
    stages_[i].add(now_, {steps + (stage.has_work(sampled_at_) ? 1 : 0), steps, stage.progress().count()});
    if (&stage == &parts_.checkpoint) sample_checkpoint(stages_[i].standstill(now_));
  }
  return synced || applied;
}

void StallMonitor::sample_checkpoint(Time standstill) {
  const uint64_t count = parts_.checkpoint.finished();
  if (std::exchange(checkpoints_, count) != count) checkpoint_standstills_ = {checkpoint_standstills_[1], {}};
  checkpoint_standstills_[1] = std::max(checkpoint_standstills_[1], standstill);
}

// Returns the delay that peers compare their own with.
Time StallMonitor::update_recent_delay(Time worst, bool finished_work) {
  const std::chrono::duration<double> timeout = parts_.options.stall_timeout();
  const auto fade_time = timeout * (finished_work ? kFadeTimeoutsAfterWork : kFadeTimeoutsWithoutWork);
  const double kept = fade_time / (fade_time + parts_.options.heartbeat_interval);
  const Time limit = kRememberedTimeoutsMax * parts_.options.stall_timeout();
  recent_delay_ = std::max(worst, std::min(std::chrono::duration_cast<Time>(recent_delay_ * kept), limit));
  // Only checkpoints sync the store, and each member runs them at its own times. Without this memory, equally slow
  // members would take turns at looking stalled. Half of it excuses a peer whose syncs take up to 1.5 times as long.
  return std::max(recent_delay_, std::min(std::ranges::max(checkpoint_standstills_) / 2, limit));
}

// Causes come before their effects: the store's checkpoints wait for the log, and replication waits for both.
std::vector<StallMonitor::Delay> StallMonitor::delays() const {
  using Kind = Delay::Kind;
  using Part = Stall::Part;
  std::vector<Delay> all = {{Kind::kStandstill, Part::kLog, log_.standstill(now_)},
                            {Kind::kStandstill, Part::kStore, store_.standstill(now_)}};
  for (size_t i = 0; i < stages_.size(); ++i) {
    const Stage* stage = parts_.all[i];
    const Kind kind = stage->never_blocks() ? Kind::kStandstill : Kind::kBackgroundStandstill;
    const Part part = std::ranges::count(parts_.log, stage) > 0 ? Part::kLog : Part::kStore;
    all.push_back({kind, part, stages_[i].standstill(now_), stage});
  }
  all.push_back({Kind::kLag, Part::kLog, log_.lag(now_)});
  all.push_back({Kind::kLag, Part::kStore, store_.lag(now_)});
  all.push_back({Kind::kBackgroundStandstill, Part::kReplication, replication_.standstill(now_)});
  all.push_back({Kind::kLag, Part::kReplication, catch_up_.lag(now_)});
  return all;
}

std::optional<Stall> StallMonitor::judge(const std::vector<Delay>& delays, bool outpaced) const {
  const Time timeout = parts_.options.stall_timeout();
  std::optional<Stall> stall;
  for (const Delay& delay : delays) {
    const bool advances = delay.kind == Delay::Kind::kLag;
    if (delay.weighted() < timeout || (advances && !outpaced)) continue;  // work that is long for all is no stall
    if (!stall) stall = Stall{.part = delay.part, .message = delay.describe(), .refuses_clients = outpaced};
    const bool hangs = !advances && delay.part != Stall::Part::kReplication && !parts_.failure.out_of_space();
    if (hangs && delay.weighted() >= kRestartTimeouts * timeout) stall->needs_restart = true;
  }
  return stall;
}

void StallMonitor::publish(std::optional<Stall> stall) {
  const bool refuses = stall && stall->refuses_clients;
  if (!refuses) served_at_ = now_;
  if (stall) stall->lasting = now_ - served_at_ >= kLastingTimeouts * parts_.options.stall_timeout();
  bool was_stalled = false;
  {
    const MutexLock lock(mutex_);
    was_stalled = std::exchange(stall_, stall).has_value();
  }
  const bool refused = refuses_clients_.exchange(refuses);
  if (!stall) {
    if (was_stalled) log_info("member is no longer stalled");
    return;
  }
  if (!was_stalled || (refuses && !refused)) {
    const char* advice = stall->part == Stall::Part::kReplication
                             ? "; unless it is catching up, check its disk and its connections to the leader"
                             : "; check its disk";
    log_error(stall->message + advice, {{"refuses_clients", refuses}});
  }
  if (refuses) parts_.refusing(*stall);
}

}  // namespace member
