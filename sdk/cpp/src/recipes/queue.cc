#include "conclave/queue.h"

#include <algorithm>
#include <charconv>
#include <utility>

#include "client/core.h"
#include "once/certain.h"
#include "once/grace.h"

namespace conclave {
inline namespace v1 {

using internal::TimePoint;

namespace {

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

// An item whose delete is abandoned is lost, so a delete that has started gets extra time.
Result<internal::Changed> delete_item(const Client& client, const internal::Change& change, TimePoint deadline,
                                      const std::stop_token& stop) {
  if (stop.stop_requested()) return fail(Code::kCancelled, "stopped by the caller");
  if (internal::BootClock::now() >= deadline) return fail(Code::kDeadlineExceeded, "timed out waiting for an item");
  const internal::Grace grace(internal::Access::core(client), deadline, stop);
  return internal::change_once(client, change, grace.deadline(), grace.stop());
}

// Somebody who pushes wakes everybody who waits; one of them gets the item, and learns in the same answer what is next.
Result<std::optional<std::string>> take(const Client& client, const Order& order, bool wait, TimePoint deadline,
                                        const std::stop_token& stop) {
  Seen now;
  bool known = false;
  while (true) {
    if (!known) {
      auto range = internal::read_range(internal::Access::core(client), order.first(), deadline, stop);
      if (!range) return fail(std::move(range.error()));
      now = seen(&*range, range->revision);
    }
    known = true;
    if (!now.item) {
      if (!wait) return std::optional<std::string>();
      auto change = internal::next_change(
          client, {.key = order.name + "/", .prefix = true, .from = Revision{number(now.at) + 1}, .deletes = false},
          deadline, stop);
      if (!change) return fail(std::move(change.error()));
      known = !change->gap && !change->events.empty();
      if (!known) continue;
      now = {.item = change->events.front().kv, .at = change->revision};
    }
    if (auto checked = order.check(now.item->key); !checked) return fail(std::move(checked.error()));
    auto taken = delete_item(client,
                             {.key = now.item->key,
                              .modified = now.item->mod_revision,
                              .seen = now.at,
                              .receipt = "__" + order.name + "/taken",
                              .then = {op::del(now.item->key)},
                              .otherwise = {op::range(order.first())}},
                             deadline, stop);
    if (!taken) return fail(std::move(taken.error()));
    if (taken->done) return std::optional<std::string>(std::move(now.item->value));
    const auto& results = taken->result.results;
    now = seen(results.empty() ? nullptr : results.front().range(), taken->result.revision);
  }
}

Result<std::string> pop_first(const Client& client, const Order& order, const CallOptions& call) {
  auto item = take(client, order, true, internal::deadline_of(call, std::nullopt), call.stop);
  if (!item) return fail(std::move(item.error()));
  return std::move(**item);
}

Result<std::optional<std::string>> try_pop_first(const Client& client, const Order& order, const CallOptions& call) {
  return take(client, order, false, internal::deadline_of(call, internal::Access::core(client).call_timeout()),
              call.stop);
}

Order by_arrival(const std::string& name) { return {.name = name, .by = SortTarget::kMod, .slashes = 0}; }
Order by_priority(const std::string& name) { return {.name = name, .by = SortTarget::kKey, .slashes = 1}; }

}  // namespace

Result<std::string> Queue::pop(CallOptions call) const { return pop_first(client_, by_arrival(name_), call); }
Result<std::optional<std::string>> Queue::try_pop(CallOptions call) const {
  return try_pop_first(client_, by_arrival(name_), call);
}

PriorityQueue::PriorityQueue(const Client& client, std::string name) : client_(client), name_(std::move(name)) {}

// As etcd's Go client: the number after the last one's, provided that nobody else pushed with this priority meanwhile,
// which shows in a key next to the queue.
Status PriorityQueue::push(std::string_view value, std::uint16_t priority, CallOptions call) const {
  const auto deadline = internal::deadline_of(call, internal::Access::core(client_).call_timeout());
  const std::string lane = name_ + "/" + padded(priority, kPriorityDigits);
  const std::string last = "__" + lane;
  internal::Backoff backoff(kPushPauseMax);
  while (true) {
    auto now = internal::commit_repeatable(internal::Access::core(client_),
                                           Txn().then(op::range({.key = lane + "/",
                                                                 .prefix = true,
                                                                 .limit = 1,
                                                                 .order = SortOrder::kDescend,
                                                                 .sort_by = SortTarget::kKey,
                                                                 .keys_only = true}),
                                                      op::get(last)),
                                           deadline, call.stop);
    if (!now) return fail(std::move(now.error()));
    const auto& results = now->result.results;
    const Seen newest = seen(results.empty() ? nullptr : results[0].range(), now->result.revision);
    const Seen guard = seen(results.size() < 2 ? nullptr : results[1].range(), now->result.revision);
    std::uint64_t sequence = 0;
    if (newest.item) {
      const std::string& key = newest.item->key;
      const char* end = key.data() + key.size();
      const auto read = std::from_chars(key.data() + lane.size() + 1, end, sequence);
      if (read.ec != std::errc() || read.ptr != end)
        return fail(Code::kFailedPrecondition, key + " is not a priority queue item");
      ++sequence;
    }
    auto pushed =
        internal::change_once(client_,
                              {.key = last,
                               .modified = guard.item ? guard.item->mod_revision : Revision{},
                               .seen = guard.at,
                               .receipt = last,
                               .then = {op::put(lane + "/" + padded(sequence, kSequenceDigits), std::string(value))}},
                              deadline, call.stop);
    if (!pushed) return fail(std::move(pushed.error()));
    if (pushed->done) return {};
    internal::pause_until(std::min(deadline, internal::after(backoff.next())), call.stop);
  }
}

Result<std::string> PriorityQueue::pop(CallOptions call) const { return pop_first(client_, by_priority(name_), call); }
Result<std::optional<std::string>> PriorityQueue::try_pop(CallOptions call) const {
  return try_pop_first(client_, by_priority(name_), call);
}

}  // namespace v1
}  // namespace conclave
