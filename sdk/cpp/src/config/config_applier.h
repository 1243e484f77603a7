// The part of a ConfigReloader that applies values: it chooses between the live keys and a canary, builds and validates
// the snapshot, remembers rejections and keeps the cache file.
#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "conclave/config.h"
#include "config/adoption_reporter.h"
#include "config/config_source.h"

namespace conclave::inline v1::internal {

class ConfigApplier {
 public:
  struct Choice {
    std::vector<Error> rejections = {};  // new ones; each set is rejected once
    Status accepted = {};                // fails if neither the canary nor the live keys are usable
  };

  // `reporter` is null without adoption. The arguments must outlive this object.
  ConfigApplier(Core& core, const ReloaderHooks& hooks, AdoptionReporter* reporter)
      : core_(core), hooks_(hooks), reporter_(reporter) {}

  // These are called by one thread at a time. apply() returns nothing while it cannot decide yet. For `again`, see
  // ConfigOptions::recheck.
  std::optional<Choice> apply(const ConfigView& view, bool again);
  bool apply_cache_file();
  void report();
  std::pair<std::string, std::uint64_t> content() const;  // the digest and reset count of the current snapshot

  std::shared_ptr<const void> snapshot() const;
  RunningRelease release() const;

 private:
  struct Offer {
    ConfigValues values;
    std::string digest;
    RunningRelease release = {};
    ViewSource source = ViewSource::kServer;
    std::int64_t reported_number() const { return release.drift ? 0 : release.number; }
    bool same_as(const Offer& other) const {
      return digest == other.digest && values.resets == other.values.resets && source == other.source;
    }
  };
  struct Refusal {
    std::int64_t release;
    std::string digest;
    Error why;
    std::string reported;  // the reason that the cluster stores; it omits an exception's message
  };

  bool may_run_canary(const releases::CanaryRecord& canary) const;
  // Runs the offer, unless it is not `usable`, was refused before, or fails validation.
  std::optional<Refusal> attempt(const Offer& offer, const Status& usable, bool again, Choice& choice);
  bool history_has(const Offer& former, const ConfigView& view) const;
  Status check_not_emptied(const ConfigView& view) const;
  void leave_canary(const ConfigView& view);
  void run(Offer offer);
  // Validates a set and makes it current. If the application throws a std::exception, `thrown` gets its type.
  Status install(const ConfigValues& state, ViewSource source, std::string* thrown = nullptr);
  Result<std::shared_ptr<const void>> call_build(const ConfigSet& set, ViewSource source, std::uint64_t resets,
                                                 std::string* thrown) const;
  void warn_of_unread(const ConfigSet& set);
  void save(const ConfigValues& state);
  Result<Offer> load() const;

  Core& core_;
  const ReloaderHooks& hooks_;
  AdoptionReporter* const reporter_;

  mutable AnnotatedMutex mutex_;
  // The current snapshot and a slot for the next one, so that a forked child has a whole one whenever it was made.
  std::array<std::shared_ptr<const void>, 2> sets_ CONCLAVE_GUARDED_BY(mutex_);
  std::atomic<std::size_t> current_{0};
  std::atomic<std::uint64_t> release_{0};  // a packed RunningRelease, which a forked child reads without a lock

  bool reports_ = false;  // the release data is readable
  std::optional<Offer> running_;
  std::optional<Offer> last_live_;  // the last accepted set that was no canary
  std::optional<Refusal> refused_canary_;
  std::optional<Refusal> refused_live_;
  std::vector<std::string> unread_;  // as last logged
  std::shared_ptr<void> from_disk_;  // held while the snapshot comes from the cache file
};

}  // namespace conclave::inline v1::internal
