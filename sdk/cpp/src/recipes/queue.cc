#include "conclave/queue.h"

#include <algorithm>
#include <charconv>
#include <utility>

#include "client/calls/drivers.h"
#include "client/calls/kv_tasks.h"
#include "client/calls/waits.h"
#include "client/core.h"
#include "conclave/nonblocking.h"
#include "fallback/queue_push.h"
#include "lock/write_protocol.h"
#include "once/changes.h"
#include "once/grace.h"
#include "runtime/random.h"

namespace conclave {
inline namespace v1 {

using internal::Access;
using internal::Core;
using internal::Limit;
using internal::Task;

namespace {

constexpr std::size_t kComparedItemBytesMax = 1024;  // a pop does not send a larger item back
constexpr std::size_t kItemIdDigits = 16;
constexpr std::size_t kPriorityDigits = 5;
constexpr std::size_t kSequenceDigits = 16;
constexpr std::chrono::milliseconds kPushPauseMax{200};  // between two attempts to push with the same priority

std::string padded(std::uint64_t number, std::size_t digits) {
  std::string text = std::to_string(number);
  return text.size() >= digits ? text : std::string(digits - text.size(), '0') + text;
}

// What the two queues have in common: which item is the first.
struct Order {
  std::string name;
  SortTarget by;
  int slashes;  // in a key, after `<name>/`

  RangeOptions first() const {
    return {.key = name + "/", .prefix = true, .limit = 1, .order = SortOrder::kAscend, .sort_by = by};
  }
  Status check(const std::string& key) const {
    if (std::count(key.begin() + static_cast<std::ptrdiff_t>(name.size()) + 1, key.end(), '/') == slashes) return {};
    return fail(Code::kFailedPrecondition, key + " belongs to another queue than " + name);
  }
};

struct Seen {
  std::optional<KeyValue> item;
  Revision at{};  // the answer's
};

Seen seen(const RangeResult* range, Revision at) {
  if (range == nullptr || range->kvs.empty()) return {.item = std::nullopt, .at = at};
  return {.item = range->kvs.front(), .at = at};
}

Seen seen(const TxnResult& result, std::size_t index) {
  return seen(index < result.results.size() ? result.results[index].range() : nullptr, result.revision);
}

// An item whose delete is abandoned is lost, so a delete that has started gets extra time.
Task<Result<internal::Changed>> delete_item(Core& core, const Order& order, const KeyValue& item, Revision seen_at,
                                            Limit limit) {
  if (limit.stopped()) co_return fail(internal::stopped_error());
  if (limit.expired()) co_return fail(Code::kDeadlineExceeded, "timed out waiting for an item");
  internal::Change change{
      .key = item.key, .modified = item.mod_revision, .seen = seen_at, .receipt = "__" + order.name + "/taken"};
  // After a restore, the same key and revision can belong to another item.
  if (item.value.size() <= kComparedItemBytesMax) change.when.push_back(compare::value(item.key) == item.value);
  change.then.push_back(op::del(item.key));
  change.otherwise.push_back(op::range(order.first()));
  const internal::Grace grace(core, limit);
  co_return co_await change_once(core, change, grace.limit());
}

// A push wakes all waiting consumers. One gets the item, and the others learn from their response what is next.
Task<Result<std::optional<std::string>>> take(Core& core, Order order, bool wait, Limit limit) {
  const RangeOptions first = order.first();
  Seen now;
  bool known = false;
  while (true) {
    if (!known) {
      auto range = co_await read_range(core, first, limit);
      if (!range) co_return fail(std::move(range.error()));
      now = seen(&*range, range->revision);
    }
    known = true;
    if (!now.item) {
      if (!wait) co_return std::optional<std::string>();
      const WatchOptions pushes{
          .key = first.key, .prefix = true, .from = Revision{number(now.at) + 1}, .deletes = false};
      auto change = co_await next_change(core, pushes, limit);
      if (!change) co_return fail(std::move(change.error()));
      known = !change->gap && !change->events.empty();
      if (!known) continue;
      now.item = change->events.front().kv;
      now.at = change->revision;
    }
    KeyValue& item = *now.item;
    if (auto checked = order.check(item.key); !checked) co_return fail(std::move(checked.error()));
    auto taken = co_await delete_item(core, order, item, now.at, limit);
    if (!taken) co_return fail(std::move(taken.error()));
    if (taken->done) co_return std::optional<std::string>(std::move(item.value));
    now = seen(taken->result, 0);
  }
}

Task<Result<std::string>> pop_first(Core& core, Order order, Limit limit) {
  auto item = co_await take(core, order, true, limit);
  if (!item) co_return fail(std::move(item.error()));
  co_return std::move(*item).value_or(std::string());
}

Task<Result<std::optional<std::string>>> try_pop_first(Core& core, Order order, const CallOptions& call) {
  return take(core, std::move(order), false, Limit(call, core.call_timeout()));
}

Task<Status> push_item(Core& core, internal::QueueItem item, Limit limit) {
  if (core.closed()) co_return fail(core.why_closed());
  const auto protocol = co_await choose_protocol(core, limit);
  if (!protocol) co_return fail(protocol.error());
  co_return co_await (*protocol)->push(core, item, limit);
}

// As etcd's Go client does, this takes the number after the last item's, provided that no other producer has pushed
// with this priority meanwhile. A key next to the queue shows that.
Task<Status> push_with_priority(Core& core, std::string name, std::string value, std::uint16_t priority, Limit limit) {
  const std::string lane = name + "/" + padded(priority, kPriorityDigits);
  const std::string last = "__" + lane;
  Txn read;
  read.then(op::range({.key = lane + "/",
                       .prefix = true,
                       .limit = 1,
                       .order = SortOrder::kDescend,
                       .sort_by = SortTarget::kKey,
                       .keys_only = true}),
            op::get(last));
  internal::Backoff backoff(kPushPauseMax);
  while (true) {
    auto now = co_await commit_txn(core, read, internal::Effect::kNone, limit, internal::Purpose::kRecipe);
    if (!now) co_return fail(std::move(now.error()));
    const Seen newest = seen(now->result, 0);
    const Seen guard = seen(now->result, 1);
    std::uint64_t sequence = 0;
    if (newest.item) {
      const std::string& key = newest.item->key;
      const char* end = key.data() + key.size();
      const auto parsed = std::from_chars(key.data() + lane.size() + 1, end, sequence);
      if (parsed.ec != std::errc() || parsed.ptr != end)
        co_return fail(Code::kFailedPrecondition, key + " is not a priority queue item");
      ++sequence;
    }
    internal::Change change{
        .key = last, .modified = guard.item ? guard.item->mod_revision : Revision{}, .seen = guard.at, .receipt = last};
    const std::string key = lane + "/" + padded(sequence, kSequenceDigits);
    // A restore can bring back items without changing the guard. After an empty read, they may have any number.
    change.when.push_back(compare::create_revision(newest.item ? key : lane + "/").all_with_prefix() == 0);
    change.then.push_back(op::put(key, value));
    auto pushed = co_await change_once(core, change, limit);
    if (!pushed) co_return fail(std::move(pushed.error()));
    if (pushed->done) co_return Status();
    (void)co_await pause_for(core, backoff.next(), limit);  // the next read reports an interruption
  }
}

Core& core_of(const auto& queue) { return Access::core(Access::client_of(queue)); }
Order order_of(const Queue& queue) { return {.name = Access::name_of(queue), .by = SortTarget::kMod, .slashes = 0}; }
Order order_of(const PriorityQueue& queue) {
  return {.name = Access::name_of(queue), .by = SortTarget::kKey, .slashes = 1};
}

Task<Status> push_to(const Queue& queue, std::string value, const CallOptions& call) {
  internal::QueueItem item{Access::name_of(queue), internal::random_hex(kItemIdDigits), std::move(value),
                           Access::receipts_of(queue)};
  return push_item(core_of(queue), std::move(item), Limit(call, core_of(queue).call_timeout()));
}

}  // namespace

Queue::Queue(const Client& client, std::string name)
    : client_(client), name_(std::move(name)), receipt_key_(std::make_shared<internal::ReceiptKeyCache>()) {}

Status Queue::push(std::string_view value, CallOptions call) const {
  return block(core_of(*this), push_to(*this, std::string(value), call));
}

void nonblocking::push(const Queue& queue, std::string value, const CallOptions& call, Completion<void> done) {
  start(core_of(queue), push_to(queue, std::move(value), call), std::move(done));
}

Result<std::string> Queue::pop(CallOptions call) const {
  return block(core_of(*this), pop_first(core_of(*this), order_of(*this), Limit::of(call)));
}

void nonblocking::pop(const Queue& queue, const CallOptions& call, Completion<std::string> done) {
  start(core_of(queue), pop_first(core_of(queue), order_of(queue), Limit::of(call)), std::move(done));
}

Result<std::optional<std::string>> Queue::try_pop(CallOptions call) const {
  return block(core_of(*this), try_pop_first(core_of(*this), order_of(*this), call));
}

void nonblocking::try_pop(const Queue& queue, const CallOptions& call, Completion<std::optional<std::string>> done) {
  start(core_of(queue), try_pop_first(core_of(queue), order_of(queue), call), std::move(done));
}

PriorityQueue::PriorityQueue(const Client& client, std::string name) : client_(client), name_(std::move(name)) {}

Status PriorityQueue::push(std::string_view value, std::uint16_t priority, CallOptions call) const {
  Core& core = core_of(*this);
  return block(core, push_with_priority(core, name_, std::string(value), priority, Limit(call, core.call_timeout())));
}

void nonblocking::push(const PriorityQueue& queue, std::string value, std::uint16_t priority, const CallOptions& call,
                       Completion<void> done) {
  Core& core = core_of(queue);
  const Limit limit(call, core.call_timeout());
  start(core, push_with_priority(core, Access::name_of(queue), std::move(value), priority, limit), std::move(done));
}

Result<std::string> PriorityQueue::pop(CallOptions call) const {
  return block(core_of(*this), pop_first(core_of(*this), order_of(*this), Limit::of(call)));
}

void nonblocking::pop(const PriorityQueue& queue, const CallOptions& call, Completion<std::string> done) {
  start(core_of(queue), pop_first(core_of(queue), order_of(queue), Limit::of(call)), std::move(done));
}

Result<std::optional<std::string>> PriorityQueue::try_pop(CallOptions call) const {
  return block(core_of(*this), try_pop_first(core_of(*this), order_of(*this), call));
}

void nonblocking::try_pop(const PriorityQueue& queue, const CallOptions& call,
                          Completion<std::optional<std::string>> done) {
  start(core_of(queue), try_pop_first(core_of(queue), order_of(queue), call), std::move(done));
}

}  // namespace v1
}  // namespace conclave
