#include "config/last_good_config.h"

#include <algorithm>
#include <utility>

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

// Deleting the last key restores the defaults, but losing the cluster's data does not. A release is never empty.
LastGoodConfig::Loss LastGoodConfig::loss_of(const ConfigView& view, std::size_t layer,
                                             const std::optional<ConfigOffer>& running) const {
  const auto& state = view.layers[layer].state;
  if (hooks_.allow_empty || has_keys(layer, view.layers[layer].live)) return Loss::kNone;
  const bool only_canaries = state && state->live == 0 && state->last != 0;
  if (running && running->parts[layer].release.canary && !only_canaries) return Loss::kCertain;
  const Former before = former(view, layer, running);
  if (!before.has_keys) return Loss::kNone;
  const bool released = state && state->live != 0 && view.layers[layer].live.empty();
  return released || before.revision > view.revision ? Loss::kCertain : Loss::kUnlessInHistory;
}

Task<void> LastGoodConfig::read_layer(Core& core, std::vector<std::string> layers, std::size_t layer, Limit limit,
                                      std::shared_ptr<HistoryRead> read) {
  const RangeOptions range{.key = layers[layer], .prefix = true, .revision = read->revision, .keys_only = true};
  const auto found = co_await read_range(core, range, limit, Purpose::kApplication);
  if (!found) {
    read->state = HistoryRead::State::kFailed;
  } else if (config::has_own_keys(layers, range.key, ConfigValues::of(range.key, *found).values)) {
    read->state = HistoryRead::State::kFound;
  } else {
    read->state = HistoryRead::State::kMissing;
  }
}

bool LastGoodConfig::read_history(const ConfigView& view, const std::optional<ConfigOffer>& running) {
  bool ended = true;
  for (std::size_t i = 0; i < layers_.size(); ++i) {
    std::shared_ptr<HistoryRead>& read = reads_[i];
    if (loss_of(view, i, running) != Loss::kUnlessInHistory) {
      read.reset();
      continue;
    }
    const Revision revision = former(view, i, running).revision;
    if (!read || read->revision != revision || read->resets != view.resets ||
        (read->state == HistoryRead::State::kFailed && read->used_at && read->used_at != view.revision)) {
      read = std::make_shared<HistoryRead>();
      read->revision = revision;
      read->resets = view.resets;
      const Limit limit(after(std::chrono::seconds(2)), hooks_.call.stop);
      core_.operations().start(read_layer(core_, layers_, i, limit, read), on_read_);
    }
    ended = ended && read->state != HistoryRead::State::kPending;
  }
  for (const auto& read : reads_) {
    if (ended && read) read->used_at = view.revision;
  }
  return ended;
}

Status LastGoodConfig::check_not_lost(const ConfigView& view, std::size_t layer,
                                      const std::optional<ConfigOffer>& running) const {
  const Loss loss = loss_of(view, layer, running);
  if (loss == Loss::kNone) return {};
  if (loss == Loss::kUnlessInHistory && reads_[layer]) {
    const HistoryRead::State state = reads_[layer]->state;
    if (state == HistoryRead::State::kFound) return {};
    // The revision may be compacted. A reloader that has followed the cluster since then would have noticed a reset.
    if (state == HistoryRead::State::kFailed && former(view, layer, running).followed_since) return {};
  }
  return fail(
      Code::kFailedPrecondition,
      layers_[layer] +
          ": the prefix no longer has any keys; restore them, or set allow_empty to give up the previous values");
}

}  // namespace conclave::inline v1::internal
