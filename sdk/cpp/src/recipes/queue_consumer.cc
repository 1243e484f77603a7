#include "recipes/queue_consumer.h"

#include <algorithm>
#include <array>
#include <chrono>
#include <utility>

#include "client/calls/kv_tasks.h"
#include "client/calls/turns.h"
#include "client/calls/waits.h"
#include "lock/write_protocol.h"
#include "recipes/grace.h"
#include "runtime/random.h"
#include "watch/changes.h"
#include "watch/scoped_watch.h"

namespace conclave::inline v1::internal {

namespace {

constexpr std::size_t kComparedItemBytesMax = 1024;  // a pop does not send a larger item back
// How a waiting consumer treats a new item after losing none, one, two or more in a row.
struct Restraint {
  std::uint64_t one_in;  // it competes at once for so few items, which keeps the last winner from getting them all
  std::uint64_t head_start_micros_max;  // it leaves the others to other clients for a random time
};
constexpr std::array<Restraint, 4> kRestraints{{{1, 1}, {4, 10'000}, {16, 100'000}, {32, 200'000}}};
constexpr std::chrono::milliseconds kPopPauseMax{200};  // between two attempts on a queue that has items

// An item whose delete is abandoned is lost, so a delete that has started gets extra time.
Task<Result<Changed>> delete_item(Core& core, const QueueOrder& order, const KeyValue& item, Revision seen_at,
                                  const HeadSearch& next, Limit limit) {
  if (limit.stopped()) co_return fail(stopped_error());
  if (limit.expired()) co_return fail(Code::kDeadlineExceeded, "timed out waiting for an item");
  Change change{
      .key = item.key, .modified = item.mod_revision, .seen = seen_at, .receipt = "__" + order.name + "/taken"};
  // After a restore, the same key and revision can belong to another item.
  if (item.value.size() <= kComparedItemBytesMax) change.when.push_back(compare::value(item.key) == item.value);
  change.then.push_back(op::del(item.key));
  change.otherwise.push_back(op::range(next.request()));
  const Grace grace(core, limit);
  co_return co_await change_once(core, change, grace.limit());
}

Task<Result<QueueHead>> read_first(Core& core, const QueueOrder& order, Limit limit) {
  HeadSearch search(core, order);
  const RangeOptions first = search.request();
  auto range = co_await read_range(core, first, limit);
  if (!range) co_return fail(std::move(range.error()));
  co_return co_await search.finish(&*range, range->revision, limit);
}

// Returns the value of `now.item`, or nothing if another consumer was faster. `now` then shows what is next.
Task<Result<std::optional<std::string>>> claim_item(Core& core, const QueueOrder& order, QueueHead& now, Limit limit) {
  KeyValue item = std::exchange(now.item, std::nullopt).value_or(KeyValue());
  HeadSearch search(core, order);
  auto taken = co_await delete_item(core, order, item, now.at, search, limit);
  if (!taken) co_return fail(std::move(taken.error()));
  if (taken->done) co_return std::optional<std::string>(std::move(item.value));
  const RangeResult* first = taken->result.results.empty() ? nullptr : taken->result.results.front().range();
  auto next = co_await search.finish(first, taken->result.revision, limit);
  if (!next) co_return fail(std::move(next.error()));
  now = std::move(*next);
  co_return std::optional<std::string>();
}

// Shortens a pause that would use up the call's time.
std::chrono::nanoseconds within_call(std::chrono::nanoseconds pause, const Limit& limit) {
  return std::min<std::chrono::nanoseconds>(pause, (limit.deadline - BootClock::now()) / 4);
}

// Waits on a queue that was empty at `empty_at`, and may be empty again afterwards. Sends no request for an item that
// another client takes during its head start, which shrinks as items pile up.
Task<Result<QueueHead>> await_item(Core& core, const QueueOrder& order, Revision empty_at, std::size_t losses,
                                   Limit limit) {
  // After a long pause, a client confirms its ID before it writes. It therefore competes for two items in a row.
  const bool second_try = losses >= kRestraints.size() && losses % 2 == 0;
  const Restraint restraint = kRestraints.at(second_try ? 0 : std::min(losses, kRestraints.size() - 1));
  const ScopedWatch watch(
      core, {.key = order.name + "/", .prefix = true, .from = Revision{number(empty_at) + 1}, .deletes = losses > 0});
  std::int64_t items = 0;
  TimePoint since{};  // when the queue stopped being empty
  std::chrono::nanoseconds head_start{};
  TimePoint due = kNever;
  while (BootClock::now() < due) {
    auto batch = co_await next_or_gap(*watch.get(), limit.until(due));
    if (!batch && (batch.error().code != Code::kDeadlineExceeded || limit.expired()))
      co_return fail(std::move(batch.error()));
    if (!batch || batch->gap || batch->events.empty()) break;
    std::erase_if(batch->events, [&order](const Event& event) { return !is_item(order, event.kv); });
    if (batch->events.empty()) continue;
    if (items == 0 && batch->events.front().type == EventType::kPut && random_below(restraint.one_in) == 0) {
      QueueHead pushed{.item = std::move(batch->events.front().kv), .at = batch->revision};
      co_return pushed;
    }
    for (const Event& event : batch->events) items += event.type == EventType::kDelete ? -1 : (event.created() ? 1 : 0);
    if (due == kNever) {
      since = BootClock::now();
      head_start = within_call(std::chrono::microseconds(random_below(restraint.head_start_micros_max)), limit);
    }
    due = items == 0 ? kNever : since + head_start / items;
  }
  co_return co_await read_first(core, order, limit);
}

}  // namespace

// One pop and one try_pop of each client compete for the next item. Between clients, a consumer that keeps losing gives
// the others a random head start.
Task<Result<std::optional<std::string>>> take_item(Core& core, QueueOrder order, bool wait, Limit limit) {
  const char* operation = wait ? "pop from" : "try to pop from";
  const auto turn = co_await take_turn(core, operation, order.name, limit);
  if (!turn) co_return fail(turn.error());
  if (turn->is_refused()) co_return std::optional<std::string>();
  const std::uint64_t arrivals = turn->notes->arrivals;
  Backoff backoff(kPopPauseMax);
  std::size_t losses = 0;
  auto now = co_await read_first(core, order, limit);
  while (now) {
    if (now->item) {
      auto claimed = co_await claim_item(core, order, *now, limit);
      if (!claimed || *claimed) co_return claimed;
      ++losses;
    }
    if (!now->item && !wait) {
      turn->notes->refused = arrivals;
      co_return std::optional<std::string>();
    }
    if (!now->item) {
      now = co_await await_item(core, order, now->at, losses, limit);
    } else if (losses % 2 == 0) {  // each second attempt needs no read, which lets it beat the last winner
      (void)co_await pause_for(core, within_call(backoff.next(), limit), limit);  // the read reports an interruption
      now = co_await read_first(core, order, limit);
    }
  }
  co_return fail(std::move(now.error()));
}

}  // namespace conclave::inline v1::internal
