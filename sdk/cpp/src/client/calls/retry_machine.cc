#include "client/calls/retry_machine.h"

#include <algorithm>

#include "runtime/invariant.h"

namespace conclave::inline v1::internal {

namespace {
constexpr std::chrono::milliseconds kTooLate{5};  // less than this left: another attempt is no use
}

std::uint64_t RetryMachine::without_attempt(const Event& event) const {
  std::uint64_t endpoints = event.members.active;
  for (const Attempt& attempt : attempts_) endpoints &= ~endpoint_bit(attempt.endpoint);
  return endpoints;
}

RetryMachine::Actions RetryMachine::step(const Event& event, TimePoint now) {
  Actions actions;
  if (const auto probed = std::ranges::find(attempts_, event.attempt, &Attempt::id);
      event.kind == Event::Kind::kProbed && probed != attempts_.end()) {
    probed->finding = event.finding;
    if (event.finding != Probes::Finding::kSilent) probed->alive_at = now;
  }
  if (event.kind == Event::Kind::kFailed) {
    on_failure(event, now, actions);
  } else if (now >= policy_.deadline) {
    actions.end = Actions::End::kTimedOut;
  } else if (now >= retry_at_) {
    if (attempts_.empty()) silent_since_ = now;
    retry_at_ = kNever;
    const std::uint64_t unused = without_attempt(event);
    open(event, {unused & ~refused_ & event.members.healthy, unused & ~refused_, unused}, now, actions);
    actions.send = Actions::Send::kAttempt;
  } else if (!attempts_.empty()) {
    on_silence(event, now, actions);
  }
  actions.wake_at = std::min(policy_.deadline, retry_at_);
  CONCLAVE_INVARIANT(!attempts_.empty() || retry_at_ != kNever ||
                     actions.end != Actions::End::kNo);  // it makes progress
  if (attempts_.empty()) return actions;
  actions.wake_at = std::min(actions.wake_at, attempts_.back().probe_at);
  for (const TimePoint due : {silent_since_ + delay_, silent_since_ + policy_.overdue_after})
    if (due > now || event.kind == Event::Kind::kFailed) actions.wake_at = std::min(actions.wake_at, due);
  return actions;
}

// The replacement goes to another endpoint at once, or after a back-off if all have failed.
void RetryMachine::on_failure(const Event& event, TimePoint now, Actions& actions) {
  using Retry = AttemptFailure::Retry;
  const auto failed = std::ranges::find(attempts_, event.attempt, &Attempt::id);
  CONCLAVE_INVARIANT(failed != attempts_.end());
  refused_ |= endpoint_bit(failed->endpoint);
  declined_ |= endpoint_bit(failed->endpoint);
  attempts_.erase(failed);
  if (event.retry == Retry::kNever || (event.may_have_happened && !policy_.repeatable)) {
    actions.end = Actions::End::kFailed;
    return;
  }
  if (retry_at_ != kNever) return;  // one replacement serves all
  const bool elsewhere = (without_attempt(event) & ~refused_) != 0;
  const bool free =
      !policy_.budgeted || event.retry == Retry::kFree || (event.retry == Retry::kFreeElsewhere && elsewhere);
  const bool late = (elsewhere && !attempts_.empty() ? policy_.deadline : policy_.retry_until) - now < kTooLate;
  if (late || !(free || event.has_budget)) {
    if (attempts_.empty()) actions.end = late ? Actions::End::kFailed : Actions::End::kOverBudget;
    return;
  }
  actions.uses_budget = !free;
  retry_at_ = now;
  if (elsewhere) return;
  refused_ = 0;
  retry_at_ += std::min<BootClock::duration>(backoff_.next(event.random), (policy_.deadline - now) / 2);
}

void RetryMachine::on_silence(const Event& event, TimePoint now, Actions& actions) {
  Attempt& last = attempts_.back();
  if (event.transferring || (event.held_up && now < last.started_at + kBacklogWaitMax)) {
    silent_since_ = last.alive_at = now;
    last.probe_at = now + policy_.probe_after;
    last.finding = Probes::Finding::kAnswers;
    return;
  }
  const std::uint64_t others = event.members.active & ~endpoint_bit(last.endpoint);
  const std::uint64_t unused = without_attempt(event);
  const std::uint64_t healthy = event.members.healthy;
  const bool member_silent = last.finding == Probes::Finding::kSilent;
  const bool failover = (member_silent || last.finding == Probes::Finding::kNoLeader) && (unused & healthy) != 0;
  const bool overdue = now >= silent_since_ + policy_.overdue_after;
  const bool early = failover || now >= silent_since_ + delay_;
  const bool free = !policy_.budgeted || failover || overdue || !event.last_sent || copies_sent_ < policy_.free_copies;
  if (policy_.copies == 0 && event.last_sent) {
    if ((member_silent && now >= last.alive_at + policy_.member_gone_after()) ||
        now - silent_since_ >= policy_.silence_max)
      actions.abort = Actions::Abort::kAlways;
  } else if ((early || overdue) && (free || event.has_budget)) {
    actions.uses_budget = !free;
    last.finding = Probes::Finding::kAnswers;  // each failed probe causes one failover
    silent_since_ = now;
    delay_ = std::min(2 * delay_, policy_.delay_max);
    if (policy_.copies > 0) {
      copies_sent_ += event.last_sent ? 1 : 0;
      if (last.id == last_id_) declined_ &= ~healthy;  // a silent attempt has followed their refusals
      const std::uint64_t willing = healthy & ~declined_;
      open(event, {willing & unused, unused & ~declined_, willing & others, willing, healthy, unused, others}, now,
           actions);
      actions.send = Actions::Send::kOnNewConnection;
      return;
    }
    actions.abort = Actions::Abort::kIfUnsent;
  }
  if (now < last.probe_at) return;
  actions.probe = others != 0;
  last.probe_timeout = std::clamp(2 * last.probe_timeout, policy_.probe_timeout, policy_.member_gone_after());
  last.probe_at = now + last.probe_timeout;
}

// Chooses from the first preference that has an endpoint.
void RetryMachine::open(const Event& event, std::initializer_list<std::uint64_t> preferences, TimePoint now,
                        Actions& actions) {
  CONCLAVE_INVARIANT(now < policy_.deadline);
  CONCLAVE_INVARIANT(policy_.repeatable || attempts_.empty());
  std::size_t endpoint = event.members.in_use;
  const auto* chosen = std::ranges::find_if(preferences, [](std::uint64_t set) { return set != 0; });
  if (chosen != preferences.end() && (*chosen & endpoint_bit(endpoint)) == 0)
    endpoint = pick_endpoint(*chosen, event.random);
  if (attempts_.size() > policy_.copies) {
    // The oldest attempt stays, because a member that is only slow completes it first.
    auto victim = std::ranges::find_if(attempts_, [&event](const Attempt& attempt) {
      return (event.members.healthy & endpoint_bit(attempt.endpoint)) == 0 && event.members.healthy != 0;
    });
    if (victim == attempts_.end()) victim = attempts_.begin() + 1;
    actions.replaced = victim->id;
    attempts_.erase(victim);
  }
  declined_ &= ~endpoint_bit(endpoint);
  attempts_.push_back({++last_id_, endpoint, now, now, now + policy_.probe_after});
  CONCLAVE_INVARIANT(attempts_.size() <= policy_.copies + 1);
}

}  // namespace conclave::inline v1::internal
