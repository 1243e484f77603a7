// Queue::push. An item cannot prove that it was pushed, because a consumer may delete it at once. Each push therefore
// also writes its receipt to `__<name>/taken`, on condition that this key has not been deleted since it was read.
// After a lost response the producer deletes the key, which invalidates the request in case it is only delayed, and
// looks for the receipt in the key's history.
#include <algorithm>
#include <utility>

#include "client/calls/drivers.h"
#include "client/calls/waits.h"
#include "client/core.h"
#include "conclave/nonblocking.h"
#include "conclave/queue.h"
#include "once/certain.h"
#include "runtime/guarded.h"
#include "runtime/random.h"

namespace conclave::inline v1 {

namespace internal {

// Saves a busy producer the read. An entry expires soon, because resolving a push needs the history since `seen`.
class ReceiptKeyCache {
 public:
  struct Entry {
    Revision created{};  // zero: the key must be read
    Revision seen{};
  };

  Entry get() CONCLAVE_EXCLUDES(mutex_) {
    const MutexGuard lock(mutex_);
    return BootClock::now() < expiry_ ? entry_ : Entry{};
  }
  void set(Entry entry) CONCLAVE_EXCLUDES(mutex_) {
    const MutexGuard lock(mutex_);
    entry_ = entry;
    expiry_ = after(kKeptFor);
  }

 private:
  static constexpr std::chrono::milliseconds kKeptFor{250};

  AnnotatedMutex mutex_;
  Entry entry_ CONCLAVE_GUARDED_BY(mutex_);
  TimePoint expiry_ CONCLAVE_GUARDED_BY(mutex_){};
};

namespace {

constexpr std::size_t kItemIdDigits = 16;

class QueuePush {
 public:
  QueuePush(const Queue& queue, std::string value, const CallOptions& call)
      : core_(Access::core(Access::client_of(queue))),
        cache_(Access::receipts_of(queue)),
        key_(Access::name_of(queue) + "/" + id_),
        receipts_("__" + Access::name_of(queue) + "/taken"),
        value_(std::move(value)),
        limit_(call, core_.call_timeout()) {}

  Task<Status> run() const {
    if (core_.closed()) co_return fail(core_.why_closed());
    if (core_.denials().contains(receipts_)) co_return co_await without_receipt();
    const ReceiptKeyCache::Entry cached = cache_->get();
    Result<bool> pushed = false;
    if (number(cached.created) != 0) pushed = co_await attempt(cached);
    while (pushed && !*pushed) pushed = co_await read_and_attempt();
    if (pushed) co_return Status();
    if (pushed.error().outcome != Outcome::kNeverWorks || pushed.error().detail.cause != ErrorCause::kRoleLacksAccess)
      co_return fail(std::move(pushed.error()));
    if (core_.denials().add(receipts_))
      core_.log(LogLevel::kWarning, "without read and write permission for " + receipts_ +
                                        ", a push can have an unknown outcome in a failover");
    co_return co_await without_receipt();
  }

 private:
  // Nothing can invalidate a delayed request here, so it is not repeated. It can only be found to have succeeded.
  Task<Status> without_receipt() const {
    const WatchOptions item{.key = key_, .from = Revision{core_.history().known().revision + 1}};
    auto put = put_request(core_.keys(), key_, value_, PutOptions());
    auto stored = co_await send_request(core_, std::move(put), Purpose::kApplication, limit_);
    if (stored) co_return Status();
    if (stored.error().outcome != Outcome::kMayHaveHappened) co_return fail(std::move(stored.error()));
    // This put fails unless the item exists, and needs no read permission.
    const Txn touch = Txn().then(op::put(key_, "", {.ignore_value = true}));
    const auto touched = co_await commit_repeatable(core_, touch, limit_);
    if (touched) co_return Status();
    const auto has_events = [](const WatchBatch& batch) { return !batch.events.empty(); };
    const auto found = co_await find_change(core_, item, limit_.until(after(core_.call_timeout())), has_events);
    if (found) co_return Status();
    stored.error().message += "; to retry safely, push needs read and write permission for " + receipts_;
    co_return fail(std::move(stored.error()));
  }

  Task<Result<bool>> read_and_attempt() const {
    const RangeOptions receipt_key{.key = receipts_, .keys_only = true};
    auto seen = co_await read_range(core_, receipt_key, limit_);
    if (!seen) co_return fail(std::move(seen.error()));
    if (seen->kvs.empty()) {
      const Txn create = Txn().then(op::put(receipts_, ""));
      auto created = co_await commit_repeatable(core_, create, limit_);
      if (created) co_return false;
      created.error().outcome = usual_outcome(created.error().code);
      co_return fail(std::move(created.error()));
    }
    const ReceiptKeyCache::Entry known{.created = seen->kvs.front().create_revision, .seen = seen->revision};
    co_return co_await attempt(known);
  }

  // False: this attempt was not applied, and never will be.
  Task<Result<bool>> attempt(ReceiptKeyCache::Entry known) const {
    const Compare valid = compare::create_revision(receipts_) == known.created;
    const auto now = BootClock::now();
    const auto share = std::min<BootClock::duration>((limit_.deadline - now) / 2, core_.call_timeout());
    const Txn push = Txn().when(valid).then(op::put(key_, value_), op::put(receipts_, id_));
    auto sent = co_await commit_txn(core_, push, Effect::kOnce, limit_.until(now + share), Purpose::kApplication);
    if (sent && sent->result.succeeded) cache_->set({.created = known.created, .seen = sent->result.revision});
    if (sent) co_return sent->result.succeeded;
    if (sent.error().outcome == Outcome::kMayHaveHappened) co_return co_await was_applied(valid, known.seen);
    if (sent.error().code == Code::kUnavailable && BootClock::now() >= now + share / 2) co_return false;
    co_return fail(std::move(sent.error()));
  }

  Task<Result<bool>> was_applied(const Compare& valid, Revision seen) const {
    const Txn invalidate = Txn().when(valid).then(op::del(receipts_));
    auto invalidated = co_await commit_repeatable(core_, invalidate, limit_);
    if (!invalidated) co_return fail(unresolved(std::move(invalidated.error())));
    const WatchOptions receipts{.key = receipts_, .from = Revision{number(seen) + 1}};
    const auto decides = [this](const WatchBatch& batch) {
      return batch.gap || batch.events.front().type == EventType::kDelete || batch.events.front().kv.value == id_;
    };
    auto found = co_await find_change(core_, receipts, limit_, decides);
    if (!found) co_return fail(unresolved(std::move(found.error())));
    if (const auto& gap = found->gap) co_return fail(unresolved({.code = Code::kUnavailable, .message = gap->reason}));
    co_return found->events.front().type == EventType::kPut;
  }

  Core& core_;
  const std::shared_ptr<ReceiptKeyCache> cache_;
  const std::string id_ = random_hex(kItemIdDigits);
  const std::string key_;
  const std::string receipts_;
  const std::string value_;
  const Limit limit_;
};

Task<Status> push_item(const Queue& queue, std::string value, const CallOptions& call) {
  const auto push = std::make_shared<QueuePush>(queue, std::move(value), call);
  return owning(push, push->run());
}

}  // namespace
}  // namespace internal

Queue::Queue(const Client& client, std::string name)
    : client_(client), name_(std::move(name)), receipt_key_(std::make_shared<internal::ReceiptKeyCache>()) {}

Status Queue::push(std::string_view value, CallOptions call) const {
  return block(internal::Access::core(client_), internal::push_item(*this, std::string(value), call));
}

void nonblocking::push(const Queue& queue, std::string value, const CallOptions& call, Completion<void> done) {
  using internal::Access;
  start(Access::core(Access::client_of(queue)), internal::push_item(queue, std::move(value), call), std::move(done));
}

}  // namespace conclave::inline v1
