// Waits until no older key is left in the range: mutexes, reader-writer locks and elections.
//
// A waiter watches the second key ahead of it, and so learns that it is next while the last one still holds the lock.
// It then watches the whole range, which shows both that key's deletion and that its own key still exists. The lock
// therefore changes hands without a read.
//
// No key can appear ahead of a waiter, so a stale read is enough to choose the key to watch. It saves the cluster a
// round of heartbeats. Every other conclusion needs a linearizable read.
#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "lock/contenders.h"
#include "lock/holder_lookup.h"
#include "lock/other_kinds.h"
#include "lock/waiter.h"

namespace conclave::inline v1::internal {

namespace {

class QueueWaiter final : public Waiter {
 public:
  explicit QueueWaiter(Hold& hold) : hold_(hold) {}

  Txn request() const override;
  Result<Next> on_response(const TxnResult& result) override;
  WatchOptions watch() const override;
  Next on_batch(const WatchBatch& batch) override;
  Task<Result<bool>> try_acquire(Limit limit) override;

 private:
  enum class Step : std::uint8_t { kEnqueue, kDeleteStale, kReadPredecessor, kReadOldest };

  Op read_oldest() const { return op::range(oldest_key(hold_.name().range)); }
  Txn with_other_kinds(Txn txn) const;
  Status check_other_kinds(const TxnResult& result) const;
  bool found_stale_key(const TxnResult& result);
  bool found_stale_marker(const KeyValue& oldest);
  Next pass_stale_marker();
  Txn delete_stale_key() const;
  bool sees_own_key() const { return hold_.key().starts_with(hold_.name().range); }  // false for a read lock
  bool is_contender(const KeyValue& kv) const;
  Result<Next> on_keys_ahead(const std::vector<KeyValue>& ahead, Revision read_at);
  Next read_locally(Revision at_least);
  bool shows_contender_ahead(const TxnResult& result) const;
  Next await(const KeyValue& kv, bool last, Revision read_at);
  Task<Result<bool>> try_in_queue(Limit limit);

  Hold& hold_;
  Step step_ = Step::kEnqueue;
  KeyValue stale_;
  Revision oldest_relevant_{};  // older keys are stale markers
  std::string awaited_;
  bool next_in_line_ = false;  // no other key is ahead, and the range is watched
  Revision watch_from_{};
  std::int64_t local_from_ = 0;  // if not 0, the next read is serializable, and counts from this revision on
};

// For a reader, also reads the keys of mutexes and semaphores. They all sort before those of the readers.
Txn QueueWaiter::with_other_kinds(Txn txn) const {
  if (sees_own_key() || local_from_ != 0) return txn;
  const std::string& name = hold_.name().name;
  for (const Op& read :
       {read_first_created({.key = name + "/", .range_end = name + "/read/"}), op::get(limit_key(name))}) {
    txn.then(read);
    if (step_ == Step::kEnqueue) txn.otherwise(read);
  }
  return txn;
}

Status QueueWaiter::check_other_kinds(const TxnResult& result) const {
  return sees_own_key() ? Status() : check_no_other_kind(hold_, LockKind::kSharedMutex, result);
}

// Adopting the key of an earlier hold would take over its place in the queue, its token and its value.
bool QueueWaiter::found_stale_key(const TxnResult& result) {
  if (result.succeeded) return false;
  const auto own = range_result(result, 0);
  if (!own || (*own)->kvs.empty() || hold_.owns((*own)->kvs.front())) return false;
  stale_ = (*own)->kvs.front();
  hold_.session().core().log(LogLevel::kWarning, hold_.key() + ": deleting the key, which exists after its release");
  return true;
}

bool QueueWaiter::found_stale_marker(const KeyValue& oldest) {
  if (!is_stale_marker(oldest)) return false;
  stale_ = oldest;
  return true;
}

// The proof of a Mutex or a leader requires that no older key is left. A user of a SharedMutex may have no permission
// to delete the keys of the other side.
Waiter::Next QueueWaiter::pass_stale_marker() {
  if (hold_.kind() == HoldKind::kLock || hold_.kind() == HoldKind::kLeadership) {
    step_ = Step::kDeleteStale;
  } else {
    hold_.skipped_marker();
    oldest_relevant_ = Revision{number(stale_.create_revision) + 1};
    step_ = Step::kReadOldest;
  }
  return Next::kRequest;
}

Txn QueueWaiter::delete_stale_key() const {
  Txn txn;
  txn.when(compare::create_revision(stale_.key) == stale_.create_revision).then(op::del(stale_.key));
  return txn;
}

// Reads also prove that our own key still exists, so the lease is alive at their revision.
Txn QueueWaiter::request() const {
  if (step_ == Step::kDeleteStale) return delete_stale_key();
  Txn txn;
  if (step_ == Step::kEnqueue) {
    txn.when(compare::missing(hold_.key()))
        .then(hold_.put(), read_oldest())
        .otherwise(op::get(hold_.key()), read_oldest());
    return with_other_kinds(std::move(txn));
  }
  RangeOptions older = oldest_key(hold_.name().range);
  older.min_create_revision = oldest_relevant_;
  older.max_create_revision = Revision{hold_.revision() - 1};
  if (step_ == Step::kReadPredecessor) {
    older.order = SortOrder::kDescend;
    older.limit = 2;
    older.serializable = local_from_ != 0;
  }
  txn.when(compare::create_revision(hold_.key()) == hold_.revision()).then(op::range(std::move(older)));
  return with_other_kinds(std::move(txn));
}

// A data key fails the wait only once it is the oldest key: until then, the holder that wrote it may still delete it.
Result<Waiter::Next> QueueWaiter::on_response(const TxnResult& result) {
  const std::int64_t local_from = std::exchange(local_from_, 0);
  if (local_from != 0 && (number(result.revision) < local_from || !shows_contender_ahead(result)))
    return Next::kRequest;
  const Step step = std::exchange(step_, Step::kReadPredecessor);
  if (step == Step::kDeleteStale) {
    step_ = hold_.revision() == 0 ? Step::kEnqueue : Step::kReadOldest;
    return Next::kRequest;
  }
  if (step == Step::kEnqueue && found_stale_key(result)) {
    step_ = Step::kDeleteStale;
    return Next::kRequest;
  }
  if (step == Step::kEnqueue) {
    if (auto created = hold_.created(result); !created) return fail(std::move(created.error()));
  } else {
    if (!result.succeeded) return fail(hold_.removed_by_others().error());
    hold_.existed_at(result.revision);
  }
  const auto range = range_result(result, step == Step::kEnqueue ? 1 : 0);
  if (!range) return fail(range.error());
  if (auto alone = check_other_kinds(result); !alone) return fail(std::move(alone.error()));
  if ((*range)->kvs.empty() || number((*range)->kvs.front().create_revision) >= hold_.revision())
    return Next::kAcquired;

  const KeyValue& older = (*range)->kvs.front();
  if (step == Step::kReadPredecessor) return on_keys_ahead((*range)->kvs, result.revision);
  if (found_stale_marker(older)) return pass_stale_marker();
  if (is_data_key(older)) return fail(blocked_by_data_key(hold_.name().name, older));
  // Also for the oldest key, although it may be gone at the next read: a new semaphore relies on that.
  if (auto checked = check_not_below(hold_.name(), older.key); !checked) return fail(std::move(checked.error()));
  set_blocker(older);
  if (step == Step::kReadOldest) return await(older, false, result.revision);
  const bool only_other = sees_own_key() && (*range)->count == 2;
  return only_other ? await(older, true, result.revision) : read_locally(result.revision);
}

// `ahead` has the last one or two keys ahead of this one, newest first. A marker may outlast its holder's key, so it is
// never awaited.
Result<Waiter::Next> QueueWaiter::on_keys_ahead(const std::vector<KeyValue>& ahead, Revision read_at) {
  const KeyValue& last = ahead.front();
  const KeyValue& second = ahead.back();
  if (is_marker_key(last) && is_contender(second)) return await(second, false, read_at);
  if (is_marker_key(last) || is_data_key(last)) {
    step_ = Step::kReadOldest;
    return Next::kRequest;
  }
  if (auto checked = check_not_below(hold_.name(), last.key); !checked) return fail(std::move(checked.error()));
  if (!sees_own_key()) return await(last, false, read_at);
  return await(is_contender(second) ? second : last, ahead.size() == 1, read_at);
}

bool QueueWaiter::is_contender(const KeyValue& kv) const {
  return !is_marker_key(kv) && !is_data_key(kv) && check_not_below(hold_.name(), kv.key).has_value();
}

Waiter::Next QueueWaiter::read_locally(Revision at_least) {
  local_from_ = number(at_least);
  return Next::kRequest;
}

bool QueueWaiter::shows_contender_ahead(const TxnResult& result) const {
  const KeyValue ahead = key_in(result, 0);
  return result.succeeded && !ahead.key.empty() && number(ahead.create_revision) < hold_.revision() &&
         is_contender(ahead);
}

Waiter::Next QueueWaiter::await(const KeyValue& kv, bool last, Revision read_at) {
  awaited_ = kv.key;
  next_in_line_ = last;
  watch_from_ = Revision{number(read_at) + 1};
  return Next::kWatch;
}

WatchOptions QueueWaiter::watch() const {
  return {.key = next_in_line_ ? hold_.name().range : awaited_,
          .prefix = next_in_line_,
          .from = watch_from_,
          .puts = false};
}

Waiter::Next QueueWaiter::on_batch(const WatchBatch& batch) {
  const auto deletes = [&batch](const std::string& key) {
    return std::ranges::any_of(batch.events, [&key](const Event& event) { return event.kv.key == key; });
  };
  if (batch.gap || deletes(hold_.key())) return Next::kRequest;
  // A reader watches the last key ahead of it, so its next read usually acquires the lock.
  if (!next_in_line_) return sees_own_key() ? read_locally(batch.revision) : Next::kRequest;
  if (!deletes(awaited_)) return Next::kWatch;
  hold_.existed_at(batch.revision);
  return Next::kAcquired;
}

// Joins the queue as lock() does, and gives up where that would wait.
Task<Result<bool>> QueueWaiter::try_in_queue(Limit limit) {
  Result<Next> next = Next::kRequest;
  while (next == Next::kRequest) {
    const Txn txn = request();
    auto result = co_await hold_.run(txn, limit);
    next = result ? on_response(*result) : fail(std::move(result.error()));
  }
  if (!next) co_return fail(std::move(next.error()));
  co_return *next == Next::kAcquired;
}

Task<Result<bool>> QueueWaiter::try_acquire(Limit limit) {
  Txn txn;
  txn.when(compare::create_revision(hold_.name().range).all_with_prefix() == 0, compare::missing(hold_.key()))
      .then(hold_.put())
      .otherwise(op::get(hold_.key()), read_oldest());
  txn = with_other_kinds(std::move(txn));
  auto result = co_await hold_.run(txn, limit);
  while (result && !result->succeeded && (found_stale_key(*result) || found_stale_marker(key_in(*result, 1)))) {
    result = co_await hold_.run(delete_stale_key(), limit);
    if (!result && result.error().detail.cause == ErrorCause::kRoleLacksAccess && is_marker_key(stale_))
      co_return co_await try_in_queue(limit);
    if (result) result = co_await hold_.run(txn, limit);
  }
  if (!result) co_return fail(std::move(result.error()));
  const auto own = range_result(*result, 0);
  const auto oldest = range_result(*result, 1);
  if (result->succeeded || (own && !(*own)->kvs.empty())) {
    if (auto created = hold_.created(*result); !created) co_return fail(std::move(created.error()));
    if (auto alone = check_other_kinds(*result); !alone) co_return fail(std::move(alone.error()));
    if (result->succeeded) co_return true;
    // If the key cannot be told from that of an earlier lock(), it may be behind others.
    if (!oldest) co_return fail(oldest.error());
    co_return (*oldest)->kvs.empty() || number((*oldest)->kvs.front().create_revision) >= hold_.revision();
  }
  if (oldest && !(*oldest)->kvs.empty() && is_data_key((*oldest)->kvs.front()))
    co_return fail(blocked_by_data_key(hold_.name().name, (*oldest)->kvs.front()));
  co_return false;
}

}  // namespace

std::unique_ptr<Waiter> make_queue_waiter(Hold& hold) { return std::make_unique<QueueWaiter>(hold); }

}  // namespace conclave::inline v1::internal
