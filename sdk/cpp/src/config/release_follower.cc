#include "config/release_follower.h"

#include "client/calls/kv_tasks.h"
#include "config/text.h"
#include "runtime/weak_call.h"

namespace conclave::inline v1::internal {

namespace {

constexpr const char* kWithoutState = "; following the live keys without adoption reports or canaries";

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

ReleaseFollower::ReleaseFollower(std::shared_ptr<Core> core, std::string prefix, Selected selected, Hooks hooks)
    : core_(std::move(core)),
      prefix_(std::move(prefix)),
      keys_(prefix_),
      selected_(std::move(selected)),
      hooks_(std::move(hooks)) {}

void ReleaseFollower::start() {
  both_ = make_follower(true);
  both_->start();
}

ConfigView ReleaseFollower::view() {
  const MutexGuard lock(mutex_);
  return view_.value_or(ConfigView());
}

std::chrono::milliseconds ReleaseFollower::staleness() {
  const MutexGuard lock(mutex_);
  if (!view_) return std::chrono::milliseconds::max();
  return fallback_ ? std::min(both_->staleness(), fallback_->staleness()) : both_->staleness();
}

void ReleaseFollower::end() {
  ended_.request_stop();
  both_->end();
  drop_fallback();
}

std::shared_ptr<Follower> ReleaseFollower::make_follower(bool with_state) {
  Follower::Options options{.ranges = {{.key = prefix_, .prefix = true}}};
  if (with_state) options.ranges.push_back({.key = keys_.state()});
  Follower::Hooks hooks;
  hooks.on_list = weak_call(this, [](ReleaseFollower& self, Listing listing) {
    self.core_->spawn(owning(self.shared_from_this(), self.publish(std::move(listing))));
  });
  hooks.on_batch = [on_change = hooks_.on_change](const WatchBatch& /*unused*/) { on_change(); };
  hooks.on_trouble = weak_call(this, [with_state](ReleaseFollower& self, const Error& error) {
    self.core_->loop().post(weak_call(&self, &ReleaseFollower::on_trouble, with_state, error));
  });
  return std::make_shared<Follower>(core_, std::move(options), std::move(hooks));
}

std::shared_ptr<Follower> ReleaseFollower::exchange_fallback(std::shared_ptr<Follower> next) {
  const MutexGuard lock(mutex_);
  return std::exchange(fallback_, std::move(next));
}

void ReleaseFollower::drop_fallback() {
  if (const auto fallback = exchange_fallback(nullptr)) fallback->end();
}

// The live keys are read alone only directly after a denial, so that a view never omits a state that is readable.
void ReleaseFollower::on_trouble(bool with_state, const Error& error) {
  if (with_state && error.code == Code::kPermissionDenied) {
    const auto fallback = make_follower(false);
    if (const auto previous = exchange_fallback(fallback)) previous->end();
    return ended_.stop_requested() ? drop_fallback() : fallback->start();
  }
  if (!with_state) drop_fallback();
  if (error.outcome == Outcome::kNeverWorks) warn_once("cannot follow the keys, retrying: " + to_string(error));
  hooks_.on_trouble(error);
}

Task<void> ReleaseFollower::publish(Listing listing) {
  const bool with_state = listing.ranges.size() > 1;
  const std::pair position(listing.epoch, listing.revision);
  if (position < newest_) {  // the other follower has overtaken it
    if (with_state) refresh();
    co_return;
  }
  newest_ = position;
  const std::uint64_t number = ++listings_;
  if (with_state) drop_fallback();

  ConfigView view;
  view.state = state_in(listing);
  if (view.state && view.state->canary && selected_(view.state->canary->selector)) {
    const Status read = co_await read_canary(*view.state->canary, listing.revision);
    if (number != listings_ || ended_.stop_requested()) co_return;
    if (!read && read.error().code != Code::kPermissionDenied) {
      hooks_.on_trouble(read.error());
      core_->loop().at(after(backoff_.next()), weak_call(this, &ReleaseFollower::refresh));
      co_return;
    }
    if (read) {
      view.canary = canary_;
    } else {
      warn_of_denial();
      view.state.reset();
    }
  } else {
    canary_ = nullptr;
  }
  if (view.state && !std::exchange(warning_, {}).empty())
    core_->log(LogLevel::kInfo, prefix_ + ": the release data is readable");
  backoff_.reset();
  first_epoch_ = first_epoch_.value_or(listing.epoch);
  view.live = ConfigValues::of(prefix_, listing.ranges.front());
  view.live.revision = listing.revision;
  view.live.resets = listing.epoch - *first_epoch_;
  set_view(std::move(view));
  if (!ended_.stop_requested()) hooks_.on_view();
}

std::optional<releases::StateRecord> ReleaseFollower::state_in(const Listing& listing) {
  if (listing.ranges.size() == 1) {
    warn_of_denial();
    return std::nullopt;
  }
  const std::vector<KeyValue>& stored = listing.ranges.back().kvs;
  const auto state = stored.empty() ? releases::StateRecord{} : releases::decode_state(stored.front().value);
  if (state) return *state;
  warn_once("cannot read " + config::printable(keys_.state(), 400) + ": " + state.error().message + kWithoutState);
  return std::nullopt;
}

Task<Status> ReleaseFollower::read_canary(releases::CanaryRecord canary, Revision revision) {
  if (canary_ && *canary_ && canary_digest_ == canary.digest) co_return Status();
  const RangeOptions content{.key = keys_.content(canary.number), .revision = revision};
  const auto stored =
      co_await read_range(*core_, content, Limit(after(core_->call_timeout()), ended_.get_token()), Purpose::kRefresh);
  if (!stored) co_return fail(stored.error());
  canary_ = std::make_shared<Result<releases::Values>>(canary_values(*stored, canary));
  canary_digest_ = canary.digest;
  co_return Status();
}

void ReleaseFollower::set_view(ConfigView view) {
  const MutexGuard lock(mutex_);
  view_ = std::move(view);
}

void ReleaseFollower::warn_of_denial() {
  warn_once("no permission to read the release data below " + config::printable(keys_.base(), 400) + kWithoutState);
}

void ReleaseFollower::warn_once(std::string message) {
  if (message == warning_) return;
  warning_ = std::move(message);
  core_->log(LogLevel::kWarning, "configuration " + config::quote(prefix_) + ": " + warning_);
}

}  // namespace conclave::inline v1::internal
