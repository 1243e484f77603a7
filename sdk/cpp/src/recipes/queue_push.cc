// Queue::push. An item cannot prove that it was pushed, because a consumer may delete it at once. Each push therefore
// also writes its receipt to `__<name>/taken`, on condition that this key has not been deleted since it was read.
// After a lost response the producer deletes the key, which invalidates the request in case it is only delayed, and
// looks for the receipt in the key's history.
#include <algorithm>
#include <utility>

#include "client/core.h"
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
  QueuePush(const Client& client, const std::string& name, ReceiptKeyCache& cache, std::string_view value,
            CallOptions call)
      : client_(client),
        core_(Access::core(client)),
        cache_(cache),
        key_(name + "/" + id_),
        receipts_("__" + name + "/taken"),
        value_(value),
        deadline_(deadline_of(call, core_.call_timeout())),
        stop_(std::move(call.stop)) {}

  Status run() const {
    if (core_.closed()) return fail(core_.why_closed());
    if (core_.denials().contains(receipts_)) return without_receipt();
    const ReceiptKeyCache::Entry cached = cache_.get();
    Result<bool> pushed = false;
    if (cached.created != Revision{}) pushed = attempt(cached);
    while (pushed && !*pushed) pushed = read_and_attempt();
    if (pushed) return {};
    if (pushed.error().outcome != Outcome::kNeverWorks || pushed.error().detail.cause != ErrorCause::kRoleLacksAccess)
      return fail(std::move(pushed.error()));
    if (core_.denials().add(receipts_))
      core_.log(LogLevel::kWarning, "without read and write permission for " + receipts_ +
                                        ", a push can have an unknown outcome in a failover");
    return without_receipt();
  }

 private:
  // Nothing can invalidate a delayed request here, so it is not repeated. It can only be found to have succeeded.
  Status without_receipt() const {
    const Revision from{core_.history().known().revision + 1};
    auto stored = client_.put(key_, value_, {.call = rest_of(deadline_, stop_)});
    if (stored) return {};
    if (stored.error().outcome != Outcome::kMayHaveHappened) return fail(std::move(stored.error()));
    // This put fails unless the item exists, and needs no read permission.
    if (commit_repeatable(core_, Txn().then(op::put(key_, "", {.ignore_value = true})), deadline_, stop_)) return {};
    if (find_change(core_, {.key = key_, .from = from}, std::min(deadline_, after(core_.call_timeout())), stop_,
                    [](const WatchBatch& batch) { return !batch.events.empty(); }))
      return {};
    stored.error().message += "; to retry safely, push needs read and write permission for " + receipts_;
    return fail(std::move(stored.error()));
  }

  Result<bool> read_and_attempt() const {
    auto seen = read_range(core_, {.key = receipts_, .keys_only = true}, deadline_, stop_);
    if (!seen) return fail(std::move(seen.error()));
    if (seen->kvs.empty()) {
      auto created = commit_repeatable(core_, Txn().then(op::put(receipts_, "")), deadline_, stop_);
      if (created) return false;
      created.error().outcome = usual_outcome(created.error().code);
      return fail(std::move(created.error()));
    }
    return attempt({.created = seen->kvs.front().create_revision, .seen = seen->revision});
  }

  // False: this attempt was not applied, and never will be.
  Result<bool> attempt(ReceiptKeyCache::Entry known) const {
    const Compare valid = compare::create_revision(receipts_) == known.created;
    const auto now = BootClock::now();
    const auto share = std::min<BootClock::duration>((deadline_ - now) / 2, core_.call_timeout());
    auto sent = client_.commit(Txn().when(valid).then(op::put(key_, value_), op::put(receipts_, id_)),
                               rest_of(now + share, stop_));
    if (sent && sent->succeeded) cache_.set({.created = known.created, .seen = sent->revision});
    if (sent) return sent->succeeded;
    if (sent.error().outcome == Outcome::kMayHaveHappened) return was_applied(valid, known.seen);
    if (sent.error().code == Code::kUnavailable && BootClock::now() >= now + share / 2) return false;
    return fail(std::move(sent.error()));
  }

  Result<bool> was_applied(const Compare& valid, Revision seen) const {
    auto invalidated = commit_repeatable(core_, Txn().when(valid).then(op::del(receipts_)), deadline_, stop_);
    if (!invalidated) return fail(unresolved(std::move(invalidated.error())));
    const auto decides = [this](const WatchBatch& batch) {
      return batch.gap || batch.events.front().type == EventType::kDelete || batch.events.front().kv.value == id_;
    };
    auto found = find_change(core_, {.key = receipts_, .from = Revision{number(seen) + 1}}, deadline_, stop_, decides);
    if (!found) return fail(unresolved(std::move(found.error())));
    if (const auto& gap = found->gap) return fail(unresolved({.code = Code::kUnavailable, .message = gap->reason}));
    return found->events.front().type == EventType::kPut;
  }

  const Client& client_;
  Core& core_;
  ReceiptKeyCache& cache_;
  const std::string id_ = random_hex(kItemIdDigits);
  const std::string key_;
  const std::string receipts_;
  const std::string value_;
  const TimePoint deadline_;
  const std::stop_token stop_;
};

}  // namespace
}  // namespace internal

Queue::Queue(const Client& client, std::string name)
    : client_(client), name_(std::move(name)), receipt_key_(std::make_shared<internal::ReceiptKeyCache>()) {}

Status Queue::push(std::string_view value, CallOptions call) const {
  return internal::QueuePush(client_, name_, *receipt_key_, value, std::move(call)).run();
}

}  // namespace conclave::inline v1
