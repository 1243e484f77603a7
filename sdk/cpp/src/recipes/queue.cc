#include "conclave/queue.h"

#include <charconv>
#include <utility>

#include "client/calls/drivers.h"
#include "client/calls/kv_tasks.h"
#include "client/calls/turns.h"
#include "client/calls/waits.h"
#include "client/core.h"
#include "conclave/nonblocking.h"
#include "fallback/queue_push.h"
#include "lock/claimant.h"
#include "lock/write_protocol.h"
#include "recipes/queue_claim.h"
#include "recipes/queue_pop.h"
#include "runtime/random.h"

namespace conclave {
inline namespace v1 {

using internal::Access;
using internal::Core;
using internal::Limit;
using internal::Task;

namespace {

using Order = internal::QueueOrder;

constexpr std::size_t kItemIdDigits = 16;
constexpr std::size_t kPriorityDigits = 5;
constexpr std::size_t kSequenceDigits = 16;
constexpr std::chrono::milliseconds kPushPauseMax{200};  // between two attempts to push with the same priority

std::string padded(std::uint64_t number, std::size_t digits) {
  std::string text = std::to_string(number);
  return text.size() >= digits ? text : std::string(digits - text.size(), '0') + text;
}

Task<Result<std::string>> pop_first(Core& core, Order order, Limit limit) {
  auto item = co_await pop_item(core, order, true, limit);
  if (!item) co_return fail(std::move(item.error()));
  co_return std::move(*item).value_or(std::string());
}

Task<Result<std::optional<std::string>>> try_pop_first(Core& core, Order order, const CallOptions& call) {
  return pop_item(core, std::move(order), false, Limit(call, core.call_timeout()));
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
  const std::string items = lane + "/000";  // leaves out other keys, and still allows 10^13 numbers
  const auto turn = co_await take_turn(core, "push to", lane, limit);
  if (!turn) co_return fail(turn.error());
  Txn read;
  read.then(op::range({.key = items,
                       .prefix = true,
                       .limit = 1,
                       .order = SortOrder::kDescend,
                       .sort_by = SortTarget::kKey,
                       .keys_only = true}),
            op::get(last));
  internal::Backoff backoff(kPushPauseMax);
  auto now = co_await commit_txn(core, read, internal::Effect::kNone, limit, internal::Purpose::kRecipe);
  for (bool just_read = true;; just_read = !just_read) {
    if (!now) co_return fail(std::move(now.error()));
    const KeyValue newest = internal::key_in(now->result, 0);
    const KeyValue guard = internal::key_in(now->result, 1);
    std::uint64_t sequence = 0;
    if (newest.version != 0) {
      const std::string& key = newest.key;
      const char* end = key.data() + key.size();
      const auto parsed = std::from_chars(key.data() + lane.size() + 1, end, sequence);
      if (parsed.ec != std::errc() || parsed.ptr != end || key.size() != lane.size() + 1 + kSequenceDigits)
        co_return fail(Code::kFailedPrecondition, key + " is not a priority queue item");
      ++sequence;
    }
    internal::Change change{.key = last, .modified = guard.mod_revision, .seen = now->result.revision, .receipt = last};
    const std::string key = lane + "/" + padded(sequence, kSequenceDigits);
    // A restore can bring back items without changing the guard. After an empty read, they may have any number.
    change.when.push_back(compare::create_revision(newest.version != 0 ? key : items).all_with_prefix() == 0);
    change.then.push_back(op::put(key, value));
    change.otherwise = read.then_ops();
    auto pushed = co_await change_once(core, change, limit);
    if (!pushed) co_return fail(std::move(pushed.error()));
    if (pushed->done) co_return Status();
    if (just_read) {  // an attempt without a read beats a client that pushes continuously
      now->result = std::move(pushed->result);
      continue;
    }
    (void)co_await pause_for(core, backoff.next(), limit);  // the read reports an interruption
    now = co_await commit_txn(core, read, internal::Effect::kNone, limit, internal::Purpose::kRecipe);
  }
}

Core& core_of(const auto& queue) { return Access::core(Access::client_of(queue)); }
Order order_of(const Queue& queue) { return {.name = Access::name_of(queue), .by = SortTarget::kCreate}; }
Order order_of(const PriorityQueue& queue) { return {.name = Access::name_of(queue), .by = SortTarget::kKey}; }

// Another client may have another cluster or key prefix.
internal::Claimant claimant_of(const auto& queue, const Session& session) {
  if (Access::handle(session)->core().get() == &core_of(queue)) return {session, claim_spec(order_of(queue))};
  return {session, fail(Code::kInvalidArgument, "cannot claim from " + Access::name_of(queue) +
                                                    ": the session belongs to another client than the queue")};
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

Result<Claim> Queue::claim(const Session& session, LockOptions options) const {
  return block(core_of(*this), claimant_of(*this, session).acquire<Claim>(options));
}

void nonblocking::claim(const Queue& queue, const Session& session, const LockOptions& options,
                        Completion<Claim> done) {
  start(core_of(queue), claimant_of(queue, session).acquire<Claim>(options), std::move(done));
}

Result<std::optional<Claim>> Queue::try_claim(const Session& session, LockOptions options) const {
  return block(core_of(*this), claimant_of(*this, session).try_acquire<Claim>(options));
}

void nonblocking::try_claim(const Queue& queue, const Session& session, const LockOptions& options,
                            Completion<std::optional<Claim>> done) {
  start(core_of(queue), claimant_of(queue, session).try_acquire<Claim>(options), std::move(done));
}

Result<Claim> PriorityQueue::claim(const Session& session, LockOptions options) const {
  return block(core_of(*this), claimant_of(*this, session).acquire<Claim>(options));
}

void nonblocking::claim(const PriorityQueue& queue, const Session& session, const LockOptions& options,
                        Completion<Claim> done) {
  start(core_of(queue), claimant_of(queue, session).acquire<Claim>(options), std::move(done));
}

Result<std::optional<Claim>> PriorityQueue::try_claim(const Session& session, LockOptions options) const {
  return block(core_of(*this), claimant_of(*this, session).try_acquire<Claim>(options));
}

void nonblocking::try_claim(const PriorityQueue& queue, const Session& session, const LockOptions& options,
                            Completion<std::optional<Claim>> done) {
  start(core_of(queue), claimant_of(queue, session).try_acquire<Claim>(options), std::move(done));
}

}  // namespace v1
}  // namespace conclave
