// The part of a ConfigReloader that applies values: it chooses between the live keys and the canary of each layer,
// remembers rejections, and reports the result.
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
#include "config/config_offer.h"
#include "config/config_view.h"
#include "config/last_good_config.h"
#include "config/snapshot_builder.h"

namespace conclave::inline v1::internal {

class ConfigApplier {
 public:
  struct Choice {
    std::vector<Error> rejections = {};  // new ones; each set is rejected once
    Status accepted = {};                // fails if neither a canary nor the live keys are usable
  };
  using Reporters = std::vector<std::shared_ptr<AdoptionReporter>>;  // one for each layer; none without adoption

  // The references must outlive this object.
  ConfigApplier(Core& core, const ReloaderHooks& hooks, Reporters reporters)
      : core_(core), hooks_(hooks), reporters_(std::move(reporters)), last_good_(core, hooks) {}

  // These are called by one thread at a time. apply() returns nothing while it cannot decide yet. For `again`, see
  // ConfigOptions::recheck.
  std::optional<Choice> apply(const ConfigView& view, bool again);
  bool apply_cache_file();
  // Reads the identity file again. Returns whether a set that was rejected for a wrong key is worth another apply().
  Result<bool> refresh_identities();
  void report();
  std::pair<std::string, std::uint64_t> content() const;  // the digests and reset count of the current snapshot
  std::string mask_secrets(std::string message) const { return builder_.mask_secrets(std::move(message)); }

  std::shared_ptr<const void> snapshot() const;
  RunningRelease release() const;
  void measure(Readings& readings, std::chrono::milliseconds staleness) const;

 private:
  using Offer = ConfigOffer;
  using Canaries = std::vector<std::optional<Offer::Part>>;  // by layer
  struct Refusal {
    Offer offer;
    SnapshotBuilder::Failure failure;
  };
  struct Layer {
    std::string prefix;
    bool reports = false;  // the release data is readable
    std::optional<releases::Rejection> refused_canary = std::nullopt;
    std::optional<releases::Rejection> refused_live = std::nullopt;
  };

  bool runs_canary(std::size_t layer, std::int64_t number) const;
  Canaries allowed_canaries(const ConfigView& view) const;
  // Runs the offer, unless a layer is unusable, it was refused before, or it fails validation.
  std::optional<Refusal> attempt(const Offer& offer, const ConfigView& view, bool again, Choice& choice);
  void forget_outdated(const Offer& live, const ConfigView& view);
  void record_rejections(const std::vector<Refusal>& refused, bool accepted);
  releases::Rejection rejection_for(std::size_t layer, const Refusal& refusal) const;
  void leave_canaries(const ConfigView& view, const Canaries& allowed);
  void run(Offer offer);
  std::vector<ConfigLayer> values_of(const Offer& offer) const;
  std::optional<SnapshotBuilder::Failure> install(const Offer& offer);  // validates it and makes it current
  static std::vector<Layer> make_layers(const ReloaderHooks& hooks);

  Core& core_;
  const ReloaderHooks& hooks_;
  const Reporters reporters_;

  mutable AnnotatedMutex mutex_;
  // The current snapshot and a slot for the next one, so that a forked child has a whole one whenever it was made.
  std::array<std::shared_ptr<const void>, 2> sets_ CONCLAVE_GUARDED_BY(mutex_);
  std::atomic<std::size_t> current_{0};
  std::atomic<std::uint64_t> release_{0};  // a packed RunningRelease, which a forked child reads without a lock
  std::atomic<Revision> revision_{};
  std::atomic<std::size_t> rejections_{0};
  std::atomic<bool> rejecting_{false};  // the live keys

  SnapshotBuilder builder_{core_, hooks_};
  LastGoodConfig last_good_;
  std::vector<Layer> layers_ = make_layers(hooks_);
  std::optional<Offer> running_;
  std::uint64_t unnoticed_resets_ = 0;  // snapshots count them in addition to those of their offer
  std::vector<Refusal> refusals_;       // of combinations that are still on offer
  std::shared_ptr<void> from_disk_;     // held while the snapshot comes from the cache file
};

}  // namespace conclave::inline v1::internal
