// Waits until fewer than `limit` older keys are left: semaphores.
#include <algorithm>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "client/calls/turns.h"
#include "lock/contenders.h"
#include "lock/other_kinds.h"
#include "lock/waiter.h"

namespace conclave::inline v1::internal {

namespace {

constexpr std::int64_t kHoldersListedFirst = 128;  // with more keys, their count often decides

// etcd 3.7 omits all leases from a keys_only range, which leaves only the names to go by.
auto data_key_test(const RangeResult& listed) {
  const bool has_leases = std::ranges::any_of(listed.kvs, [](const KeyValue& kv) { return kv.lease != LeaseId{}; });
  return [has_leases](const KeyValue& kv) { return has_leases ? is_data_key(kv) : !ends_in_contender_id(kv.key); };
}

class PermitWaiter final : public Waiter {
 public:
  explicit PermitWaiter(Hold& hold)
      : hold_(hold), limit_key_(limit_key(hold.name().name)), limit_(static_cast<std::size_t>(hold.limit())) {}

  Txn request() const override;
  Result<Next> on_response(const TxnResult& result) override;
  // Any older key may be the one that makes room, so deletions of all of them are watched.
  WatchOptions watch() const override {
    return {.key = hold_.name().range, .prefix = true, .from = watch_from_, .puts = false};
  }
  Next on_batch(const WatchBatch& batch) override;
  Task<Result<bool>> try_acquire(Limit limit) override;

 private:
  enum class Step : std::uint8_t { kEnqueue, kStoreLimit, kRead };

  Op read_all() const { return op::range({.key = hold_.name().range, .prefix = true, .keys_only = true}); }
  Op read_some() const {
    return op::range({.key = hold_.name().range, .prefix = true, .limit = kHoldersListedFirst, .keys_only = true});
  }
  Txn store_limit() const;
  Status on_limit_response(const TxnResult& result);
  Status advance(const TxnResult& result);
  Task<Result<std::optional<Revision>>> find_room(Limit limit);

  Hold& hold_;
  const std::string limit_key_;
  const std::size_t limit_;
  Step step_ = Step::kEnqueue;
  std::set<std::string> older_;
  Revision watch_from_{};
  // From the last attempt to store the limit.
  std::optional<KeyValue> obstacle_;  // the oldest key below the name, if is_obstacle()
  std::int64_t checked_at_ = 0;
  bool lists_all_ = false;
};

// Other kinds of lock are refused once the limit exists, so only its creation has to look for them. No key may have
// been created since it looked. Data may be written all the time, so behind an obstacle only the readers are checked.
Txn PermitWaiter::store_limit() const {
  const std::string all = hold_.name().name + "/";
  const std::string readers = all + "read/";
  Txn txn;
  txn.when(compare::missing(limit_key_),
           compare::create_revision(obstacle_ ? readers : all).all_with_prefix() < checked_at_ + 1);
  if (obstacle_) txn.when(compare::create_revision(obstacle_->key) == obstacle_->create_revision);
  txn.then(op::put(limit_key_, std::to_string(limit_)))
      .otherwise(op::get(limit_key_),
                 read_first_created({.key = all, .prefix = true}, lists_all_ ? 0 : kFirstCreatedKeys),
                 op::range({.key = readers, .prefix = true}));
  return txn;
}

Status PermitWaiter::on_limit_response(const TxnResult& result) {
  if (result.succeeded || key_in(result, 0).version != 0) {
    step_ = Step::kEnqueue;
    return {};
  }
  const auto listed = range_result(result, 1);
  if (!listed) return fail(listed.error());
  const std::vector<KeyValue>& keys = (*listed)->kvs;
  obstacle_.reset();
  if (!keys.empty() && is_obstacle(hold_.name().name, keys.front())) obstacle_ = keys.front();
  if ((*listed)->more && !obstacle_) {  // an unlisted key may get the lock, so the next attempt must fail
    lists_all_ = true;
    checked_at_ = 0;
  } else {
    checked_at_ = number(result.revision);
  }
  return check_no_other_kind(hold_, LockKind::kSemaphore, result);
}

Txn PermitWaiter::request() const {
  Txn txn;
  if (step_ == Step::kEnqueue) {
    txn.when(compare::value(limit_key_) == std::to_string(limit_), compare::missing(hold_.key()))
        .then(hold_.put(), read_some())
        .otherwise(op::get(hold_.key()), read_all(), op::get(limit_key_));
  } else if (step_ == Step::kStoreLimit) {
    txn = store_limit();
  } else {  // also proves that our own key still exists, so the lease is alive at that revision
    txn.when(compare::create_revision(hold_.key()) == hold_.revision()).then(read_all());
  }
  return txn;
}

// Handles the response to kEnqueue or kStoreLimit. The step is kRead once the key exists.
Status PermitWaiter::advance(const TxnResult& result) {
  if (step_ == Step::kStoreLimit) return on_limit_response(result);
  if (result.succeeded || key_in(result, 0).version != 0) {
    step_ = Step::kRead;
    return hold_.created(result);
  }
  const auto limit = range_result(result, 2);
  if (!limit) return fail(limit.error());
  if ((*limit)->kvs.empty()) {
    step_ = Step::kStoreLimit;
    return {};
  }
  const std::string& stored = (*limit)->kvs.front().value;
  if (stored == std::to_string(limit_)) return {};
  return fail(Code::kFailedPrecondition, limit_key_ + " is " + stored + ", not " + std::to_string(limit_));
}

Result<Waiter::Next> PermitWaiter::on_response(const TxnResult& result) {
  const bool reread = step_ == Step::kRead;
  if (reread) {
    if (!result.succeeded) return fail(hold_.removed_by_others().error());
    hold_.existed_at(result.revision);
  } else {
    if (auto advanced = advance(result); !advanced) return fail(std::move(advanced.error()));
    if (step_ != Step::kRead) return Next::kRequest;
  }
  const auto all = range_result(result, reread ? 0 : 1);
  if (!all) return fail(all.error());
  older_.clear();
  const KeyValue* oldest = nullptr;
  const KeyValue* data = nullptr;
  const auto is_data = data_key_test(**all);
  for (const KeyValue& kv : (*all)->kvs) {
    if (number(kv.create_revision) >= hold_.revision() || is_marker_key(kv)) continue;
    if (auto checked = check_not_below(hold_.name(), kv.key); !checked) return fail(std::move(checked.error()));
    older_.insert(kv.key);
    if (is_data(kv)) data = &kv;
    if (oldest == nullptr || kv.create_revision < oldest->create_revision) oldest = &kv;
  }
  if ((*all)->more) return std::cmp_less_equal((*all)->count, limit_) ? Next::kAcquired : Next::kRequest;
  if (older_.size() < limit_) return Next::kAcquired;
  if (data != nullptr) return fail(blocked_by_data_key(hold_.name().name, *data));
  if (oldest != nullptr) set_blocker(*oldest);
  watch_from_ = Revision{number(result.revision) + 1};
  return Next::kWatch;
}

Waiter::Next PermitWaiter::on_batch(const WatchBatch& batch) {
  if (batch.gap) return Next::kRequest;
  for (const Event& event : batch.events) {
    if (event.kv.key == hold_.key()) return Next::kRequest;
    older_.erase(event.kv.key);
  }
  return older_.size() < limit_ ? Next::kRequest : Next::kWatch;
}

// Returns nothing if no permit is free. Otherwise one stays free while no key is created at the returned revision or
// later, since each key has a revision of its own.
Task<Result<std::optional<Revision>>> PermitWaiter::find_room(Limit limit) {
  Txn read = Txn().then(read_some());
  while (true) {
    auto now = co_await hold_.run(read, limit);
    if (!now) co_return fail(std::move(now.error()));
    const auto all = range_result(*now, 0);
    if (!all) co_return fail(all.error());
    const auto holders = (*all)->count - std::ranges::count_if((*all)->kvs, is_marker_key);
    if (std::cmp_less(holders, limit_))
      co_return std::optional<Revision>(Revision{number(now->revision) + static_cast<std::int64_t>(limit_) - holders});
    if (const auto data = std::ranges::find_if((*all)->kvs, data_key_test(**all)); data != (*all)->kvs.end())
      co_return fail(blocked_by_data_key(hold_.name().name, *data));
    if (!(*all)->more) co_return std::optional<Revision>();
    read = Txn().then(read_all());
  }
}

// Reads first, and creates the key only if there is still room: an unwanted key would delay others. The callers of
// one client would defeat each other's attempts, so they take turns after the first.
Task<Result<bool>> PermitWaiter::try_acquire(Limit limit) {
  Result<Turn> turn;
  bool contended = false;
  while (step_ != Step::kRead) {
    Txn txn = request();
    if (step_ == Step::kEnqueue) {
      if (contended && !turn->notes)
        turn = co_await take_turn(hold_.session().core(), "try a permit of", hold_.name().name, limit);
      if (!turn) co_return fail(std::move(turn.error()));
      if (turn->notes && turn->is_refused()) co_return false;
      const std::uint64_t arrivals = turn->notes ? turn->notes->arrivals.load() : 0;
      const auto room = co_await find_room(limit);
      if (!room) co_return fail(room.error());
      const std::optional<Revision> free_until = *room;
      if (!free_until && turn->notes) turn->notes->refused = arrivals;
      if (!free_until) co_return false;
      txn.when(compare::create_revision(hold_.name().range).all_with_prefix() < number(*free_until));
    }
    auto result = co_await hold_.run(txn, limit);
    if (!result) co_return fail(std::move(result.error()));
    const Step sent = step_;
    if (auto advanced = advance(*result); !advanced) co_return fail(std::move(advanced.error()));
    contended = contended || step_ == sent;
  }
  co_return true;
}

}  // namespace

std::unique_ptr<Waiter> make_permit_waiter(Hold& hold) { return std::make_unique<PermitWaiter>(hold); }

}  // namespace conclave::inline v1::internal
