#include "config/layer_follower.h"

#include "client/calls/kv_tasks.h"
#include "config/config_values.h"
#include "document/text.h"
#include "runtime/weak_call.h"

namespace conclave::inline v1::internal {

namespace {

constexpr const char* kWithoutState = "; following the live keys without adoption reports or canaries";
constexpr std::chrono::seconds kDeniedCanaryPause{2};

Result<releases::Values> canary_values(const RangeResult& stored, const releases::CanaryRecord& canary) {
  const std::string subject = "the content of release " + std::to_string(canary.number);
  if (stored.kvs.empty()) return fail(Code::kDataLoss, subject + " is missing");
  auto values = releases::decode_content(stored.kvs.front().value);
  if (!values) return fail(values.error().code, subject + " is unreadable: " + values.error().message);
  if (releases::digest_of(*values) != canary.digest)
    return fail(Code::kDataLoss, subject + " does not match its digest");
  return values;
}

}  // namespace

LayerFollower::LayerFollower(std::shared_ptr<Core> core, const std::vector<std::string>& prefixes, bool follows_states,
                             Selected selected, Hooks hooks)
    : core_(std::move(core)), selected_(std::move(selected)), hooks_(std::move(hooks)) {
  for (const std::string& prefix : prefixes) {
    layers_.push_back({prefix});
    all_states_.push_back(follows_states && releases::managed_prefix(prefix));  // others cannot have releases
  }
}

void LayerFollower::start() {
  primary_ = make_follower(all_states_, false);
  primary_->start();
}

void LayerFollower::refresh() {
  {
    const MutexGuard lock(mutex_);
    settling_ = false;
    due_ = true;
  }
  primary_->refresh();
}

ConfigView LayerFollower::view() {
  const MutexGuard lock(mutex_);
  return view_.value_or(ConfigView());
}

std::chrono::milliseconds LayerFollower::staleness() {
  const MutexGuard lock(mutex_);
  if (!view_) return std::chrono::milliseconds::max();
  const auto unfollowed = fallback_ ? std::min(primary_->staleness(), fallback_->staleness()) : primary_->staleness();
  if (!outdated_since_) return unfollowed;
  return std::max(unfollowed, std::chrono::ceil<std::chrono::milliseconds>(BootClock::now() - *outdated_since_));
}

void LayerFollower::end() {
  ended_.request_stop();
  if (primary_) primary_->end();
  drop_fallback();
}

std::shared_ptr<Follower> LayerFollower::make_follower(const States& states, bool is_fallback) {
  Follower::Options options;
  for (std::size_t i = 0; i < layers_.size(); ++i) {
    options.ranges.push_back({.key = layers_[i].prefix, .prefix = true});
    if (states[i]) options.ranges.push_back({.key = layers_[i].keys.state()});
  }
  Follower::Hooks hooks;
  hooks.on_list =
      weak_call(this, [states](LayerFollower& self, Listing listing) { self.on_list(states, std::move(listing)); });
  hooks.on_batch = weak_call(this, [](LayerFollower& self, const WatchBatch& /*unused*/) { self.on_change(); });
  hooks.on_trouble = weak_call(this, [is_fallback](LayerFollower& self, const Error& error) {
    self.core_->loop().post(weak_call(&self, &LayerFollower::on_trouble, is_fallback, error));
  });
  return std::make_shared<Follower>(core_, std::move(options), std::move(hooks));
}

// A follower also lists by itself, after a gap or a failure. That may be in the middle of a series of changes.
void LayerFollower::on_list(const States& states, Listing listing) {
  bool settled = false;
  {
    const MutexGuard lock(mutex_);
    settled = std::exchange(due_, false) || !view_ || (!settling_ && !listing.gap);
  }
  if (settled) return core_->spawn(owning(shared_from_this(), publish(states, std::move(listing))));
  if (listing.gap) on_change();
}

void LayerFollower::on_change() {
  {
    const MutexGuard lock(mutex_);
    settling_ = true;
  }
  hooks_.on_change();
}

void LayerFollower::use_fallback(const States& states) {
  std::shared_ptr<Follower> fallback;
  std::shared_ptr<Follower> replaced;
  bool exists = false;
  {
    const MutexGuard lock(mutex_);
    exists = fallback_ != nullptr && fallback_states_ == states;
    if (ended_.stop_requested() || (exists && !due_)) return;
    if (!exists) replaced = std::exchange(fallback_, make_follower(states, true));
    fallback_states_ = states;
    fallback = fallback_;
  }
  if (replaced) replaced->end();
  exists ? fallback->refresh() : fallback->start();
}

void LayerFollower::drop_fallback() {
  std::shared_ptr<Follower> fallback;
  {
    const MutexGuard lock(mutex_);
    fallback.swap(fallback_);
  }
  if (fallback) fallback->end();
}

// The fallback lists only directly after a denial, so that a view never omits a state that is readable.
void LayerFollower::on_trouble(bool of_fallback, const Error& error) {
  if (!of_fallback && error.code == Code::kPermissionDenied) {
    if (all_states_ == States{true}) return use_fallback({false});
    return core_->spawn(owning(shared_from_this(), find_denied()));
  }
  if (of_fallback) drop_fallback();
  if (error.outcome == Outcome::kNeverWorks)
    warn_once(layers_.back(), "cannot follow the keys, retrying: " + to_string(error));
  hooks_.on_trouble(error);
}

// The server does not say which range of a transaction it has refused.
Task<void> LayerFollower::find_denied() {
  const std::uint64_t search = ++searches_;
  States readable = all_states_;
  for (std::size_t i = 0; i < layers_.size(); ++i) {
    const RangeOptions live{.key = layers_[i].prefix, .prefix = true, .count_only = true};
    const RangeOptions state{.key = layers_[i].keys.state(), .count_only = true};
    auto read = co_await read_range(*core_, live, read_limit(), Purpose::kRefresh);
    const bool has_live = read.has_value();
    if (has_live && readable[i]) read = co_await read_range(*core_, state, read_limit(), Purpose::kRefresh);
    if (search != searches_ || ended_.stop_requested()) co_return;
    if (read) continue;
    Error error = std::move(read.error());
    if (error.code != Code::kPermissionDenied) co_return retry_later(error);
    readable[i] = false;
    if (has_live) continue;
    drop_fallback();
    error.message.insert(0, "cannot read the layer " + config::quote(layers_[i].prefix) + ": ");
    warn_once(layers_[i], error.message + "; retrying, and applying no change of any layer until then");
    co_return hooks_.on_trouble(error);
  }
  readable == all_states_ ? drop_fallback() : use_fallback(readable);
}

Task<void> LayerFollower::publish(States states, Listing listing) {
  const bool complete = states == all_states_;
  const std::pair position(listing.epoch, listing.revision);
  if (position < newest_) {  // the other follower has overtaken it
    if (complete) primary_->refresh();
    co_return;
  }
  newest_ = position;
  const std::uint64_t number = ++listings_;
  if (complete) {
    ++searches_;
    drop_fallback();
  }

  ConfigView view{.revision = listing.revision};
  auto range = listing.ranges.begin();
  for (std::size_t i = 0; i < layers_.size(); ++i) {
    Layer& layer = layers_[i];
    ConfigView::Layer& seen = view.layers.emplace_back();
    seen.live = ConfigValues::of(layer.prefix, *range++).values;
    if (states[i]) seen.state = state_in(layer, *range++);
    if (states[i] != all_states_[i] && selected_) warn_of_denial(layer);
    if (seen.state && seen.state->canary && selected_ && selected_(i, seen.state->canary->selector)) {
      const Status read = co_await read_canary(layer, *seen.state->canary, listing.revision);
      if (number != listings_ || ended_.stop_requested()) co_return;
      if (!read && read.error().code != Code::kPermissionDenied) co_return retry_later(read.error());
      if (read) {
        seen.canary = layer.canary;
      } else {
        warn_of_denial(layer);
        seen.state.reset();
        // No event announces a new permission.
        core_->loop().at(after(kDeniedCanaryPause), weak_call(this, [number](LayerFollower& self) {
                           if (number == self.listings_) self.primary_->refresh();
                         }));
      }
    } else {
      layer.canary = nullptr;
    }
    if (seen.state.has_value() == all_states_[i] && !std::exchange(layer.warning, {}).empty())
      core_->log(LogLevel::kInfo,
                 layer.prefix + (seen.state ? ": the release data is readable" : ": the keys are readable"));
  }
  backoff_.reset();
  first_epoch_ = first_epoch_.value_or(listing.epoch);
  view.resets = listing.epoch - *first_epoch_;
  set_view(std::move(view));
  if (!ended_.stop_requested()) hooks_.on_view();
}

std::optional<releases::StateRecord> LayerFollower::state_in(Layer& layer, const RangeResult& stored) {
  const auto state = stored.kvs.empty() ? releases::StateRecord{} : releases::decode_state(stored.kvs.front().value);
  if (state) return *state;
  warn_once(layer,
            "cannot read " + config::printable(layer.keys.state(), 400) + ": " + state.error().message + kWithoutState);
  return std::nullopt;
}

Task<Status> LayerFollower::read_canary(Layer& layer, releases::CanaryRecord canary, Revision revision) {
  if (layer.canary && *layer.canary && layer.canary_digest == canary.digest) co_return Status();
  const RangeOptions content{.key = layer.keys.content(canary.number), .revision = revision};
  const auto stored = co_await read_range(*core_, content, read_limit(), Purpose::kRefresh);
  if (!stored) co_return fail(stored.error());
  auto values = canary_values(*stored, canary);
  if (!values && layers_.size() > 1) values.error().message.insert(0, layer.prefix + ": ");
  layer.canary = std::make_shared<Result<releases::Values>>(std::move(values));
  layer.canary_digest = canary.digest;
  co_return Status();
}

void LayerFollower::retry_later(const Error& error) {
  {
    const MutexGuard lock(mutex_);
    outdated_since_ = outdated_since_.value_or(BootClock::now());
  }
  hooks_.on_trouble(error);
  core_->loop().at(after(backoff_.next()), weak_call(primary_.get(), &Follower::refresh));
}

void LayerFollower::set_view(ConfigView view) {
  const MutexGuard lock(mutex_);
  outdated_since_.reset();
  view_ = std::move(view);
}

void LayerFollower::warn_of_denial(Layer& layer) {
  warn_once(layer, "no permission to read the release data below " + config::printable(layer.keys.base(), 400) +
                       kWithoutState);
}

void LayerFollower::warn_once(Layer& layer, std::string message) {
  if (message == layer.warning) return;
  layer.warning = std::move(message);
  core_->log(LogLevel::kWarning, "configuration " + config::quote(layers_.back().prefix) + ": " + layer.warning);
}

}  // namespace conclave::inline v1::internal
