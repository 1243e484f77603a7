#include "watch/list_watch.h"

#include <algorithm>
#include <iterator>
#include <optional>
#include <utility>

#include "codec/codec.h"
#include "conclave/text.h"
#include "runtime/weak_call.h"

namespace conclave::inline v1::internal {

namespace {
constexpr std::chrono::seconds kWatchAgain{2};  // after the server refused the watch
}

ListWatch::ListWatch(std::shared_ptr<Core> core, std::string prefix, Hooks hooks, std::int64_t page_keys)
    : core_(std::move(core)), prefix_(std::move(prefix)), hooks_(std::move(hooks)), page_keys_(page_keys) {
  lists_.begin(BootClock::now());
}

void ListWatch::start() { list(); }

void ListWatch::end() {
  std::shared_ptr<WatchCore> watch;
  std::shared_ptr<Call> call;
  {
    std::scoped_lock lock(mutex_);
    const MutexGuard status(status_mutex_);
    ended_ = true;
    watch = std::move(watch_);
    call = std::move(call_);
  }
  if (call) call->cancel(Code::kCancelled, "it is not needed any more");
  if (!watch) return;
  watch->set_listener(nullptr);
  watch->end({.code = Code::kFailedPrecondition, .message = "it is not needed any more"});
}

Interruptions ListWatch::interruptions() const {
  Interruptions all = lists_;
  if (watch_) all.merge(watch_->interruptions());
  return all;
}

std::chrono::milliseconds ListWatch::staleness() {
  const MutexGuard status(status_mutex_);
  return first_epoch_ ? interruptions().staleness(BootClock::now()) : std::chrono::milliseconds::max();
}

void ListWatch::announce_change() {
  if (!hooks_.before_change) return;
  Outage outage;
  {
    const MutexGuard status(status_mutex_);
    outage = interruptions().last_outage(BootClock::now());
  }
  hooks_.before_change(outage);
}

void ListWatch::list() { core_->lists().enter(weak_call(this, &ListWatch::ask)); }

void ListWatch::ask(Throttle::Pass pass) {
  RangeOptions range{.key = prefix_, .prefix = true, .limit = page_keys_};
  const std::uint64_t epoch = core_->history().epoch();
  {
    std::scoped_lock lock(mutex_);
    if (std::exchange(pages_epoch_, epoch) != epoch) pages_ = {};
    if (!pages_.kvs.empty())
      range = {.key = pages_.kvs.back().key + '\0',
               .range_end = prefix_end(prefix_),
               .limit = page_keys_,
               .revision = pages_.revision};
  }
  auto body = encode_range(range, core_->keys());
  if (!body) return listed(fail(std::move(body.error())), epoch);
  Request request = core_->persistent_request(path::kRange, body->dump(), Effect::kNone);
  auto call =
      core_->start(std::move(request), [weak = weak_from_this(), epoch, pass = std::move(pass)](Result<Reply> reply) {
        if (const auto self = weak.lock()) self->listed(std::move(reply), epoch);
      });
  std::scoped_lock lock(mutex_);
  if (!ended_ && listing_) call_ = std::move(call);
}

void ListWatch::list_later(std::chrono::milliseconds delay) {
  core_->loop().at(after(delay), weak_call(this, &ListWatch::list));
}

void ListWatch::listed(Result<Reply> reply, std::uint64_t epoch) {
  std::shared_ptr<WatchCore> fresh;
  {
    std::scoped_lock lock(mutex_);
    call_ = nullptr;
    if (ended_ || core_->closed()) return;
    if (!reply) {
      pages_ = {};  // their revision may have been compacted
      report(reply.error());
      list_refused_ = list_refused_ || reply.error().outcome == Outcome::kNeverWorks;
      return list_later((reply.error().code == Code::kPermissionDenied ? denied_backoff_ : backoff_).next());
    }
    if (std::exchange(list_refused_, false)) {
      core_->log(LogLevel::kInfo, prefix_ + ": the keys can be read again");
      refusal_.clear();
      denied_backoff_.reset();
    }
    if (core_->history().epoch() != epoch) return list_later({});  // it may be of the history that is over
    RangeResult page = decode_range(reply->json, core_->keys());
    const bool more = page.more && !page.kvs.empty();
    if (pages_.kvs.empty()) {
      pages_ = std::move(page);
    } else {
      std::ranges::move(page.kvs, std::back_inserter(pages_.kvs));
    }
    if (more) return list_later({});
    backoff_.reset();
    pages_.more = false;
    at_ = number(pages_.revision);
    listing_ = false;
    {
      const MutexGuard status(status_mutex_);
      if (!first_epoch_) first_epoch_ = epoch;
      lists_.end(BootClock::now());
    }
    announce_change();
    hooks_.on_list(std::exchange(pages_, {}), epoch - *first_epoch_);
    if (!watch_) {
      const MutexGuard status(status_mutex_);
      watch_ = std::make_shared<WatchCore>(
          core_, WatchOptions{.key = prefix_, .prefix = true, .from = Revision{at_ + 1}}, epoch);
      fresh = watch_;
      fresh->set_listener(weak_call(this, &ListWatch::follow));
    }
  }
  if (fresh) fresh->start();
  follow();
}

void ListWatch::report(const Error& error) {
  if (error.outcome == Outcome::kNeverWorks && std::exchange(refusal_, error.message) != error.message)
    core_->log(LogLevel::kWarning, prefix_ + ": cannot follow the keys, retrying: " + to_string(error));
  hooks_.on_trouble(error);
}

void ListWatch::follow() {
  bool again = false;
  {
    std::scoped_lock lock(mutex_);
    while (!ended_ && !listing_ && watch_) {
      const auto batch = watch_->try_next();
      if (!batch) {
        if (const auto why = watch_->ended()) {
          report(*why);
          const MutexGuard status(status_mutex_);
          lists_ = interruptions();
          lists_.begin(BootClock::now());
          watch_ = nullptr;
          listing_ = true;
          list_later(kWatchAgain);
        }
        break;
      }
      if (batch->gap) {
        core_->log(LogLevel::kWarning, prefix_ + ": " + batch->gap->reason + "; reading it again");
        listing_ = true;
        const MutexGuard status(status_mutex_);
        lists_.begin(BootClock::now());
        again = true;
      } else if (number(batch->revision) > at_) {
        at_ = number(batch->revision);
        announce_change();
        hooks_.on_batch(*batch);
      }
    }
  }
  if (again) list();
}

}  // namespace conclave::inline v1::internal
