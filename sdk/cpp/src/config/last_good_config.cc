#include "config/last_good_config.h"

#include <algorithm>
#include <utility>

#include "codec/codec.h"
#include "config/merge.h"
#include "config/text.h"

namespace conclave::inline v1::internal {

void LastGoodConfig::set(const ConfigOffer& offer) {
  if (offer.source != ViewSource::kDisk && (!offer_ || !offer_->same_values_as(offer))) save(offer);
  offer_ = offer;
}

void LastGoodConfig::set_below_canaries(const ConfigOffer& live, const ConfigOffer& running) {
  const Result<ConfigOffer> good = get();
  if (!good) return;
  for (std::size_t i = 0; i < layers_.size(); ++i) {
    if (running.parts[i].release.canary && good->parts[i].digest != live.parts[i].digest) return;
  }
  if (!std::ranges::equal(good->parts, live.parts, &ConfigOffer::Part::same_release_as)) set(live);
}

Result<ConfigOffer> LastGoodConfig::load() const {
  const auto cached = read_config(hooks_.cache_file, hooks_.prefix);
  if (!cached) return fail(cached.error());
  ConfigOffer offer{.revision = cached->revision, .source = ViewSource::kDisk};
  for (const std::string& layer : layers_) {
    const releases::Values* const values = cached->find(layer, hooks_.prefix);
    if (values == nullptr)
      return fail(Code::kFailedPrecondition, hooks_.cache_file + ": lacks the layer " + config::quote(layer));
    offer.parts.push_back({std::make_shared<Result<releases::Values>>(*values), releases::digest_of(*values)});
  }
  return offer;
}

void LastGoodConfig::save(const ConfigOffer& offer) const {
  if (hooks_.cache_file.empty()) return;
  const ConfigValues own{.values = **offer.parts.back().values, .revision = offer.revision};
  InheritedValues inherited;
  for (std::size_t i = 0; i + 1 < layers_.size(); ++i) inherited.emplace(layers_[i], **offer.parts[i].values);
  Status written;
  if (own.values.empty() && !hooks_.allow_empty) {
    // After a start with a mistyped prefix, the file still holds the values of the right one.
    if (const auto cached = load(); !cached && cached.error().code == Code::kInvalidArgument)
      written = fail(cached.error());
  }
  if (written) written = write_config(hooks_.cache_file, hooks_.prefix, own, inherited);
  if (!written) core_.log(LogLevel::kWarning, "cannot write the configuration cache file: " + written.error().message);
}

bool LastGoodConfig::has_keys(std::size_t layer, const releases::Values& values) const {
  return config::has_own_keys(layers_, layers_[layer], values);
}

// While another layer runs a canary, this one's live keys may be newer in the running set. The file counts even if it
// lacks a layer that the program has gained.
LastGoodConfig::Former LastGoodConfig::former(const ConfigView& view, std::size_t layer,
                                              const std::optional<ConfigOffer>& running) const {
  const auto& offer = running && running->has_canary() && !running->parts[layer].release.canary ? running : offer_;
  if (offer) {
    return {has_keys(layer, **offer->parts[layer].values), offer->revision,
            offer->source == ViewSource::kServer && offer->resets == view.resets};
  }
  const auto cached = read_config(hooks_.cache_file, hooks_.prefix);
  const releases::Values* const values = cached ? cached->find(layers_[layer], hooks_.prefix) : nullptr;
  return values != nullptr ? Former{has_keys(layer, *values), cached->revision} : Former();
}

// Whether the cluster once had these keys, so that a client has deleted them.
bool LastGoodConfig::history_has(std::size_t layer, const Former& former) const {
  const RangeOptions range{.key = layers_[layer], .prefix = true, .revision = former.revision, .keys_only = true};
  auto reply =
      core_.call(range_request(core_.keys(), range), {.timeout = std::chrono::seconds(2), .stop = hooks_.call.stop});
  if (reply) return has_keys(layer, ConfigValues::of(layers_[layer], take_range(*reply, core_.keys())).values);
  // The revision may be compacted. A reloader that has followed the cluster since then would have noticed a reset.
  return former.followed_since;
}

// Deleting the last key restores the defaults, but losing the cluster's data does not. A release is never empty.
Status LastGoodConfig::check_not_lost(const ConfigView& view, std::size_t layer,
                                      const std::optional<ConfigOffer>& running) const {
  const auto& state = view.layers[layer].state;
  if (hooks_.allow_empty || has_keys(layer, view.layers[layer].live)) return {};
  const bool only_canaries = state && state->live == 0 && state->last != 0;
  const bool loses_canary = running && running->parts[layer].release.canary && !only_canaries;
  const Former before = former(view, layer, running);
  if (!loses_canary && !before.has_keys) return {};
  const bool released = state && state->live != 0 && view.layers[layer].live.empty();
  if (!loses_canary && !released && before.revision <= view.revision && history_has(layer, before)) return {};
  return fail(
      Code::kFailedPrecondition,
      layers_[layer] +
          ": the prefix no longer has any keys; restore them, or set allow_empty to give up the previous values");
}

}  // namespace conclave::inline v1::internal
