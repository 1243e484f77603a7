// The part of a ConfigReloader that knows about releases: it chooses between the live keys and a canary, and reports
// the result.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "conclave/config.h"
#include "config/adoption_reporter.h"
#include "config/release_follower.h"

namespace conclave::inline v1::internal {

// Validates the options, fills in the default ID, and completes the prefix as publishers do.
Status prepare_adoption(std::string& prefix, AdoptionOptions& options);

class Adoption : public std::enable_shared_from_this<Adoption> {
 public:
  // On the timer thread; they must not block.
  struct Signals {
    std::function<void()> on_news;  // choose() may have a new result
    std::function<void(const Error&)> on_trouble;
  };
  // What choose() may do to the reloader.
  struct Actions {
    std::function<Status(const ConfigValues&, ViewSource)> install;  // validates a set and makes it current
    std::function<void(const ConfigValues&)> save;                   // to the cache file
    std::function<Result<ConfigValues>()> load;                      // from the cache file
  };
  struct Choice {
    Revision revision{};
    std::vector<Error> rejections = {};  // new ones; each set is rejected once
    Status accepted = {};                // fails if neither the canary nor the live keys are usable
  };

  Adoption(std::shared_ptr<Core> core, const ReloaderHooks& hooks, AdoptionOptions options);

  void start(Signals signals);
  void end();

  // These three are called by one thread at a time. choose() returns nothing while there is nothing to decide yet.
  std::optional<Choice> choose(const Actions& actions);
  void running_from_disk(const ConfigValues& values);
  void report();

  void wait_for_report(TimePoint deadline, const std::stop_token& stop) { reporter_->wait(deadline, stop); }
  RunningRelease release() const;
  std::string instance_id() const { return reporter_->id(); }

 private:
  struct Offer {
    ConfigValues values;
    std::string digest;
    RunningRelease release = {};
    ViewSource source = ViewSource::kServer;
    std::int64_t reported_number() const { return release.drift ? 0 : release.number; }
  };
  struct Refusal {
    std::int64_t release;
    std::string digest;
    Error why;
  };

  void on_view(ReleaseView view);
  bool may_run_canary(const releases::CanaryRecord& canary) const;
  // Runs the offer, unless it is not `usable`, was refused before, or fails validation.
  std::optional<Refusal> attempt(const Offer& offer, const Status& usable, const Actions& actions, Choice& choice);
  void leave_canary(const ReleaseView& view, const Actions& actions);
  void run(Offer offer);

  const std::shared_ptr<Core> core_;
  const std::string prefix_;
  const std::chrono::milliseconds settle_;
  const AdoptionOptions options_;
  // Set by start().
  Signals signals_;
  std::shared_ptr<AdoptionReporter> reporter_;
  std::shared_ptr<ReleaseFollower> follower_;
  std::uint64_t closer_ = 0;

  AnnotatedMutex mutex_;
  std::shared_ptr<const ReleaseView> view_ CONCLAVE_GUARDED_BY(mutex_);

  std::atomic<std::uint64_t> release_{0};  // a packed RunningRelease, which a forked child reads without a lock

  // Used by choose(), running_from_disk() and report().
  bool reports_ = false;  // the release data is readable
  std::optional<Offer> running_;
  std::optional<Offer> last_live_;  // the last accepted set that was no canary
  std::optional<Refusal> refused_canary_;
  std::optional<Refusal> refused_live_;
};

}  // namespace conclave::inline v1::internal
