#include "recipes/barrier_entry.h"

#include <algorithm>
#include <utility>

#include "client/calls/kv_tasks.h"
#include "lock/holder_lookup.h"
#include "lock/waiter.h"
#include "lock/write_protocol.h"
#include "recipes/grace.h"
#include "watch/changes.h"

namespace conclave::inline v1::internal {

namespace {

class BarrierEntry {
 public:
  BarrierEntry(Hold& own, int count, const Limit& limit)
      : own_(own),
        count_(count),
        deadline_(limit.deadline),
        grace_(own.session().core(), limit),
        stop_waiting_{limit.stop, own.session().lost(), own.vanished()},
        stop_requests_{grace_.limit().stop, own.session().lost(), own.vanished()} {}

  Task<Result<Revision>> run() {
    auto opened = co_await arrive();
    if (opened || own_.revision() == 0) co_return opened;
    const Code code = opened.error().code;
    if (code != Code::kDeadlineExceeded && code != Code::kCancelled) co_return opened;
    co_return co_await withdraw(std::move(opened.error()));
  }

  bool may_count() const { return own_.may_be_created() && !uncounted_; }

 private:
  struct State {
    RangeResult keys;   // their count, and those that were requested
    Revision opened{};  // when the latest round was opened; zero if it was cleared
    Revision read_at{};

    std::ptrdiff_t created_before(std::int64_t revision) const {
      return std::ranges::count_if(keys.kvs, [=](const KeyValue& kv) { return number(kv.create_revision) < revision; });
    }
  };

  Task<Result<Revision>> arrive();
  Task<Result<State>> create_key();
  Task<Status> await_departure(const State& state);
  Task<Result<std::ptrdiff_t>> count_earlier(State& state);  // may update `state`
  Task<Result<Revision>> wait_for_round(Revision read_at);
  Task<Result<Revision>> open_round();
  Task<Result<Revision>> withdraw(Error why);
  Status check_room(std::ptrdiff_t present) const;
  Task<Result<State>> read_state(bool list_keys = false);
  static Result<State> state_in(const TxnResult& result, std::size_t index);

  RangeOptions all_keys() const { return {.key = own_.name().range, .prefix = true, .keys_only = true}; }
  RangeOptions key_count() const { return {.key = own_.name().range, .prefix = true, .count_only = true}; }
  Compare own_key_exists() const { return compare::create_revision(own_.key()) == own_.revision(); }
  bool is_inside(const State& state) const { return number(state.opened) > own_.revision(); }
  Limit request_limit() const { return grace_.limit().with(stop_requests_); }
  Task<Result<TxnResult>> send(const Txn& txn) { return own_.run(txn, request_limit()); }
  Task<Result<WatchBatch>> wait(WatchOptions change, Revision read_at) const {
    change.from = Revision{number(read_at) + 1};
    return next_change(own_.session().core(), std::move(change), Limit(deadline_, stop_waiting_.token()));
  }

  Hold& own_;
  const int count_;
  const std::string ready_ = ready_key(own_.name());
  const TimePoint deadline_;
  const Grace grace_;
  const AnyStop stop_waiting_;
  const AnyStop stop_requests_;
  bool uncounted_ = false;  // the key was withdrawn, or its round was already full
};

Task<Result<Revision>> BarrierEntry::arrive() {
  auto state = co_await create_key();
  if (!state) co_return fail(std::move(state.error()));
  const auto earlier = co_await count_earlier(*state);
  if (!earlier) co_return fail(earlier.error());
  const std::ptrdiff_t before = *earlier;
  if (auto room = check_room(before); !room) {
    uncounted_ = true;
    co_return fail(std::move(room.error()));
  }
  if (is_inside(*state)) co_return state->opened;
  if (before + 1 < count_) co_return co_await wait_for_round(state->read_at);
  co_return co_await open_round();
}

// Counts the participants that arrived before this one. After a lost response, some may have left by now.
Task<Result<std::ptrdiff_t>> BarrierEntry::count_earlier(State& state) {
  if (number(state.read_at) == own_.revision()) co_return state.keys.count - 1;
  auto now = co_await read_state(true);
  if (!now) co_return fail(std::move(now.error()));
  state = std::move(*now);
  if (is_inside(state)) {
    RangeOptions then = key_count();
    then.revision = Revision{own_.revision()};
    auto keys = co_await read_range(own_.session().core(), then, request_limit());
    if (keys) co_return keys->count - 1;
    if (keys.error().code != Code::kOutOfRange) co_return fail(std::move(keys.error()));
  }
  co_return state.created_before(own_.revision());
}

// The end of a round deletes every key that a creation could compare, so a late copy would join the next round.
Task<Result<BarrierEntry::State>> BarrierEntry::create_key() {
  const WriteProtocol& protocol = known_protocol(own_.session().core());
  Revision ended{};  // when a round was opened that has ended without deleting the ready key
  while (true) {
    Txn txn;
    txn.when(compare::missing(own_.key()), compare::mod_revision(ready_) == ended)
        .then(own_.put(), op::range(key_count()), op::get(ready_))
        .otherwise(op::get(own_.key()), op::range(oldest_key(own_.name().range)), op::get(ready_));
    auto result = co_await protocol.create_once(own_, txn, request_limit());
    if (!result) co_return fail(std::move(result.error()));
    auto state = state_in(*result, 1);
    if (!state) co_return state;
    if (result->succeeded || key_in(*result, 0).version != 0) {
      if (auto created = own_.created(*result); !created) co_return fail(std::move(created.error()));
      co_return state;
    }
    if (state->created_before(number(state->opened)) == 0) {
      ended = state->opened;
      continue;
    }
    Status left = co_await await_departure(*state);
    if (!left) co_return fail(std::move(left.error()));
  }
}

// Waits for the oldest participant of the open round, which is the last to leave, unless that round is still full.
Task<Status> BarrierEntry::await_departure(const State& state) {
  if (state.keys.count >= count_) {
    RangeOptions round = all_keys();
    round.max_create_revision = state.opened;
    const auto inside = co_await read_range(own_.session().core(), round, request_limit());
    Status room = inside ? check_room(std::ssize(inside->kvs)) : fail(inside.error());
    if (!room) co_return room;
  }
  const WatchOptions departure{.key = state.keys.kvs.front().key, .puts = false};
  auto left = co_await wait(departure, state.read_at);
  co_return left ? Status() : fail(std::move(left.error()));
}

Task<Result<Revision>> BarrierEntry::wait_for_round(Revision read_at) {
  const WatchOptions openings{.key = ready_, .deletes = false};
  while (true) {
    auto change = co_await wait(openings, read_at);
    if (!change) co_return fail(std::move(change.error()));
    auto state = co_await read_state();
    if (!state) co_return fail(std::move(state.error()));
    if (is_inside(*state)) co_return state->opened;
    if (!change->gap) co_return change->revision;  // the ready key was deleted since
    read_at = state->read_at;
  }
}

Task<Result<Revision>> BarrierEntry::open_round() {
  const Txn txn = Txn().when(own_key_exists()).then(op::put(ready_, ""));
  auto opened = co_await send(txn);
  if (!opened) co_return fail(std::move(opened.error()));
  if (!opened->succeeded) co_return fail(own_.removed_by_others().error());
  co_return opened->revision;
}

// Deletes the key only if no later participant can have counted it for a complete round.
Task<Result<Revision>> BarrierEntry::withdraw(Error why) {
  while (true) {
    const auto state = co_await read_state();
    if (!state) break;
    if (is_inside(*state)) co_return state->opened;
    if (state->keys.count >= count_) co_return co_await open_round();
    Txn txn;
    txn.when(own_key_exists(), compare::mod_revision(ready_) < own_.revision(),
             compare::create_revision(own_.name().range).all_with_prefix() < number(state->read_at) + 1)
        .then(op::del(own_.key()));
    const auto deleted = co_await own_.remove_if(txn, request_limit());
    uncounted_ = deleted.value_or(false);
    if (!deleted || uncounted_) break;
  }
  co_return fail(std::move(why));
}

Status BarrierEntry::check_room(std::ptrdiff_t present) const {
  if (present < count_) return {};
  return fail(Code::kResourceExhausted, own_.name().name + ": " + std::to_string(count_) +
                                            " participants have already entered, and not all have left");
}

// Also proves that the own key still exists: the others count on it.
Task<Result<BarrierEntry::State>> BarrierEntry::read_state(bool list_keys) {
  const Txn txn = Txn().when(own_key_exists()).then(op::range(list_keys ? all_keys() : key_count()), op::get(ready_));
  auto result = co_await send(txn);
  if (!result) co_return fail(std::move(result.error()));
  if (!result->succeeded) co_return fail(own_.removed_by_others().error());
  own_.existed_at(result->revision);
  co_return state_in(*result, 0);
}

// The keys are the result at `index`, and the ready key follows them.
Result<BarrierEntry::State> BarrierEntry::state_in(const TxnResult& result, std::size_t index) {
  const auto keys = range_result(result, index);
  const auto ready = range_result(result, index + 1);
  if (!keys || !ready) return fail(keys ? ready.error() : keys.error());
  const Revision opened = (*ready)->kvs.empty() ? Revision{} : (*ready)->kvs.front().mod_revision;
  return State{.keys = **keys, .opened = opened, .read_at = result.revision};
}

}  // namespace

Task<Result<Revision>> enter_round(Hold& own, int count, Limit limit) {
  BarrierEntry entry(own, count, limit);
  auto opened = co_await entry.run();
  if (opened) co_return opened;
  Error& error = opened.error();
  if (error.outcome == Outcome::kMayHaveHappened) error.outcome = usual_outcome(error.code);  // of its last request
  if (entry.may_count()) error.outcome = Outcome::kMayHaveHappened;
  co_return opened;
}

}  // namespace conclave::inline v1::internal
