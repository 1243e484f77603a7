#include "watch/follower.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "client/calls/admission.h"
#include "client/calls/kv_tasks.h"
#include "client/calls/waits.h"
#include "codec/codec.h"
#include "conclave/text.h"
#include "runtime/weak_call.h"

namespace conclave::inline v1::internal {

namespace {

constexpr std::chrono::seconds kListAfterRefusedWatch{2};

Error no_longer_followed() { return {.code = Code::kCancelled, .message = "the keys are no longer followed"}; }

RangeOptions keys_of(const WatchOptions& range) {
  return {.key = range.key, .prefix = range.prefix, .range_end = range.range_end};
}

}  // namespace

Follower::Follower(std::shared_ptr<Core> core, Options options, Hooks hooks)
    : core_(std::move(core)),
      options_(std::move(options)),
      hooks_(std::move(hooks)),
      epoch_(options_.epoch.value_or(core_->history().epoch())) {
  for (const WatchOptions& range : options_.ranges) reported_.push_back(Revision{number(range.from) - 1});
}

void Follower::start() {
  Deferred deferred;
  {
    const MutexGuard lock(mutex_);
    if (phase_ == Phase::kEnded) return;
    const std::int64_t from = number(options_.ranges.front().from);
    if (from > 1 && options_.past == Past::kListKeys) in_past_ = true;  // no key precedes revision 1
    from == 0 || in_past_ ? begin_listing(deferred) : watch(deferred);
  }
  run(deferred);
}

void Follower::start_after(Revision revision, std::uint64_t epoch) {
  const MutexGuard lock(mutex_);
  const MutexGuard status(status_mutex_);
  if (in_past_ || first_epoch_) return;
  in_past_ = true;
  epoch_ = epoch;
  std::ranges::fill(reported_, revision);
}

void Follower::end() {
  Deferred deferred;
  std::shared_ptr<PendingCall> call;
  {
    const MutexGuard lock(mutex_);
    phase_ = Phase::kEnded;
    core_->loop().cancel(timer_);
    unwatch(deferred);
    call = call_.lock();
  }
  ended_.request_stop();
  if (call) call->cancel(no_longer_followed());
  run(deferred);
}

void Follower::refresh() {
  Deferred deferred;
  {
    const MutexGuard lock(mutex_);
    begin_listing(deferred);
  }
  run(deferred);
}

void Follower::resume() {
  Deferred deferred;
  {
    const MutexGuard lock(mutex_);
    take_batches(deferred);
  }
  run(deferred);
}

// A watch on quiet keys does not learn the cluster's revision, so this compares a summary of the keys instead.
Task<Status> Follower::sync(Limit limit) {
  const std::uint64_t epoch = core_->history().epoch();
  const AnyStop stop{limit.stop, ended_.get_token()};
  const RangeOptions request = summary_request(epoch);
  const auto summary = co_await read_range(*core_, request, limit.with(stop), Purpose::kApplication);
  if (!summary) co_return fail(summary.error());
  const auto reached = [&] {
    const MutexGuard lock(mutex_);
    return has_reached(*summary, epoch);
  };
  const Status waited = co_await wait_until(*core_, advanced_, reached, limit.with(stop));
  if (waited) co_return Status();
  co_return fail(explain_timeout(waited.error(), options_.name + ": timed out waiting for the changes up to revision " +
                                                     std::to_string(number(summary->revision))));
}

// Requests the number of keys, and the key that was written last unless that write has been reported.
RangeOptions Follower::summary_request(std::uint64_t epoch) {
  RangeOptions range = keys_of(options_.ranges.front());
  range.limit = 1;
  range.order = SortOrder::kDescend;
  range.sort_by = SortTarget::kMod;
  range.keys_only = true;
  const MutexGuard lock(mutex_);
  if (epoch_ == epoch) range.min_mod_revision = Revision{number(reported_.front()) + 1};  // leaves little to sort
  return range;
}

// After the last write, the owner has every key of the summary. If it has no others, it has every deletion too.
bool Follower::has_reached(const RangeResult& summary, std::uint64_t epoch) {
  if (phase_ != Phase::kWatching || epoch_ != core_->history().epoch()) return false;
  if (epoch_ != epoch) return true;  // the keys were listed during the call
  if (std::max(reported_.front(), delivered_.confirmed) >= summary.revision) return true;
  if (!summary.kvs.empty() && summary.kvs.front().mod_revision > reported_.front()) return false;
  if (summary.count != delivered_.keys) return false;
  delivered_.confirmed = summary.revision;
  return true;
}

void Follower::run(const Deferred& deferred) {
  for (const auto& watch : deferred.end) {
    watch->set_listener(nullptr);
    watch->end(no_longer_followed());
  }
  for (const auto& watch : deferred.start) watch->start();
  if (deferred.list) admit(*core_, kListCalls, Limit(), weak_call(this, &Follower::send_list));
}

void Follower::begin_listing(Deferred& deferred) {
  if (phase_ == Phase::kListing) phase_ = Phase::kListingAgain;
  if (phase_ != Phase::kWatching && phase_ != Phase::kPausing) return;
  phase_ = Phase::kListing;
  core_->loop().cancel(timer_);
  deferred.list = true;
  const MutexGuard status(status_mutex_);
  lists_.begin(BootClock::now());
}

void Follower::list_after(std::chrono::milliseconds delay) {
  phase_ = Phase::kPausing;
  timer_ = core_->loop().at(after(delay), weak_call(this, &Follower::refresh));
}

Result<Request> Follower::list_request() const {
  if (options_.ranges.size() > 1) {
    Txn txn;
    for (const WatchOptions& range : options_.ranges) txn.then(op::range(keys_of(range)));
    return txn_request(core_->keys(), txn, Effect::kNone);
  }
  RangeOptions range = keys_of(options_.ranges.front());
  if (!listing_.ranges.empty()) {
    range = {.key = listing_.ranges.front().kvs.back().key + '\0',
             .range_end = prefix_end(range.key),
             .revision = listing_.revision};
  }
  range.limit = options_.page_keys;
  range.keys_only = options_.past == Past::kListKeys && !listing_.gap;
  if (in_past_) range.revision = Revision{number(reported_.front()) + (past_is_compacted_ ? 1 : 0)};
  return range_request(core_->keys(), range);
}

void Follower::send_list(Result<Turn> slot) {
  if (!slot) return;  // the client has ended
  const std::uint64_t epoch = core_->history().epoch();
  Result<Request> request;
  bool of_past = false;
  {
    const MutexGuard lock(mutex_);
    if (phase_ == Phase::kEnded) return;
    if (std::exchange(listing_.epoch, epoch) != epoch) listing_.ranges.clear();
    if (listing_.ranges.empty()) phase_ = Phase::kListing;  // this request also serves the refresh() calls so far
    request = list_request();
    of_past = in_past_;
  }
  const auto call =
      core_->start(std::move(request), core_->refresh_policy(),
                   [weak = weak_from_this(), epoch, of_past, slot = std::move(*slot)](Result<Reply> reply) {
                     if (const auto self = weak.lock()) self->on_response(epoch, of_past, std::move(reply));
                   });
  const MutexGuard lock(mutex_);
  call_ = call;
}

void Follower::on_response(std::uint64_t epoch, bool of_past, Result<Reply> reply) {
  Deferred deferred;
  {
    const MutexGuard lock(mutex_);
    if (phase_ == Phase::kEnded || core_->closed()) return;
    const bool outdated = of_past != in_past_;       // start_after() came after the request
    if (!outdated && in_past_ && epoch != epoch_) {  // the revision is of a replaced history; the watch reports the gap
      in_past_ = false;
      watch(deferred);
    } else if (const Result<bool> complete = outdated ? Result<bool>(false) : add_response(std::move(reply));
               !complete) {
      on_list_failed(deferred, complete.error());
    } else if (!*complete || core_->history().epoch() != epoch) {  // the response may be from the replaced history
      deferred.list = true;
    } else {
      publish(deferred);
    }
  }
  run(deferred);
}

Result<bool> Follower::add_response(Result<Reply> reply) {
  if (!reply) return fail(std::move(reply.error()));
  if (options_.ranges.size() > 1) {
    auto txn = take_txn(*reply, core_->keys());
    if (!txn) return fail(std::move(txn.error()));
    for (OpResult& result : txn->results)
      if (auto* range = std::get_if<RangeResult>(&result.value)) listing_.ranges.push_back(std::move(*range));
    listing_.revision = txn->revision;
    if (listing_.ranges.size() == options_.ranges.size()) return true;
    return fail(Code::kInternal, "the response does not match the transaction");
  }
  RangeResult page = take_range(*reply, core_->keys());
  const bool more = std::exchange(page.more, false) && !page.kvs.empty();
  if (in_past_ && past_is_compacted_) {
    std::erase_if(page.kvs, [last = reported_.front()](const KeyValue& kv) { return kv.create_revision > last; });
    for (KeyValue& kv : page.kvs) kv.mod_revision = {};  // the owner has not seen these versions yet
  }
  if (listing_.ranges.empty()) {
    listing_.revision = in_past_ ? reported_.front() : page.revision;
    listing_.ranges.push_back(std::move(page));
  } else {
    std::ranges::move(page.kvs, std::back_inserter(listing_.keys()));
  }
  return !more;
}

void Follower::on_list_failed(Deferred& deferred, const Error& error) {
  listing_.ranges.clear();  // the revision of the pages may have been compacted
  if (in_past_ && error.code == Code::kOutOfRange) {
    // A watch can still start at the compacted revision itself. After a later compaction, it reports the gap.
    deferred.list = !std::exchange(past_is_compacted_, true);
    if (deferred.list) return;
    in_past_ = false;
    return watch(deferred);
  }
  report(error);
  list_refused_ = list_refused_ || error.outcome == Outcome::kNeverWorks;
  list_after((error.code == Code::kPermissionDenied ? denied_backoff_ : backoff_).next());
}

void Follower::publish(Deferred& deferred) {
  if (std::exchange(list_refused_, false)) {
    log(LogLevel::kInfo, "the keys can be read again");
    refusal_.clear();
    denied_backoff_.reset();
  }
  backoff_.reset();
  in_past_ = false;
  if (std::exchange(epoch_, listing_.epoch) != listing_.epoch) unwatch(deferred);
  std::ranges::fill(reported_, listing_.revision);
  const bool again = phase_ == Phase::kListingAgain;
  watch(deferred);
  {
    const MutexGuard status(status_mutex_);
    listing_.resets = epoch_ - first_epoch_.value_or(epoch_);
  }
  announce_change();
  delivered_ = {.keys = std::ssize(listing_.keys())};
  hooks_.on_list(std::exchange(listing_, {}));
  advanced_.notify();
  again ? begin_listing(deferred) : take_batches(deferred);
}

void Follower::watch(Deferred& deferred) {
  phase_ = Phase::kWatching;
  const MutexGuard status(status_mutex_);
  first_epoch_ = first_epoch_.value_or(epoch_);
  lists_.end(BootClock::now());
  if (!watches_.empty()) return;
  for (std::size_t i = 0; i < options_.ranges.size(); ++i) {
    WatchOptions range = options_.ranges[i];
    range.from = Revision{number(reported_[i]) + 1};
    watches_.push_back(std::make_shared<WatchCore>(core_, std::move(range), epoch_));
    watches_.back()->set_listener(weak_call(this, &Follower::resume));
  }
  deferred.start = watches_;
}

void Follower::unwatch(Deferred& deferred) {
  const MutexGuard status(status_mutex_);
  lists_ = interruptions();
  std::ranges::move(std::exchange(watches_, {}), std::back_inserter(deferred.end));
}

void Follower::take_batches(Deferred& deferred) {
  const Watches all = watches();
  for (std::size_t i = 0; i < all.size() && phase_ == Phase::kWatching;) {
    if (hooks_.has_room && !hooks_.has_room()) return;
    auto batch = all[i]->try_next();
    if (batch && batch->gap) {
      if (options_.log_gaps) log(LogLevel::kWarning, batch->gap->reason + "; reading it again");
      listing_.gap = std::move(batch->gap);
      unwatch(deferred);
      begin_listing(deferred);
    } else if (batch && batch->revision > reported_[i]) {
      reported_[i] = batch->revision;
      deliver(std::move(*batch));
    } else if (const auto why = batch ? std::nullopt : all[i]->ended()) {
      report(*why);
      unwatch(deferred);
      list_after(kListAfterRefusedWatch);
      const MutexGuard status(status_mutex_);
      lists_.begin(BootClock::now());
    } else if (!batch) {
      ++i;
    }
  }
}

// A key that is created before the confirmed revision is also deleted by then. It must not appear after sync() has
// returned, so its events are reported together with its deletion.
void Follower::deliver(WatchBatch batch) {
  for (const Event& event : batch.events) {
    if (event.type != EventType::kPut) {
      --delivered_.withheld_keys;
    } else if (event.kv.version == 1) {
      ++delivered_.withheld_keys;
    }
  }
  const bool withhold = batch.revision < delivered_.confirmed && delivered_.withheld_keys != 0;
  if (withhold || !delivered_.withheld.empty()) {
    std::ranges::move(batch.events, std::back_inserter(delivered_.withheld));
    if (withhold) return;
    batch.events = std::exchange(delivered_.withheld, {});
  }
  delivered_.keys += std::exchange(delivered_.withheld_keys, 0);
  announce_change();
  hooks_.on_batch(std::move(batch));
  advanced_.notify();
}

void Follower::report(const Error& error) {
  const std::string action = options_.ranges.front().prefix ? "follow the keys" : "watch the key";
  if (error.outcome == Outcome::kNeverWorks && std::exchange(refusal_, error.message) != error.message)
    log(LogLevel::kWarning, "cannot " + action + ", retrying: " + to_string(error));
  if (hooks_.on_trouble) hooks_.on_trouble(error);
}

void Follower::announce_change() {
  if (!hooks_.before_change) return;
  Outage outage;
  {
    const MutexGuard status(status_mutex_);
    outage = interruptions().last_outage(BootClock::now());
  }
  hooks_.before_change(outage);
}

void Follower::log(LogLevel level, const std::string& text) const {
  if (!options_.name.empty()) core_->log(level, options_.name + ": " + text);
}

Follower::Watches Follower::watches() const {
  const MutexGuard status(status_mutex_);
  return watches_;
}

std::shared_ptr<const WatchCore> Follower::first_watch() const {
  const Watches all = watches();
  return all.empty() ? nullptr : all.front();
}

Interruptions Follower::interruptions() const {
  Interruptions all = lists_;
  for (const auto& watch : watches_) all.merge(watch->interruptions());
  return all;
}

std::chrono::milliseconds Follower::staleness() const {
  const MutexGuard status(status_mutex_);
  return first_epoch_ ? interruptions().staleness(BootClock::now()) : std::chrono::milliseconds::max();
}

}  // namespace conclave::inline v1::internal
