#include "config/config_applier.h"

#include <algorithm>
#include <utility>

#include "config/canary_search.h"
#include "document/redaction.h"

namespace conclave::inline v1::internal {

namespace {

constexpr std::uint64_t kCanaryBit = 1;
constexpr std::uint64_t kDriftBit = 2;
constexpr int kReleaseShift = 2;

constexpr Gauge kConfigRelease{"conclave_client_config_release", Gauge::Merge::kMin, "The release in use, or 0."};
constexpr Gauge kConfigRevision{"conclave_client_config_revision", Gauge::Merge::kMin,
                                "The revision of the configuration in use."};
constexpr Gauge kConfigRejections{"conclave_client_config_rejections_total", Gauge::Merge::kSum,
                                  "Rejected configurations, including canaries."};
constexpr Gauge kConfigRejected{"conclave_client_config_rejected", Gauge::Merge::kMax,
                                "1 while the live configuration is rejected."};
constexpr Gauge kConfigStaleness{"conclave_client_config_staleness_seconds", Gauge::Merge::kMax,
                                 "How far the configuration may be behind the cluster."};

ConfigOffer live_offer(const ConfigView& view) {
  ConfigOffer offer{.revision = view.revision, .resets = view.resets};
  for (const ConfigView::Layer& layer : view.layers) {
    const releases::StateRecord state = layer.state.value_or(releases::StateRecord{});
    const std::string digest = releases::digest_of(layer.live);
    offer.parts.push_back({.values = std::make_shared<Result<releases::Values>>(layer.live),
                           .digest = digest,
                           .release = {.number = state.live, .drift = state.live != 0 && digest != state.digest}});
  }
  return offer;
}

// Set if the layer has a canary that selects this instance.
std::optional<ConfigOffer::Part> canary_part(const ConfigView::Layer& layer) {
  if (!layer.canary || !layer.state || !layer.state->canary) return std::nullopt;
  return {{layer.canary, layer.state->canary->digest, {.number = layer.state->canary->number, .canary = true}}};
}

}  // namespace

std::vector<ConfigApplier::Layer> ConfigApplier::make_layers(const ReloaderHooks& hooks) {
  std::vector<Layer> layers;
  for (std::string& prefix : layers_of(hooks)) layers.push_back({std::move(prefix)});
  return layers;
}

bool ConfigApplier::runs_canary(std::size_t layer, std::int64_t number) const {
  return running_ && running_->parts[layer].release == RunningRelease{.number = number, .canary = true};
}

// An instance that publishers cannot see takes no canary. An outage alone does not take a canary away from it, because
// the canary may have been promoted meanwhile.
ConfigApplier::Canaries ConfigApplier::allowed_canaries(const ConfigView& view) const {
  Canaries canaries;
  for (std::size_t i = 0; i < layers_.size(); ++i) {
    auto& canary = canaries.emplace_back(canary_part(view.layers[i]));
    if (!canary) continue;
    const AdoptionReporter::Standing standing = reporters_[i]->standing();
    const bool stays = runs_canary(i, canary->release.number) && standing != AdoptionReporter::Standing::kRefused;
    if (standing != AdoptionReporter::Standing::kVisible && !stays) canary.reset();
  }
  return canaries;
}

std::optional<ConfigApplier::Choice> ConfigApplier::apply(const ConfigView& view, bool again) {
  bool invisible = false;
  for (std::size_t i = 0; i < layers_.size(); ++i) {
    layers_[i].reports = view.layers[i].state.has_value();
    invisible |= view.layers[i].canary && reporters_[i]->standing() == AdoptionReporter::Standing::kUntried;
  }
  if (invisible && !running_) {
    report();  // become visible first, so that the program can start with the canary
    return std::nullopt;
  }
  (void)refresh_identities();
  const Offer live = live_offer(view);
  const Canaries canaries = allowed_canaries(view);
  forget_outdated(live, view);

  LayerSet offered;
  LayerSet active;
  for (std::size_t i = 0; i < layers_.size(); ++i) {
    offered[i] = canaries[i].has_value();
    active[i] = offered[i] && runs_canary(i, canaries[i]->release.number);
  }
  Choice choice;
  std::vector<Refusal> refused;
  const auto open_was_stopped = [this] { return !running_ && hooks_.call.stop.stop_requested(); };
  const bool accepted = search_canaries(offered, active, [&](LayerSet chosen) {
    if (open_was_stopped()) return false;
    Offer offer = live;
    for (std::size_t i = 0; i < layers_.size(); ++i) {
      if (chosen[i]) offer.parts[i] = *canaries[i];
    }
    auto refusal = attempt(offer, view, again, choice);
    if (refusal) refused.push_back(*refusal);
    return !refusal;
  });
  if (open_was_stopped()) return std::nullopt;
  if (!accepted) {
    choice.accepted = fail(refused.back().failure.why);
    leave_canaries(view, canaries);
  } else if (running_->has_canary()) {
    std::erase_if(refusals_, [](const Refusal& known) { return !known.offer.has_canary(); });
    last_good_.set_below_canaries(live, *running_);
  } else {
    last_good_.set(*running_);
  }
  record_rejections(refused, accepted);
  rejections_ += choice.rejections.size();
  rejecting_ = !accepted;
  return choice;
}

void ConfigApplier::forget_outdated(const Offer& live, const ConfigView& view) {
  for (std::size_t i = 0; i < layers_.size(); ++i) {
    const auto canary = canary_part(view.layers[i]);
    std::erase_if(refusals_, [&](const Refusal& known) {
      const Offer::Part& part = known.offer.parts[i];
      return !part.same_release_as(live.parts[i]) && !(canary && part.same_release_as(*canary));
    });
    auto& refused = layers_[i].refused_canary;
    if (refused && (!canary || canary->release.number != refused->release)) refused.reset();
  }
}

std::optional<ConfigApplier::Refusal> ConfigApplier::attempt(const Offer& offer, const ConfigView& view, bool again,
                                                             Choice& choice) {
  const auto known =
      std::ranges::find_if(refusals_, [&](const Refusal& refusal) { return refusal.offer.same_releases_as(offer); });
  const bool retry = known != refusals_.end();
  if (retry && !(again && known->failure.why.code == Code::kUnavailable)) return Refusal{offer, known->failure};
  if (retry) refusals_.erase(known);
  std::optional<SnapshotBuilder::Failure> failure;
  for (std::size_t i = 0; i < layers_.size() && !failure; ++i) {
    const Offer::Part& part = offer.parts[i];
    const Status usable = !part.release.canary ? last_good_.check_not_lost(view, i, running_)
                          : *part.values       ? Status()
                                               : fail(part.values->error());
    if (!usable) failure = {usable.error()};
  }
  if (!failure && (again || !running_ || !running_->same_values_as(offer))) failure = install(offer);
  if (!failure) {
    run(offer);
    return std::nullopt;
  }
  if (!retry || failure->why.code != Code::kUnavailable) choice.rejections.push_back(failure->why);
  return refusals_.emplace_back(Refusal{offer, std::move(*failure)});
}

// If nothing was accepted, a layer whose offered values are running already is not to blame, unless all are.
void ConfigApplier::record_rejections(const std::vector<Refusal>& refused, bool accepted) {
  for (std::size_t i = 0; i < layers_.size(); ++i) {
    Layer& layer = layers_[i];
    layer.refused_live.reset();
    if (accepted && running_->parts[i].release.canary) {
      layer.refused_canary.reset();
      continue;
    }
    for (const Refusal& refusal : refused) {
      const Offer::Part& part = refusal.offer.parts[i];
      if (!part.release.canary && (accepted || refusal.offer.has_canary())) continue;
      const bool runs = running_ && running_->parts[i].digest == part.digest;
      if (accepted || !runs || running_->same_values_as(refusal.offer) || layers_.size() == 1) {
        (part.release.canary ? layer.refused_canary : layer.refused_live) = rejection_for(i, refusal);
      } else if (!part.release.canary && !running_->parts[i].release.canary) {
        Offer renumbered = *running_;
        renumbered.parts[i].release = part.release;
        run(std::move(renumbered));
      }
    }
  }
}

// The cluster stores the reason, so it omits an exception's message. Other services may read a shared layer's reports,
// so those quote only that layer's values.
releases::Rejection ConfigApplier::rejection_for(std::size_t layer, const Refusal& refusal) const {
  const auto& [why, thrown, needs_identity] = refusal.failure;
  const config::Origin* const origin = config::origin_of(why);
  const bool may_quote = layer + 1 == layers_.size() || (origin != nullptr && origin->layer == layers_[layer].prefix);
  std::string reason = may_quote ? why.message : config::without_values(why);
  if (!thrown.empty()) reason = hooks_.prefix + ": bind or validate threw " + thrown;
  const Offer::Part& part = refusal.offer.parts[layer];
  return {.release = part.reported_number(), .digest = part.digest, .reason = std::move(reason)};
}

// Nothing on offer is acceptable. If a running canary is over, this returns to the last live values that were.
void ConfigApplier::leave_canaries(const ConfigView& view, const Canaries& allowed) {
  if (!running_ || !running_->has_canary()) return;
  Offer promoted = *running_;
  bool aborted = false;
  for (std::size_t i = 0; i < layers_.size(); ++i) {
    Offer::Part& part = promoted.parts[i];
    if (!part.release.canary || (allowed[i] && allowed[i]->same_release_as(part))) continue;
    const releases::StateRecord state = view.layers[i].state.value_or(releases::StateRecord{});
    if (view.layers[i].live.empty() && state.last == 0) continue;  // the canary was lost, not aborted
    part.release.canary = false;
    aborted |= state.live != part.release.number || state.digest != part.digest;
  }
  if (!aborted) {
    if (!promoted.has_canary()) last_good_.set(promoted);
    return run(std::move(promoted));
  }
  Result<Offer> former = last_good_.get();
  if (!former) return;  // there is nothing else to run; the report shows both facts
  former->revision = view.revision;
  former->resets = view.resets;
  if (!install(*former)) run(std::move(*former));
}

bool ConfigApplier::apply_cache_file() {
  const auto cached = last_good_.load();
  if (!cached && cached.error().code != Code::kNotFound) core_.log(LogLevel::kWarning, cached.error().message);
  if (!cached) return false;
  if (const auto failure = install(*cached)) {
    if (failure->needs_identity) core_.log(LogLevel::kWarning, hooks_.cache_file + ": " + failure->why.message);
    return false;
  }
  last_good_.set(*cached);
  run(*cached);
  return true;
}

Result<bool> ConfigApplier::refresh_identities() {
  auto changed = builder_.read_identities();
  if (!changed || !*changed) return changed;
  if (running_) builder_.warn_if_locked_out(values_of(*running_));
  return std::erase_if(refusals_, [](const Refusal& known) { return known.failure.needs_identity; }) != 0;
}

std::pair<std::string, std::uint64_t> ConfigApplier::content() const {
  if (!running_) return {};
  std::string digests;
  for (const Offer::Part& part : running_->parts) digests += part.digest;
  return {digests, running_->resets + unnoticed_resets_};
}

std::shared_ptr<const void> ConfigApplier::snapshot() const CONCLAVE_ANNOTATE(no_thread_safety_analysis) {
  if (core_.forked()) return sets_[current_];  // the mutex may be locked forever
  const MutexGuard lock(mutex_);
  return sets_[current_];
}

void ConfigApplier::run(Offer offer) {
  const RunningRelease& own = offer.parts.back().release;
  release_ = static_cast<std::uint64_t>(own.number) << kReleaseShift | (own.canary ? kCanaryBit : 0) |
             (own.drift ? kDriftBit : 0);
  revision_ = offer.revision;
  running_ = std::move(offer);
}

void ConfigApplier::measure(Readings& readings, std::chrono::milliseconds staleness) const {
  const std::string labels = label("prefix", hooks_.prefix);
  readings.add(kConfigRelease, labels, static_cast<double>(release().number));
  readings.add(kConfigRevision, labels, static_cast<double>(number(revision_.load())));
  readings.add(kConfigRejections, labels, static_cast<double>(rejections_));
  readings.add(kConfigRejected, labels, rejecting_ ? 1 : 0);
  readings.add_seconds(kConfigStaleness, labels, staleness);
}

RunningRelease ConfigApplier::release() const {
  const std::uint64_t packed = hooks_.adoption ? release_.load() : 0;
  return {.number = static_cast<std::int64_t>(packed >> kReleaseShift),
          .canary = (packed & kCanaryBit) != 0,
          .drift = (packed & kDriftBit) != 0};
}

void ConfigApplier::report() {
  for (std::size_t i = 0; i < reporters_.size(); ++i) {
    const Layer& layer = layers_[i];
    releases::ReportRecord record{.labels = hooks_.adoption->labels, .accepts_canary = true};
    if (running_) {
      record.release = running_->parts[i].reported_number();
      record.digest = running_->parts[i].digest;
    }
    record.rejected = layer.refused_canary ? layer.refused_canary : layer.refused_live;
    // Short-lived programs come and go. Publishers still miss an instance that has a name, or has rejected their
    // release.
    const bool may_leave = hooks_.adoption->id.empty() && !record.rejected;
    reporters_[i]->set(layer.reports ? std::optional(releases::encode(record)) : std::nullopt, may_leave);
  }
}

std::vector<ConfigLayer> ConfigApplier::values_of(const Offer& offer) const {
  std::vector<ConfigLayer> layers;
  for (std::size_t i = 0; i < layers_.size(); ++i) layers.push_back({layers_[i].prefix, **offer.parts[i].values});
  return layers;
}

std::optional<SnapshotBuilder::Failure> ConfigApplier::install(const Offer& offer) {
  // If the cluster is behind the cache file, its history was replaced before the source could notice.
  const bool behind_file = running_ && running_->source == ViewSource::kDisk && offer.resets == running_->resets &&
                           offer.revision < running_->revision;
  const std::uint64_t unnoticed = unnoticed_resets_ + (behind_file ? 1 : 0);
  auto built = builder_.build(values_of(offer), offer.revision, offer.source, offer.resets + unnoticed);
  if (!built) return std::move(built.error());
  unnoticed_resets_ = unnoticed;
  const MutexGuard lock(mutex_);
  const std::size_t next = 1 - current_;
  sets_[next] = std::move(*built);
  sets_[current_.exchange(next)] = nullptr;
  from_disk_ = offer.source == ViewSource::kDisk ? core_.connection().serving_from_cache() : nullptr;
  return std::nullopt;
}

}  // namespace conclave::inline v1::internal
