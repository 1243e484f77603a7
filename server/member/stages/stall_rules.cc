#include "member/stages/stall_rules.h"

#include <algorithm>
#include <string>

namespace member {
namespace {

using DelayKind = WorkDelay::Kind;

// How many times longer than a standstill these delays may be. Entries can wait for a checkpoint, and so for many
// syncs.
constexpr int kBackgroundLenience = 5;
constexpr int kLagLenience = 10;
// The other constants are multiples of the stall timeout.
constexpr int kRestartTimeouts = 20;
// Not every client reopens a stream, so a short stall spares some. But a lock's waiter that misses an event blocks the
// whole queue, and etcd's recipes do not ask for a leader.
constexpr int kEvictTimeouts = 2;
// The time constant with which the recent delay fades. Finished work shows that the member has recovered, whereas an
// idle member shows nothing.
constexpr double kFadeTimeoutsAfterWork = 0.5;
constexpr double kFadeTimeoutsWithoutWork = 8;
// Limits how long a past stall can keep a member from replacing a leader.
constexpr int kRememberedTimeoutsMax = 2;
// A refusing member resumes once it has been prompt for one timeout. That doubles, up to three times, if it does not
// last for this long.
constexpr int kRelapseTimeouts = 20;
constexpr int kRelapsesMax = 3;

// Makes delays of different kinds comparable.
Time weighted(const WorkDelay& delay) {
  if (delay.kind == DelayKind::kStandstill) return delay.time;
  return delay.time / (delay.kind == DelayKind::kLag ? kLagLenience : kBackgroundLenience);
}

// A lag counts by half against a peer's delay: the entries may wait for two passes of a checkpoint, while an equally
// slow peer has none in progress.
Time compared(const WorkDelay& delay) { return weighted(delay) / (delay.kind == DelayKind::kLag ? 2 : 1); }

std::string subject_of(Stall::Part part) {
  if (part == Stall::Part::kReplication) return "replication from the leader";
  return part == Stall::Part::kLog ? "the Raft log" : "the store";
}

std::string describe_delay(const WorkDelay& delay) {
  const std::string subject =
      delay.thread != nullptr ? std::string("the ") + delay.thread + " thread" : subject_of(delay.part);
  return "member is stalled: " + subject +
         (delay.kind == DelayKind::kLag ? " is behind by " : " has made no progress for ") +
         std::to_string(delay.time / std::chrono::seconds(1)) + " s";
}

// Returns what is left of a recent delay one sample later.
Time faded(Time recent_delay, const StallSample& sample, const Options& options) {
  const std::chrono::duration<double> timeout = options.stall_timeout();
  const auto fade_time = timeout * (sample.finished_work ? kFadeTimeoutsAfterWork : kFadeTimeoutsWithoutWork);
  const double kept = fade_time / (fade_time + options.heartbeat_interval);
  return std::min<Time>(std::chrono::duration_cast<Time>(recent_delay * kept),
                        kRememberedTimeoutsMax * options.stall_timeout());
}

// Only checkpoints sync the store, and each member runs them at its own times. Without this memory, equally slow
// members would take turns at looking stalled. Half of it excuses a peer whose syncs take up to 1.5 times as long.
Time checkpoint_delay(const StallSample& sample, const Options& options) {
  return std::min<Time>(sample.checkpoint_standstill / 2, kRememberedTimeoutsMax * options.stall_timeout());
}

// A Raft loop that hangs serves no client, and what it last reported about the peers is stale.
bool loop_hangs(const StallSample& sample, Time timeout) {
  return std::ranges::any_of(sample.delays, [&](const WorkDelay& delay) {
    return delay.thread != nullptr && delay.kind == DelayKind::kStandstill && delay.time >= timeout;
  });
}

// A change of leader costs clients less than a change of member, so a standstill of the log causes it sooner.
bool log_is_slow(const StallSample& sample, const Options& options) {
  return std::ranges::any_of(sample.delays, [&](const WorkDelay& delay) {
    const bool of_log = delay.part == Stall::Part::kLog && delay.thread == nullptr;
    return of_log && delay.kind == DelayKind::kStandstill && delay.time >= options.election_timeout;
  });
}

std::optional<Stall> find_stall(const StallSample& sample, bool outpaced, Time timeout) {
  std::optional<Stall> stall;
  for (const WorkDelay& delay : sample.delays) {
    const bool advances = delay.kind == DelayKind::kLag;
    if (weighted(delay) < timeout || (advances && !outpaced)) continue;  // work that is long for all is no stall
    if (!stall) stall = Stall{.part = delay.part, .message = describe_delay(delay)};
    const bool hangs = !advances && delay.part != Stall::Part::kReplication && !sample.out_of_space;
    if (hangs && weighted(delay) >= kRestartTimeouts * timeout) stall->needs_restart = true;
  }
  return stall;
}

// The comparison of two recent delays cannot favor both members, so some member always keeps its clients.
bool is_recovering(const StallVerdict& verdict, const StallSample& sample, const Options& options) {
  const raft::Pace recent{.delay_ticks = static_cast<uint64_t>(verdict.recent_delay / options.heartbeat_interval)};
  return sample.now - verdict.delayed_at < options.stall_timeout() * (1 << verdict.relapses) &&
         sample.peer_delay_ticks && recent.is_outpaced_by(*sample.peer_delay_ticks);
}

}  // namespace

StallVerdict judge_stall(const StallVerdict& before, const StallSample& sample, const Options& options) {
  const Time timeout = options.stall_timeout();
  const auto ticks = [&](Time time) { return static_cast<uint64_t>(time / options.heartbeat_interval); };
  Time worst = sample.out_of_space ? timeout : Time();  // another member may have space
  Time worst_compared = worst;
  for (const WorkDelay& delay : sample.delays) {
    worst = std::max(worst, weighted(delay));
    worst_compared = std::max(worst_compared, compared(delay));
  }

  StallVerdict verdict = before;
  verdict.recent_delay = std::max(worst, faded(before.recent_delay, sample, options));
  verdict.pace.delay_ticks = ticks(worst_compared);
  verdict.pace.recent_delay_ticks = ticks(std::max(verdict.recent_delay, checkpoint_delay(sample, options)));
  const bool outpaced =
      loop_hangs(sample, timeout) || (sample.peer_delay_ticks && verdict.pace.is_outpaced_by(*sample.peer_delay_ticks));
  verdict.stall = find_stall(sample, outpaced, timeout);

  const bool prompt = worst < timeout / 3;
  if (!prompt) verdict.delayed_at = sample.now;
  const bool refused = before.state >= StallState::kRefusing;
  const bool recovering = refused && is_recovering(verdict, sample, options);
  if (recovering && !verdict.stall) {
    const Stall::Part part = before.stall.value_or(Stall{}).part;
    verdict.stall = Stall{.part = part, .message = "member is stalled: " + subject_of(part) + " was slow recently"};
  }

  if (recovering || (verdict.stall && outpaced)) {
    const bool lasts = !prompt && sample.now - before.served_at >= kEvictTimeouts * timeout;
    verdict.state = lasts ? StallState::kEvicting : std::max(before.state, StallState::kRefusing);
  } else if (verdict.stall) {
    verdict.state = StallState::kStalled;
  } else {
    verdict.state = worst >= timeout || log_is_slow(sample, options) ? StallState::kSlow : StallState::kPrompt;
  }
  (verdict.state < StallState::kRefusing ? verdict.served_at : verdict.refused_at) = sample.now;
  if (refused && !verdict.stall) verdict.relapses = std::min(before.relapses + 1, kRelapsesMax);
  if (sample.now - verdict.refused_at >= kRelapseTimeouts * timeout) verdict.relapses = 0;
  if (verdict.stall) verdict.stall->state = verdict.state;
  verdict.pace.unfit_to_lead = verdict.state >= StallState::kSlow;
  return verdict;
}

}  // namespace member
