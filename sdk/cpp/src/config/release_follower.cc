#include "config/release_follower.h"

#include <utility>

#include "codec/codec.h"
#include "config/text.h"
#include "runtime/weak_call.h"

namespace conclave::inline v1::internal {
namespace {

constexpr std::chrono::seconds kRewatchDelay{2};  // after the server ended a watch

// The positions of the results in a read.
constexpr std::size_t kLiveResult = 0;
constexpr std::size_t kStateResult = 1;
constexpr std::size_t kContentResult = 2;

const RangeResult& range_result(const TxnResult& response, std::size_t index) {
  return *response.results[index].range();
}

Result<TxnResult> decode_ranges(const Result<Reply>& reply, const KeySpace& keys, std::size_t count) {
  if (!reply) return fail(reply.error());
  auto response = decode_txn(reply->json, keys);
  if (!response) return response;
  std::size_t ranges = 0;
  for (const OpResult& result : response->results) ranges += result.range() != nullptr ? 1 : 0;
  if (ranges == count && response->results.size() == count) return response;
  return fail(Code::kInternal, "the response does not match the transaction");
}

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

void ReleaseFollower::refresh() {
  const MutexGuard lock(mutex_);
  read_by(BootClock::now());
}

ConfigView ReleaseFollower::view() {
  const MutexGuard lock(mutex_);
  return view_;
}

std::chrono::milliseconds ReleaseFollower::staleness() {
  const MutexGuard lock(mutex_);
  if (!first_epoch_) return std::chrono::milliseconds::max();
  Interruptions all = reads_;
  if (live_watch_) all.merge(static_cast<WatchCore&>(*(*live_watch_).get()).interruptions());
  if (state_watch_) all.merge(static_cast<WatchCore&>(*(*state_watch_).get()).interruptions());
  return all.staleness(BootClock::now());
}

void ReleaseFollower::end() {
  const MutexGuard lock(mutex_);
  ended_ = true;
  core_->loop().cancel(timer_);
  live_watch_.reset();
  state_watch_.reset();
  if (const auto call = std::move(call_))
    call->cancel({.code = Code::kCancelled, .message = "the reloader was closed"});
}

void ReleaseFollower::read_by(TimePoint when) {
  if (ended_ || core_->closed()) return;
  core_->loop().cancel(timer_);
  timer_ = core_->loop().at(when, weak_call(this, &ReleaseFollower::on_timer));
}

void ReleaseFollower::on_timer() {
  {
    const MutexGuard lock(mutex_);
    timer_ = 0;
    reads_.begin(BootClock::now());
    read_again_ = std::exchange(reading_, true);
    if (read_again_) return;
  }
  enqueue({});
}

void ReleaseFollower::on_watch_news() {
  const MutexGuard lock(mutex_);
  bool changed = false;
  bool ended = false;
  for (std::optional<ScopedWatch>* watch : {&live_watch_, &state_watch_}) {
    if (!*watch) continue;
    while ((**watch)->try_next()) changed = true;
    if (!(**watch)->ended()) continue;
    reads_.merge(static_cast<WatchCore&>(*(**watch).get()).interruptions());
    reads_.begin(BootClock::now());
    watch->reset();
    ended = true;
  }
  if (changed) {
    read_by(kNever);  // postpones retries until refresh()
    hooks_.on_change();
  } else if (ended && timer_ == 0) {
    read_by(after(kRewatchDelay));
  }
}

void ReleaseFollower::enqueue(Query query) { core_->lists().enter(weak_call(this, &ReleaseFollower::send, query)); }

void ReleaseFollower::send(Query query, Throttle::Pass pass) {
  Txn txn;
  txn.then(op::range({.key = prefix_, .prefix = true}));
  if (query.with_state) txn.then(op::get(keys_.state()));
  if (query.content != 0) txn.then(op::get(keys_.content(query.content)));
  const std::uint64_t epoch = core_->history().epoch();
  const MutexGuard lock(mutex_);
  if (ended_) return;
  call_ = core_->start(txn_request(core_->keys(), txn, Effect::kNone), core_->refresh_policy(),
                       [core = core_.get(), weak = weak_from_this(), query, epoch, count = txn.then_ops().size(),
                        pass = std::move(pass)](const auto& reply) {
                         core->loop().post([weak, query, epoch, response = decode_ranges(reply, core->keys(), count)] {
                           if (const auto self = weak.lock()) self->on_response(query, epoch, response);
                         });
                       });
}

void ReleaseFollower::on_response(Query query, std::uint64_t epoch, const Result<TxnResult>& response) {
  std::optional<Query> next;
  ConfigView view;
  {
    const MutexGuard lock(mutex_);
    call_ = nullptr;
    if (ended_ || core_->closed()) return;
    if (!response && query.with_state && response.error().code == Code::kPermissionDenied) {
      next = Query{.with_state = false};
    } else if (!response) {
      on_failure(response.error());
    } else if (core_->history().epoch() != epoch) {
      next = Query{};  // the response may be from the history that was replaced
    } else if (std::pair(epoch, response->revision) < newest_) {
      // The cluster was restored. History is about to confirm that, and only then may the revision go back.
      return on_failure({.code = Code::kUnavailable, .message = "the revision went back"});
    } else if (const std::int64_t missing = read_state(query, *response, view); missing != 0) {
      next = Query{.content = missing};
    } else {
      view.live = ConfigValues::of(prefix_, range_result(*response, kLiveResult));
      view.live.revision = response->revision;
      newest_ = {epoch, response->revision};
      first_epoch_ = first_epoch_.value_or(epoch);
      view.live.resets = epoch - *first_epoch_;
      view_ = std::move(view);
      keep_watching(query, response->revision, epoch);
    }
  }
  if (next) return enqueue(*next);
  response ? hooks_.on_view() : hooks_.on_trouble(response.error());
}

void ReleaseFollower::on_failure(const Error& error) {
  reading_ = false;
  if (error.outcome == Outcome::kNeverWorks) warn_once("cannot follow the keys, retrying: " + to_string(error));
  read_by(after((error.code == Code::kPermissionDenied ? denied_backoff_ : backoff_).next()));
}

std::int64_t ReleaseFollower::read_state(Query query, const TxnResult& response, ConfigView& view) {
  const std::string consequence = "; following the live keys without adoption reports or canaries";
  if (!query.with_state) {
    warn_once("no permission to read the release data below " + config::printable(keys_.base(), 400) + consequence);
    return 0;
  }
  const RangeResult& stored = range_result(response, kStateResult);
  const auto state = stored.kvs.empty() ? releases::StateRecord{} : releases::decode_state(stored.kvs.front().value);
  if (!state) {
    warn_once("cannot read " + config::printable(keys_.state(), 400) + ": " + state.error().message + consequence);
    return 0;
  }
  if (!std::exchange(warning_, {}).empty()) core_->log(LogLevel::kInfo, prefix_ + ": the release data is readable");
  view.state = *state;
  const std::optional<releases::CanaryRecord>& canary = state->canary;
  if (!canary || !selected_(canary->selector)) {
    canary_ = nullptr;
    return 0;
  }
  if (query.content == canary->number) {
    canary_ =
        std::make_shared<Result<releases::Values>>(canary_values(range_result(response, kContentResult), *canary));
    canary_digest_ = canary->digest;
  } else if (!canary_ || !*canary_ || canary_digest_ != canary->digest) {
    return canary->number;
  }
  view.canary = canary_;
  return 0;
}

void ReleaseFollower::keep_watching(Query query, Revision revision, std::uint64_t epoch) {
  reading_ = false;
  reads_.end(BootClock::now());
  backoff_.reset();
  const Revision from{number(revision) + 1};
  const auto on_news = weak_call(this, &ReleaseFollower::on_watch_news);
  if (!live_watch_)
    live_watch_.emplace(core_, WatchOptions{.key = prefix_, .prefix = true, .from = from}, epoch, on_news);
  if (query.with_state) {
    denied_backoff_.reset();
    if (!state_watch_) state_watch_.emplace(core_, WatchOptions{.key = keys_.state(), .from = from}, epoch, on_news);
  } else {
    state_watch_.reset();
    if (timer_ == 0) read_by(after(denied_backoff_.next()));
  }
  if (read_again_) read_by(BootClock::now());
}

void ReleaseFollower::warn_once(std::string message) {
  if (message == warning_) return;
  warning_ = std::move(message);
  core_->log(LogLevel::kWarning, "configuration " + config::quote(prefix_) + ": " + warning_);
}

}  // namespace conclave::inline v1::internal
