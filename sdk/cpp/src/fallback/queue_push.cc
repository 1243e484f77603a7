#include "fallback/queue_push.h"

#include <algorithm>
#include <utility>

#include "client/calls/waits.h"
#include "client/core.h"
#include "fallback/receipts.h"
#include "runtime/random.h"

namespace conclave::inline v1::internal {

namespace {

class QueuePush {
 public:
  QueuePush(Core& core, const QueueItem& item, Limit limit)
      : core_(core),
        cache_(item.receipts),
        id_(item.id),
        key_(item.key()),
        receipts_("__" + item.queue + "/taken"),
        value_(item.value),
        limit_(std::move(limit)) {}

  Task<Status> run() const {
    if (core_.denials().contains(receipts_)) co_return co_await without_receipt();
    const ReceiptKeyCache::Entry cached = cache_->get();
    Result<bool> pushed = false;
    if (number(cached.key.create_revision) != 0) pushed = co_await attempt(cached);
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
    // This needs no read permission, and always fails: for the missing item, or else for the missing lease. Rewriting
    // the item would end its claim.
    const LeaseId missing{static_cast<std::int64_t>(random_number() >> 1U | 1U)};
    const Txn probe =
        Txn().then(op::put(key_, "", {.ignore_value = true}), op::put(key_ + "-", "", {.lease = missing}));
    const auto probed = co_await commit_repeatable(core_, probe, limit_);
    if (!probed && probed.error().detail.cause == ErrorCause::kLeaseNotFound) co_return Status();
    const auto has_events = [](const WatchBatch& batch) { return !batch.events.empty(); };
    const auto found = co_await find_change(core_, item, limit_.until(after(core_.step_timeout())), has_events);
    if (found) co_return Status();
    stored.error().message += "; to retry safely, push needs read and write permission for " + receipts_;
    co_return fail(std::move(stored.error()));
  }

  Task<Result<bool>> read_and_attempt() const {
    const RangeOptions receipt_key{.key = receipts_};
    auto seen = co_await read_range(core_, receipt_key, limit_);
    if (!seen) co_return fail(std::move(seen.error()));
    if (seen->kvs.empty()) {
      const Txn create = Txn().then(op::put(receipts_, ""));
      auto created = co_await commit_repeatable(core_, create, limit_);
      if (created) co_return false;
      created.error().outcome = usual_outcome(created.error().code);
      co_return fail(std::move(created.error()));
    }
    const ReceiptKeyCache::Entry known{.key = seen->kvs.front(), .seen = seen->revision};
    co_return co_await attempt(known);
  }

  // False: this attempt was not applied, and never will be.
  Task<Result<bool>> attempt(ReceiptKeyCache::Entry known) const {
    const Compare valid = compare::create_revision(receipts_) == known.key.create_revision;
    const auto now = BootClock::now();
    const auto share = std::min<BootClock::duration>((limit_.deadline - now) / 2, core_.step_timeout());
    const Txn push = Txn().when(valid).then(op::put(key_, value_), op::put(receipts_, id_));
    auto sent = co_await commit_txn(core_, push, Effect::kOnce, limit_.until(now + share), Purpose::kApplication);
    if (sent && sent->result.succeeded) {
      known.key.value = id_;
      known.key.mod_revision = known.seen = sent->result.revision;
      cache_->set(known);
    }
    if (sent) co_return sent->result.succeeded;
    if (sent.error().outcome == Outcome::kMayHaveHappened) co_return co_await was_applied(valid, known);
    if (sent.error().code == Code::kUnavailable && BootClock::now() >= now + share / 2) co_return false;
    co_return fail(std::move(sent.error()));
  }

  Task<Result<bool>> was_applied(const Compare& valid, const ReceiptKeyCache::Entry& known) const {
    const Txn invalidate = Txn().when(valid).then(op::del(receipts_));
    auto invalidated = co_await commit_repeatable(core_, invalidate, limit_);
    if (!invalidated) co_return fail(unresolved(std::move(invalidated.error())));
    const WatchOptions receipts{.key = receipts_, .from = Revision{number(known.seen) + 1}};
    const auto decides = [this](const WatchBatch& batch) {
      return batch.gap || batch.events.front().type == EventType::kDelete || batch.events.front().kv.value == id_;
    };
    auto found = co_await find_change(core_, receipts, limit_, decides);
    if (!found) co_return fail(unresolved(std::move(found.error())));
    if (const auto& gap = found->gap) co_return fail(unresolved({.code = Code::kUnavailable, .message = gap->reason}));
    if (found->events.front().type == EventType::kPut) co_return true;
    Status same = co_await confirm_seen(core_, known.key, known.seen, limit_);
    if (!same) co_return fail(unresolved(std::move(same.error())));
    co_return false;
  }

  Core& core_;
  const std::shared_ptr<ReceiptKeyCache> cache_;
  const std::string& id_;
  const std::string key_;
  const std::string receipts_;
  const std::string& value_;
  const Limit limit_;
};

}  // namespace

Task<Status> push_with_receipt(Core& core, const QueueItem& item, Limit limit) {
  const QueuePush push(core, item, limit);
  co_return co_await push.run();
}

}  // namespace conclave::inline v1::internal
