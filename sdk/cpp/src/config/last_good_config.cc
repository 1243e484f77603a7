#include "config/last_good_config.h"

#include <algorithm>
#include <utility>

#include "config/config_values.h"
#include "document/merge.h"
#include "document/text.h"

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
  if (!written)
    core_.log_exactly(LogLevel::kWarning, "cannot write the configuration cache file: " + written.error().message);
}

bool LastGoodConfig::has_keys(std::size_t layer, const releases::Values& values) const {
  return config::has_own_keys(layers_, layers_[layer], values);
}

bool LastGoodConfig::had_keys(const ConfigView& view, std::size_t layer,
                              const std::optional<ConfigOffer>& running) const {
  const auto& state = view.layers[layer].state;
  // An intact release may have only the keys of inner layers.
  if (state && state->live != 0 && state->digest != releases::digest_of(view.layers[layer].live)) return true;
  const bool none_is_live = state && state->last != 0;  // so an abort returns to no keys
  if (running) {
    const ConfigOffer::Part& part = running->parts[layer];
    if (!none_is_live || part.reported_number() == 0) return has_keys(layer, **part.values);
    if (!part.release.canary) return false;
  }
  if (offer_) return has_keys(layer, **offer_->parts[layer].values);
  // The file counts even if it lacks a layer that the program has gained.
  const auto cached = read_config(hooks_.cache_file, hooks_.prefix);
  const releases::Values* const values = cached ? cached->find(layers_[layer], hooks_.prefix) : nullptr;
  return values != nullptr && has_keys(layer, *values);
}

Status LastGoodConfig::check_not_lost(const ConfigView& view, std::size_t layer,
                                      const std::optional<ConfigOffer>& running) const {
  if (hooks_.allow_empty || has_keys(layer, view.layers[layer].live) || !had_keys(view, layer, running)) return {};
  return fail(
      Code::kFailedPrecondition,
      layers_[layer] +
          ": the prefix no longer has any keys; restore them, or give them up with allow_empty or --allow-empty");
}

}  // namespace conclave::inline v1::internal
