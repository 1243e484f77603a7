#include "conclave/semaphore.h"

#include <algorithm>
#include <set>
#include <string>
#include <utility>

#include "codec/codec.h"
#include "lock/claim.h"
#include "lock/hold.h"
#include "lock/lock_impl.h"
#include "session/session_core.h"
#include "watch/watch_core.h"

namespace conclave {
inline namespace v1 {

using internal::Access;
using internal::Hold;
using internal::LockName;
using internal::make_homebound;
using internal::TimePoint;

class Semaphore::Impl {
 public:
  Impl(std::shared_ptr<internal::Handle> handle, std::shared_ptr<internal::SessionCore> session, std::string name,
       int limit)
      : handle_(std::move(handle)),
        limit_key_(name + "/limit"),
        limit_(limit),
        claim_(std::move(session), std::move(name), internal::HoldKind::kPermit) {}

  Result<Lock> acquire(const CallOptions& call) const;
  Result<std::optional<Lock>> try_acquire(const CallOptions& call) const;

 private:
  struct Older {
    std::set<std::string> keys;  // created before ours, and not gone
    Revision at{};               // when it was so
  };

  Status check() const;
  LockName key() const { return {claim_.given_name(), "/holders/", "/holders/", claim_.session().lease()}; }
  Status arrive(Hold& own, TimePoint deadline, const std::stop_token& stop) const;
  Result<bool> try_to_arrive(Hold& own, TimePoint deadline, const std::stop_token& stop) const;
  bool room(const Older& older) const { return older.keys.size() < static_cast<std::size_t>(limit_); }
  Txn creation(const Hold& own) const;
  Result<bool> created(Hold& own, const TxnResult& result, TimePoint deadline, const std::stop_token& stop) const;
  Status agree_on_limit(Hold& own, const RangeResult& limit, TimePoint deadline, const std::stop_token& stop) const;
  Result<Older> older_than(const Hold& own, const RangeResult& all, Revision at) const;
  Result<Older> look(Hold& own, TimePoint deadline, const std::stop_token& stop) const;
  Status wait_for_room(const Hold& own, Older older, TimePoint deadline, const std::stop_token& stop) const;

  const std::shared_ptr<internal::Handle> handle_;
  const std::string limit_key_;
  const int limit_;
  const internal::Claim claim_;
};

namespace {

Op all_below(const std::string& range) { return op::range({.key = range, .prefix = true, .keys_only = true}); }

const RangeResult* range_at(const TxnResult& result, std::size_t index) {
  return index < result.results.size() ? result.results[index].range() : nullptr;
}

}  // namespace

Txn Semaphore::Impl::creation(const Hold& own) const {
  Txn txn;
  txn.when(compare::value(limit_key_) == std::to_string(limit_), compare::missing(own.key()))
      .then(op::put(own.key(), "", {.lease = own.session().lease()}), all_below(own.name().range))
      .otherwise(op::get(own.key()), all_below(own.name().range), op::get(limit_key_));
  return txn;
}

// The limit is missing, or another one.
Status Semaphore::Impl::agree_on_limit(Hold& own, const RangeResult& limit, TimePoint deadline,
                                       const std::stop_token& stop) const {
  const std::string wanted = std::to_string(limit_);
  if (!limit.kvs.empty()) {
    if (limit.kvs.front().value == wanted) return {};  // since a moment ago
    return fail(Code::kFailedPrecondition, limit_key_ + " is " + limit.kvs.front().value + ", not " + wanted);
  }
  auto set = own.run(Txn().when(compare::missing(limit_key_)).then(op::put(limit_key_, wanted)), deadline, stop);
  own.not_created();
  if (!set) return fail(std::move(set.error()));
  return {};
}

// False: not yet, but the limit is known now.
Result<bool> Semaphore::Impl::created(Hold& own, const TxnResult& result, TimePoint deadline,
                                      const std::stop_token& stop) const {
  const RangeResult* existing = range_at(result, 0);
  if (result.succeeded || (existing != nullptr && !existing->kvs.empty())) {
    if (auto known = own.created(result); !known) return fail(std::move(known.error()));
    return true;
  }
  own.not_created();
  const RangeResult* limit = range_at(result, 2);
  if (limit == nullptr) return fail(Code::kInternal, "the server's response has no limit");
  if (auto agreed = agree_on_limit(own, *limit, deadline, stop); !agreed) return fail(std::move(agreed.error()));
  return false;
}

Result<Semaphore::Impl::Older> Semaphore::Impl::older_than(const Hold& own, const RangeResult& all, Revision at) const {
  Older older{.keys = {}, .at = at};
  for (const KeyValue& kv : all.kvs) {
    if (number(kv.create_revision) >= own.revision()) continue;
    if (auto checked = internal::check_not_below(own.name(), kv.key); !checked) return fail(std::move(checked.error()));
    older.keys.insert(kv.key);
  }
  return older;
}

// Who is older, read together with the proof that our own key still exists: the lease is alive at that revision.
Result<Semaphore::Impl::Older> Semaphore::Impl::look(Hold& own, TimePoint deadline, const std::stop_token& stop) const {
  auto result =
      own.run(Txn().when(compare::create_revision(own.key()) == own.revision()).then(all_below(own.name().range)),
              deadline, stop);
  if (!result) return fail(std::move(result.error()));
  if (!result->succeeded) return fail(own.removed_by_others().error());
  own.existed_at(result->revision);
  const RangeResult* all = range_at(*result, 0);
  if (all == nullptr) return fail(Code::kInternal, "the server's response has no range");
  return older_than(own, *all, result->revision);
}

// Any of the older ones may be the one that makes room, so all are watched; only removals are sent, and nobody reads
// before there is room.
Status Semaphore::Impl::wait_for_room(const Hold& own, Older older, TimePoint deadline,
                                      const std::stop_token& stop) const {
  const auto watch = std::make_shared<internal::WatchCore>(
      own.session().core().shared_from_this(),
      WatchOptions{.key = own.name().range, .prefix = true, .from = Revision{number(older.at) + 1}, .puts = false});
  watch->start();
  Status done;
  while (!room(older)) {
    auto batch = watch->next(deadline, stop);
    if (!batch) {
      done = fail(std::move(batch.error()));
      if (own.session().lost().stop_requested()) done = own.lost_error();
      break;
    }
    if (batch->gap) break;  // look again
    bool own_gone = false;
    for (const Event& event : batch->events) {
      older.keys.erase(event.kv.key);
      own_gone = own_gone || event.kv.key == own.key();
    }
    if (own_gone) break;
  }
  watch->end({.code = Code::kCancelled, .message = "no longer waited for"});
  return done;
}

Status Semaphore::Impl::arrive(Hold& own, TimePoint deadline, const std::stop_token& stop) const {
  Result<Older> older = Older{};
  while (true) {
    auto result = own.run(creation(own), deadline, stop);
    if (!result) return fail(std::move(result.error()));
    auto there = created(own, *result, deadline, stop);
    if (!there) return fail(std::move(there.error()));
    if (!*there) continue;
    const RangeResult* all = range_at(*result, 1);
    if (all == nullptr) return fail(Code::kInternal, "the server's response has no range");
    older = older_than(own, *all, result->revision);
    break;
  }
  while (true) {
    if (!older) return fail(std::move(older.error()));
    if (room(*older)) return {};
    if (auto waited = wait_for_room(own, std::move(*older), deadline, stop); !waited) return waited;
    older = look(own, deadline, stop);
  }
}

// Reads first, and creates the key only if none came meanwhile: a key that is not wanted would hold up others.
Result<bool> Semaphore::Impl::try_to_arrive(Hold& own, TimePoint deadline, const std::stop_token& stop) const {
  while (true) {
    auto now =
        own.run(Txn().then(op::range({.key = own.name().range, .prefix = true, .count_only = true})), deadline, stop);
    own.not_created();
    if (!now) return fail(std::move(now.error()));
    const RangeResult* all = range_at(*now, 0);
    if (all == nullptr) return fail(Code::kInternal, "the server's response has no range");
    if (all->count >= limit_) return false;
    Txn txn = creation(own);
    txn.when(compare::create_revision(own.name().range).all_with_prefix() < number(now->revision) + 1);
    auto result = own.run(txn, deadline, stop);
    if (!result) return fail(std::move(result.error()));
    auto there = created(own, *result, deadline, stop);
    if (!there) return fail(std::move(there.error()));
    if (*there) return true;
  }
}

Status Semaphore::Impl::check() const {
  if (limit_ >= 1) return {};
  return fail(Code::kInvalidArgument, claim_.given_name() + ": the semaphore limit must be at least 1");
}

Result<Lock> Semaphore::Impl::acquire(const CallOptions& call) const {
  if (auto checked = check(); !checked) return fail(std::move(checked.error()));
  auto hold = claim_.wait_as(key(), call, [this](Hold& own, TimePoint deadline, const std::stop_token& stop) {
    return arrive(own, deadline, stop);
  });
  if (!hold) return fail(std::move(hold.error()));
  return internal::LockAccess::make(handle_, std::move(*hold));
}

Result<std::optional<Lock>> Semaphore::Impl::try_acquire(const CallOptions& call) const {
  if (auto checked = check(); !checked) return fail(std::move(checked.error()));
  auto hold = claim_.try_as(key(), call, [this](Hold& own, TimePoint deadline, const std::stop_token& stop) {
    return try_to_arrive(own, deadline, stop);
  });
  if (!hold) return fail(std::move(hold.error()));
  if (!*hold) return std::optional<Lock>();
  return std::optional<Lock>(internal::LockAccess::make(handle_, std::move(*hold)));
}

Semaphore::Semaphore(const Session& session, std::string name, int limit)
    : impl_(make_homebound<Impl>(Access::handle(session), Access::session(session), std::move(name), limit)) {}

Result<Lock> Semaphore::acquire(CallOptions call) const { return impl_->acquire(call); }
Result<std::optional<Lock>> Semaphore::try_acquire(CallOptions call) const { return impl_->try_acquire(call); }

}  // namespace v1
}  // namespace conclave
