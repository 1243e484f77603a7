// ConfigReleases::wait. It polls, because each poll is a consistent view of the state, the live keys and all reports.
#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "adoption.h"
#include "conclave/watch.h"
#include "document/text.h"
#include "restore.h"
#include "runtime/retry.h"
#include "store.h"

namespace conclave {
inline namespace v1 {
namespace internal::releases {
namespace {

constexpr std::chrono::milliseconds kPollPauseMin{25};
constexpr std::chrono::milliseconds kPollPauseMax{500};
constexpr std::chrono::milliseconds kFirstInstanceGrace{2000};  // for instances that are just starting
constexpr std::chrono::milliseconds kRemovalsTimeout{5000};

// Remembers the instances that should run a release, so that one that crashes on it does not drop out of the count.
class RolloutTracker {
 public:
  explicit RolloutTracker(std::int64_t number) : number_(number) {}

  void update(const std::vector<KeyValue>& reports, const Snapshot& snapshot) {
    for (auto& [id, instance] : instances_) {
      if (instance.state == AdoptionState::kRejected || instance.state == AdoptionState::kGone) continue;
      instance.reason = instance.state == AdoptionState::kApplied ? "stopped reporting after it applied the release"
                                                                  : "stopped reporting before it applied the release";
      instance.state = AdoptionState::kGone;
      missing_.insert(id);
    }
    for (const KeyValue& report : reports) {
      missing_.erase(report.key);
      InstanceAdoption instance = adoption_of(report, snapshot);
      if (instance.target == number_) {
        instances_.insert_or_assign(report.key, std::move(instance));
      } else {
        instances_.erase(report.key);
      }
    }
  }

  // Forgets the missing instances that emptied their report before they left, as short jobs do. They all still reported
  // at `since`. If the history cannot be read, they stay gone.
  void forget_closed(const Store& store, Revision since) {
    std::set<std::string> missing = std::exchange(missing_, {});
    if (missing.empty()) return;
    const std::string prefix = store.keys().instances();
    auto removals = Watch::open(
        store.client(),
        {.key = prefix, .prefix = true, .from = Revision{number(since) + 1}, .prev_kv = true, .puts = false});
    while (removals && !missing.empty()) {
      const auto batch = removals->next({.timeout = kRemovalsTimeout, .stop = store.call().stop});
      if (!batch || batch->gap) return;
      for (const Event& event : batch->events) {
        const std::string id = event.kv.key.substr(prefix.size());
        if (missing.erase(id) != 0 && event.previous && decode_report(event.previous->value) == ReportRecord{})
          instances_.erase(id);
      }
    }
  }

  Rollout rollout() const {
    Rollout rollout;
    for (const auto& [id, instance] : instances_) {
      rollout.instances.push_back(instance);
      count_instance(rollout.counts, instance.state);
    }
    sort_instances(rollout.instances);
    return rollout;
  }

 private:
  const std::int64_t number_;
  std::map<std::string, InstanceAdoption> instances_;
  std::set<std::string> missing_;  // since the last forget_closed()
};

std::string rollout_summary(const AdoptionCounts& counts, std::int64_t number, bool canary) {
  std::string text = std::to_string(counts.applied) + " of " + std::to_string(counts.total) +
                     (canary ? " canary" : "") + " instances applied " + release_name(number);
  for (const auto& [count, what] :
       {std::pair{counts.rejected, " rejected it"}, std::pair{counts.gone, " stopped reporting"},
        std::pair{counts.drifted, " drifted"}, std::pair{counts.pending, " pending"}}) {
    if (count != 0) text.append(", ").append(std::to_string(count)).append(what);
  }
  return text;
}

Result<Rollout> superseded(const Store& store, Rollout rollout, std::int64_t number, const StateRecord& state) {
  const auto record = store.record(number);
  if (!record && record.error().code != Code::kNotFound) return fail(record.error());
  const std::optional<std::string> aborted = record ? record->aborted : std::nullopt;
  rollout.outcome = RolloutOutcome::kSuperseded;
  rollout.summary = release_name(number) + (aborted ? " was aborted: " + config::printable(*aborted, 1024)
                                                    : " is not live; " + release_name(state.live) + " is");
  return rollout;
}

// Nothing while the rollout is still open.
std::optional<RolloutOutcome> outcome_of(const AdoptionCounts& counts, bool canary, bool timed_out, bool grace_over) {
  if (counts.total == 0) return timed_out || grace_over ? std::optional(RolloutOutcome::kNoInstances) : std::nullopt;
  if (counts.applied == counts.total) return RolloutOutcome::kApplied;
  // A canary fails at once. A live release waits for the remaining instances, so that the result names all failures.
  const bool failed = counts.applied + counts.pending < counts.total;
  if (failed && (canary || counts.pending == 0 || timed_out)) return RolloutOutcome::kFailed;
  return timed_out ? std::optional(RolloutOutcome::kTimedOut) : std::nullopt;
}

std::string abort_reason(const InstanceAdoption& culprit) {
  return config::printable(culprit.id, 256) + (culprit.state == AdoptionState::kRejected ? " rejected it: " : " ") +
         config::printable(culprit.reason, 512);
}

void abort_failed_canary(const ConfigReleases& releases, std::int64_t number, Rollout& rollout) {
  const auto culprit = std::ranges::find_if(rollout.instances, [](const InstanceAdoption& one) {
    return one.state == AdoptionState::kRejected || one.state == AdoptionState::kGone;
  });
  if (culprit == rollout.instances.end()) return;
  const auto aborted = releases.abort(number, abort_reason(*culprit));
  rollout.aborted = aborted.has_value();
  rollout.summary += aborted ? "; the canary was aborted" : "; aborting the canary failed: " + aborted.error().message;
}

// An instance that disappears may just be stopping, and one that was rejecting the previous values gains nothing from
// them. A canary that another client has promoted is that client's step. `earlier` are the reports at the step.
void abort_rejected_release(const Store& store, const Released& released, const Snapshot& snapshot,
                            const std::vector<KeyValue>& earlier, Rollout& rollout) {
  const Values before = values_before(snapshot.values, released.changes);
  const std::string previous = digest_of(before);
  std::set<std::string> rejecting;
  for (const KeyValue& report : earlier) {
    const auto rejected = decode_report(report.value).value_or(ReportRecord{}).rejected;
    // An instance that waits for the first release rejects the empty prefix.
    if (rejected && rejected->digest == previous && !before.empty()) rejecting.insert(report.key);
  }
  const auto culprit = std::ranges::find_if(rollout.instances, [&](const InstanceAdoption& one) {
    return one.state == AdoptionState::kRejected && !rejecting.contains(one.id);
  });
  if (culprit == rollout.instances.end() || released.changes.empty() || released.release.state != ReleaseState::kLive) {
    rollout.summary += "; the release stays live";
    if (!released.changes.empty() && culprit == rollout.instances.end() && rollout.counts.rejected != 0)
      rollout.summary += ", because those instances also rejected the previous values";
    return;
  }
  const auto restored = restore_previous(store, released, abort_reason(*culprit));
  rollout.aborted = restored.has_value();
  rollout.summary += restored ? "; the release was aborted, and the previous values are live again"
                              : "; restoring the previous values failed: " + restored.error().message;
}

}  // namespace
}  // namespace internal::releases

Result<Rollout> ConfigReleases::wait(const Released& released, const RolloutOptions& options) const {
  using namespace internal::releases;
  using internal::BootClock;
  const std::int64_t number = released.release.number;
  const internal::TimePoint start = BootClock::now();
  const internal::TimePoint deadline = internal::after(options.timeout);
  RolloutTracker tracker(number);
  bool seeded = released.revision == Revision{};
  std::vector<KeyValue> earlier;
  Revision polled_at = released.revision;
  std::optional<AdoptionCounts> reported;

  // Returns nothing while the rollout is still open.
  const auto poll = [&]() -> Result<std::optional<Rollout>> {
    const Store store(client_, prefix_, {.stop = options.stop});
    const auto snapshot = store.snapshot(true);
    if (!snapshot) return fail(snapshot.error());
    const StateRecord& state = snapshot->state;
    const bool canary = state.canary && state.canary->number == number;
    if (!canary && state.live != number) {
      auto ended = superseded(store, tracker.rollout(), number, state);
      if (!ended) return fail(ended.error());
      return std::optional(std::move(*ended));
    }
    if (!seeded) {  // an instance may have exited between the commit and this first poll
      const auto before = store.reports(released.revision);
      if (!before && before.error().code != Code::kOutOfRange) return fail(before.error());
      if (before) earlier = *before;
      tracker.update(earlier, *snapshot);
      seeded = true;
    }
    tracker.update(snapshot->reports, *snapshot);
    tracker.forget_closed(store, std::exchange(polled_at, snapshot->revision));
    Rollout rollout = tracker.rollout();
    if (std::exchange(reported, rollout.counts) != rollout.counts && options.on_progress)
      options.on_progress(rollout.counts);
    const internal::TimePoint now = BootClock::now();
    const auto outcome = outcome_of(rollout.counts, canary, now >= deadline, now - start >= kFirstInstanceGrace);
    if (!outcome) return std::optional<Rollout>();
    rollout.outcome = *outcome;
    rollout.summary = rollout_summary(rollout.counts, number, canary);
    if (*outcome == RolloutOutcome::kNoInstances) {
      rollout.summary = release_name(number) + " was not verified: " +
                        (snapshot->reports.empty() ? "no instance reports adoption"
                                                   : "none of the " + std::to_string(snapshot->reports.size()) +
                                                         " reporting instances is selected for it");
    }
    if (*outcome == RolloutOutcome::kTimedOut) rollout.summary.insert(0, "timed out: ");
    if (*outcome == RolloutOutcome::kFailed && options.abort_on_failure) {
      canary ? abort_failed_canary(*this, number, rollout)
             : abort_rejected_release({client_, prefix_, {}}, released, *snapshot, earlier, rollout);
    }
    return std::optional(std::move(rollout));
  };

  for (;;) {
    auto polled = poll();
    if (!polled) {
      const Code code = polled.error().code;
      const bool transient = code == Code::kUnavailable || code == Code::kDeadlineExceeded;
      if (!transient || BootClock::now() >= deadline) return fail(polled.error());
    } else if (std::optional<Rollout>& rollout = *polled) {
      return std::move(*rollout);
    }
    const auto waited = std::chrono::duration_cast<std::chrono::milliseconds>(BootClock::now() - start);
    const auto pause = std::clamp(waited / 10, kPollPauseMin, kPollPauseMax);
    internal::pause_until(std::min(deadline, internal::after(pause)), options.stop);
    if (options.stop.stop_requested()) return fail(Code::kCancelled, "stopped by the caller");
  }
}

}  // namespace v1
}  // namespace conclave
