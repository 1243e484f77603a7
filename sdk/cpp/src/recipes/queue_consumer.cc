#include "recipes/queue_consumer.h"

#include <algorithm>
#include <array>
#include <chrono>
#include <cstdlib>
#include <memory>
#include <utility>

#include "client/calls/turns.h"
#include "client/calls/waits.h"
#include "lock/contenders.h"
#include "lock/lock_spec.h"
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
      : order_(order),
        claims_prefix_(claims_prefix(order.name)),
        items_(core, {.key = order.name + "/", .prefix = true, .from = from, .deletes = deletes || claims}) {
    if (!claims) return;
    claims_.emplace(core, WatchOptions{.key = claims_prefix_, .prefix = true, .from = from});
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

  // How the event changes the number of unclaimed items, or nothing if only a read can tell.
  std::optional<int> effect(const Event& event) const {
    const int keys = event.type == EventType::kDelete ? -1 : (event.created() ? 1 : 0);
    if (is_claim(event)) return event.kv.key.ends_with(marker_key("")) ? 0 : -keys;
    if (!is_item(order_, event.kv)) return 0;
    return keys != 0 || claims_ ? std::optional(keys) : std::nullopt;
  }
  bool is_claim(const Event& event) const { return event.kv.key.starts_with(claims_prefix_); }

 private:
  const QueueOrder& order_;
  const std::string claims_prefix_;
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
  std::int64_t items = 0;
  TimePoint since{};  // when the queue stopped being empty
  std::chrono::nanoseconds head_start{};
  TimePoint due = kNever;
  while (BootClock::now() < due) {
    auto batch = co_await watch.next(limit.until(due));
    if (!batch && (batch.error().code != Code::kDeadlineExceeded || limit.expired()))
      co_return fail(std::move(batch.error()));
    if (!batch || batch->gap || batch->events.empty()) break;
    std::erase_if(batch->events, [&watch](const Event& event) { return watch.effect(event) == 0; });
    if (batch->events.empty()) continue;
    Event& first = batch->events.front();
    if (items == 0 && first.created() && !watch.is_claim(first) && random_below(restraint.one_in) == 0) {
      QueueHead pushed{.items = {std::move(first.kv)}, .at = batch->revision};
      co_return Head(std::move(pushed));
    }
    for (const Event& event : batch->events) {
      const std::optional<int> effect = watch.effect(event);
      // A count below zero may stem from the deletion of another key, and must not hide a push.
      if (!effect || (items < 0 && *effect > 0 && !watch.is_claim(event))) co_return Head();
      items += *effect;
    }
    if (due == kNever) {
      since = BootClock::now();
      const std::chrono::microseconds share(random_below(restraint.head_start_micros_max));
      head_start = within_call(with_claims ? share + kWatchSkew : share, limit);
    }
    due = items == 0 ? kNever : since + head_start / std::abs(items);
  }
  saw_claims_change_ = with_claims && items != 0;
  co_return Head();
}

// One waiting and one trying call of each kind and client compete for the next item. Between clients, a consumer that
// keeps losing gives the others a random head start.
Task<Result<bool>> Consumer::compete(bool wait, Limit limit) {
  const char* operation =
      kind_ == Kind::kPop ? (wait ? "pop from" : "try to pop from") : (wait ? "claim from" : "try to claim from");
  auto turn = co_await take_turn(core_, operation, order_.name, limit);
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
