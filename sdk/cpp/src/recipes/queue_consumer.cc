#include "recipes/queue_consumer.h"

#include <algorithm>
#include <array>
#include <chrono>
#include <memory>
#include <utility>

#include "client/calls/turns.h"
#include "client/calls/waits.h"
#include "lock/lock_spec.h"
#include "recipes/unclaimed_items.h"
#include "runtime/random.h"
#include "watch/changes.h"
#include "watch/scoped_watch.h"

namespace conclave::inline v1::internal {

namespace {

// How a waiting consumer treats a new item after losing none, one, two or more in a row.
struct Restraint {
  std::uint64_t one_in;  // it competes at once for so few items, which keeps the last winner from getting them all
  std::uint64_t head_start_micros_max;  // it leaves the others to other clients for a random time
};
constexpr std::array<Restraint, 4> kRestraints{{{1, 1}, {4, 10'000}, {16, 100'000}, {32, 200'000}}};
constexpr std::chrono::milliseconds kPopPauseMax{200};  // between two attempts on a queue that has items
// A completion deletes a claim and its item, and looks like a release until both watches have reported it.
constexpr std::chrono::milliseconds kWatchSkew{5};

// Shortens a pause that would use up the call's time.
std::chrono::nanoseconds within_call(std::chrono::nanoseconds pause, const Limit& limit) {
  return std::min<std::chrono::nanoseconds>(pause, (limit.deadline - BootClock::now()) / 4);
}

// The changes of a queue's items, and optionally of its claims. The order between the two is arbitrary.
class QueueWatch {
 public:
  QueueWatch(Core& core, const QueueOrder& order, Revision from, bool deletes, bool claims)
      : items_(core, {.key = order.name + "/", .prefix = true, .from = from, .deletes = deletes || claims}) {
    if (!claims) return;
    claims_.emplace(core, WatchOptions{.key = claims_prefix(order.name), .prefix = true, .from = from});
    (*claims_)->set_listener([changed = claims_changed_] { changed->notify(); });
  }

  Task<Result<WatchBatch>> next(Limit limit) {
    while (true) {
      const AnyStop either{limit.stop, claims_changed_->next()};
      if (auto batch = claims_ ? (*claims_)->try_next() : std::nullopt) co_return std::move(*batch);
      if (auto why = claims_ ? (*claims_)->ended() : std::nullopt) co_return fail(std::move(*why));
      auto batch = co_await next_or_gap(*items_.get(), limit.with(either));
      if (batch || batch.error().code != Code::kCancelled || limit.stopped() || !either.token().stop_requested())
        co_return batch;
    }
  }

 private:
  const ScopedWatch items_;
  std::optional<ScopedWatch> claims_;
  const std::shared_ptr<Condition> claims_changed_ = std::make_shared<Condition>();
};

}  // namespace

// Waits on a queue that had no unclaimed item, and may have none afterwards. Sends no request for an item that another
// client takes during its head start, which shrinks as items pile up.
Task<Result<Consumer::Head>> Consumer::await_item(const QueueHead& empty, std::size_t losses, Limit limit) {
  // After a long pause, a client confirms its ID before it writes. It therefore competes for two items in a row.
  const bool second_try = losses >= kRestraints.size() && losses % 2 == 0;
  const Restraint restraint = kRestraints.at(second_try ? 0 : std::min(losses, kRestraints.size() - 1));
  const bool with_claims = empty.claims > 0 || (kind_ == Kind::kClaim && losses > 0);
  QueueWatch watch(core_, order_, Revision{number(empty.at) + 1}, losses > 0, with_claims);
  UnclaimedItems items(order_);
  for (const KeyValue& kv : empty.claimed) items.put(kv);
  TimePoint since{};  // when the queue stopped being empty
  std::chrono::nanoseconds head_start{};
  TimePoint due = kNever;
  while (BootClock::now() < due) {
    auto batch = co_await watch.next(limit.until(due));
    if (!batch && (batch.error().code != Code::kDeadlineExceeded || limit.expired()))
      co_return fail(std::move(batch.error()));
    if (!batch || batch->gap || batch->events.empty()) break;
    bool was_empty = items.count() == 0;
    for (Event& event : batch->events) {
      if (event.type == EventType::kDelete) {
        items.erase(event.kv.key);
      } else {
        items.put(event.kv);
      }
      if (items.count() > 0 && std::exchange(was_empty, false) && event.created() &&
          random_below(restraint.one_in) == 0) {
        QueueHead pushed{.items = {std::move(event.kv)}, .at = batch->revision};
        co_return Head(std::move(pushed));
      }
    }
    if (due == kNever) {
      since = BootClock::now();
      const std::chrono::microseconds share(random_below(restraint.head_start_micros_max));
      head_start = within_call(with_claims ? share + kWatchSkew : share, limit);
    }
    due = items.count() == 0 ? kNever : since + head_start / items.count();
  }
  saw_claims_change_ = with_claims && items.count() != 0;
  co_return Head();
}

// One waiting and one trying call of each kind and client compete for the next item. Between clients, a consumer that
// keeps losing gives the others a random head start.
Task<Result<bool>> Consumer::compete(bool wait, Limit limit) {
  const std::string operation = std::string(wait ? "" : "try to ") + (kind_ == Kind::kPop ? "pop" : "claim") +
                                (order_.by == SortTarget::kKey ? " by priority from" : " from");
  auto turn = co_await take_turn(core_, operation.c_str(), order_.name, limit);
  if (!turn) co_return fail(turn.error());
  if (turn->is_refused()) co_return false;
  turn_ = std::move(*turn);
  const std::uint64_t arrivals = turn_.notes->arrivals;
  Backoff backoff(kPopPauseMax);
  std::size_t losses = 0;
  Head next;
  while (true) {
    Result<QueueHead> head = QueueHead();
    if (next) {
      head = *std::exchange(next, std::nullopt);
    } else {
      head = co_await read(losses, limit);
    }
    if (!head) co_return fail(std::move(head.error()));
    if (std::exchange(saw_claims_change_, false) && head->items.empty()) ++losses;
    if (!head->items.empty()) {
      auto taken = co_await take(std::move(*head), next, losses, limit);
      if (!taken || *taken) co_return taken;
      // Each second attempt follows at once, which lets it beat the last winner.
      if (++losses % 2 != 0 || (next && next->items.empty())) continue;
      (void)co_await pause_for(core_, within_call(backoff.next(), limit), limit);  // the read reports an interruption
      next.reset();
    } else if (wait) {
      auto awaited = co_await await_item(*head, losses, limit);
      if (!awaited) co_return fail(std::move(awaited.error()));
      next = std::move(*awaited);
    } else {
      turn_.notes->refused = arrivals;
      co_return false;
    }
  }
}

}  // namespace conclave::inline v1::internal
