#include "recipes/queue_claim.h"

#include <algorithm>
#include <any>
#include <utility>

#include "client/calls/kv_tasks.h"
#include "lock/acquisition.h"
#include "recipes/grace.h"
#include "recipes/queue_consumer.h"

namespace conclave::inline v1::internal {

namespace {

// One request tries several items in order, so that clients which have read the same ones can all succeed.
constexpr std::size_t kTriedItemsUsual = 4;
constexpr std::size_t kTriedItemsMax = 16;  // each takes three of the operations that --max-txn-ops allows
constexpr std::size_t kSharedItemsMax = 1024;

// Items that the client's next callers can try without a read, because they had arrived when it began.
struct SharedHead {
  QueueHead head;
  std::uint64_t arrivals = 0;
};

class ClaimConsumer final : public Consumer {
 public:
  ClaimConsumer(std::shared_ptr<SessionCore> session, const LockSpec& spec, SortTarget by)
      : Consumer(session->core(), {.name = spec.name, .by = by}, Kind::kClaim),
        session_(std::move(session)),
        spec_(spec) {}

  std::unique_ptr<Hold> take_hold() { return std::move(hold_); }

 private:
  Task<Result<QueueHead>> read(std::size_t losses, Limit limit) override {
    std::any left = std::exchange(turn_.notes->left, std::any());
    if (auto* shared = std::any_cast<SharedHead>(&left); shared != nullptr && turn_.number <= shared->arrivals) {
      arrivals_ = shared->arrivals;
      co_return std::move(shared->head);
    }
    arrivals_ = turn_.notes->arrivals;
    const std::size_t waiting = std::min<std::size_t>(arrivals_ - turn_.number, kSharedItemsMax);
    HeadSearch search(core_, order_);
    // A leased key that passes for an item causes nothing but losses.
    co_return co_await search.list((losses == 0 ? kTriedItemsUsual : kTriedItemsMax) + waiting, losses > 1, limit);
  }

  // An abandoned claim would count as an attempt, so a request that has started gets extra time.
  Task<Result<bool>> take(QueueHead head, Head& /*next*/, std::size_t losses, Limit limit) override {
    if (limit.stopped()) co_return fail(stopped_error());
    if (limit.expired()) co_return fail(spec_.timeout(""));
    const Grace grace(core_, limit);
    const std::size_t tried =
        std::min({head.items.size(), losses == 0 ? std::min(1 + head.claims, kTriedItemsUsual) : kTriedItemsMax});
    auto claimed = co_await claim_one_of(head, tried, grace.limit());
    const Code refusal = claimed ? Code::kUnknown : claimed.error().code;
    if (tried > 1 &&
        (refusal == Code::kInvalidArgument || refusal == Code::kResourceExhausted))  // a limit of the server
      claimed = co_await claim_one_of(head, 1, grace.limit());
    if (!claimed || !*claimed) co_return claimed;
    const auto own = std::ranges::find(head.items, hold_->item()->key, &KeyValue::key);
    if (own != head.items.end() && own + 1 != head.items.end()) {
      head.items.erase(head.items.begin(), own + 1);
      turn_.notes->left = SharedHead{.head = std::move(head), .arrivals = arrivals_};
    }
    co_return true;
  }

  // A late copy finds the hold's key, or its items rewritten. If it does create the key, KeyAudit deletes that.
  Task<Result<bool>> claim_one_of(const QueueHead& head, std::size_t count, Limit limit) {
    auto hold = spec_.make_hold(session_, Turn());
    Txn request;
    request.when(compare::missing(hold->key()))
        .then(op::txn(first_unchanged(head, count, *hold)))
        .otherwise(op::get(hold->key()));
    const auto result = co_await hold->run(request, limit);
    if (!result) co_return fail(result.error());
    KeyValue item = result->succeeded ? claimed_by(*result) : KeyValue();
    if (result->succeeded && item.version == 0) co_return false;
    if (auto created = hold->created(*result); !created) co_return fail(std::move(created.error()));
    if (!result->succeeded) {  // an attempt without a response has created the key
      RangeOptions rewritten{.key = order_.name + "/", .prefix = true, .limit = 1};
      rewritten.min_mod_revision = rewritten.max_mod_revision = Revision{hold->revision()};
      auto found = co_await read_range(core_, rewritten, limit);
      if (!found) co_return fail(std::move(found.error()));
      if (found->kvs.empty()) co_return false;
      item = std::move(found->kvs.front());
    }
    hold->set_item(std::move(item));
    hold_ = std::move(hold);
    co_return true;
  }

  // Claims the first of `count` items that is still as it was read.
  static Txn first_unchanged(const QueueHead& head, std::size_t count, const Hold& hold) {
    Txn rest;
    for (std::size_t i = count; i-- > 0;) {
      const KeyValue& item = head.items[i];
      Txn step;
      step.when(compare::mod_revision(item.key) == item.mod_revision, compare::lease(item.key) == LeaseId{})
          .then(op::put(item.key, "", {.ignore_value = true}), op::get(item.key), hold.put());
      if (i + 1 < count) step.otherwise(op::txn(std::move(rest)));
      rest = std::move(step);
    }
    return rest;
  }

  // The item that the transaction of first_unchanged() has claimed, which is the first operation of `outer`.
  static KeyValue claimed_by(const TxnResult& outer) {
    for (const TxnResult* step = &outer; !step->results.empty();) {
      step = step->results.front().txn();
      if (step == nullptr) break;
      if (step->succeeded) return key_in(*step, 1);
    }
    return {};
  }

  const std::shared_ptr<SessionCore> session_;
  const LockSpec& spec_;
  std::uint64_t arrivals_ = 0;  // when the latest read began
  std::unique_ptr<Hold> hold_;
};

template <SortTarget by>
Task<Result<std::unique_ptr<Hold>>> claim_item(std::shared_ptr<SessionCore> session, const LockSpec& spec, bool wait,
                                               Limit limit) {
  const AnyStop either{limit.stop, session->lost()};
  ClaimConsumer consumer(session, spec, by);
  const auto claimed = co_await consumer.compete(wait, limit.with(either));
  if (claimed && session->held()) co_return consumer.take_hold();
  const Status cause = claimed ? Status() : fail(claimed.error());
  Error error = co_await acquisition_error(*session, spec, limit, cause, std::string());
  co_return fail(std::move(error));
}

}  // namespace

LockSpec claim_spec(const QueueOrder& order) {
  return {.name = order.name,
          .kind = HoldKind::kClaim,
          .acquire = order.by == SortTarget::kKey ? claim_item<SortTarget::kKey> : claim_item<SortTarget::kCreate>};
}

}  // namespace conclave::inline v1::internal
