#include "recipes/barrier_entry.h"

#include <algorithm>
#include <utility>

#include "lock/waiter.h"
#include "once/certain.h"
#include "once/grace.h"

namespace conclave::inline v1::internal {

namespace {

class BarrierEntry {
 public:
  BarrierEntry(const Client& client, Hold& own, int count, TimePoint deadline, const std::stop_token& stop)
      : client_(client),
        own_(own),
        count_(count),
        deadline_(deadline),
        grace_(own.session().core(), deadline, stop),
        stop_waiting_{stop, own.session().lost(), own.vanished()},
        stop_requests_{grace_.stop(), own.session().lost(), own.vanished()} {}

  Result<Revision> run() {
    auto opened = arrive();
    if (opened || own_.revision() == 0) return opened;
    const Code code = opened.error().code;
    if (code != Code::kDeadlineExceeded && code != Code::kCancelled) return opened;
    return withdraw(std::move(opened.error()));
  }

 private:
  struct State {
    RangeResult keys;
    Revision opened{};  // when the latest round was opened; zero if it was cleared
    Revision read_at{};

    std::ptrdiff_t created_before(std::int64_t revision) const {
      return std::ranges::count_if(keys.kvs, [=](const KeyValue& kv) { return number(kv.create_revision) < revision; });
    }
    bool has(const std::string& key) const {
      return std::ranges::find(keys.kvs, key, &KeyValue::key) != keys.kvs.end();
    }
  };

  Result<Revision> arrive();
  Result<State> create_key();
  Result<Revision> wait_for_round(Revision read_at);
  Result<Revision> open_round();
  Result<Revision> withdraw(Error why);
  Status check_room(std::ptrdiff_t present) const;
  Result<State> read_state();
  static Result<State> state_in(const TxnResult& result, std::size_t index);

  RangeOptions all_keys() const { return {.key = own_.name().range, .prefix = true, .keys_only = true}; }
  Compare own_key_exists() const { return compare::create_revision(own_.key()) == own_.revision(); }
  bool is_inside(const State& state) const { return number(state.opened) > own_.revision(); }
  Result<TxnResult> send(const Txn& txn) { return own_.run(txn, grace_.deadline(), stop_requests_.token()); }
  Result<WatchBatch> wait(WatchOptions change, Revision read_at) const {
    change.from = Revision{number(read_at) + 1};
    return next_change(client_, std::move(change), deadline_, stop_waiting_.token());
  }

  const Client& client_;
  Hold& own_;
  const int count_;
  const std::string ready_ = ready_key(own_.name());
  const TimePoint deadline_;
  const Grace grace_;
  const AnyStop stop_waiting_;
  const AnyStop stop_requests_;
};

Result<Revision> BarrierEntry::arrive() {
  auto state = create_key();
  if (!state) return fail(std::move(state.error()));
  if (is_inside(*state)) {  // after a lost response; some may have left by now
    RangeOptions then = all_keys();
    then.revision = Revision{own_.revision()};
    auto keys = read_range(own_.session().core(), then, grace_.deadline(), stop_requests_.token());
    if (!keys && keys.error().code != Code::kOutOfRange) return fail(std::move(keys.error()));
    if (keys) state->keys = std::move(*keys);
  }
  const std::ptrdiff_t before = state->created_before(own_.revision());
  if (auto room = check_room(before); !room) return fail(std::move(room.error()));
  if (is_inside(*state)) return state->opened;
  return before + 1 < count_ ? wait_for_round(state->read_at) : open_round();
}

Result<BarrierEntry::State> BarrierEntry::create_key() {
  Revision ended{};  // when a round was opened that has ended without deleting the ready key
  while (true) {
    Txn txn;
    txn.when(compare::missing(own_.key()), compare::mod_revision(ready_) == ended)
        .then(own_.put(), op::range(all_keys()), op::get(ready_))
        .otherwise(op::get(own_.key()), op::range(all_keys()), op::get(ready_));
    auto result = send(txn);
    if (!result) return fail(std::move(result.error()));
    auto state = state_in(*result, 1);
    if (!state) return state;
    if (state->has(own_.key())) {
      if (auto created = own_.created(*result); !created) return fail(std::move(created.error()));
      return state;
    }
    const std::ptrdiff_t inside = state->created_before(number(state->opened));
    if (auto room = check_room(inside); !room) return fail(std::move(room.error()));
    if (inside == 0) {
      ended = state->opened;
    } else if (auto left = wait({.key = own_.name().range, .prefix = true, .puts = false}, state->read_at); !left) {
      return fail(std::move(left.error()));
    }
  }
}

Result<Revision> BarrierEntry::wait_for_round(Revision read_at) {
  while (true) {
    auto change = wait({.key = ready_, .deletes = false}, read_at);
    if (!change) return fail(std::move(change.error()));
    auto state = read_state();
    if (!state) return fail(std::move(state.error()));
    if (is_inside(*state)) return state->opened;
    if (!change->gap) return change->revision;  // the ready key was deleted since
    read_at = state->read_at;
  }
}

Result<Revision> BarrierEntry::open_round() {
  auto opened = send(Txn().when(own_key_exists()).then(op::put(ready_, "")));
  if (!opened) return fail(std::move(opened.error()));
  if (!opened->succeeded) return fail(own_.removed_by_others().error());
  return opened->revision;
}

// Deletes the key only if no later participant can have counted it for a complete round.
Result<Revision> BarrierEntry::withdraw(Error why) {
  for (auto state = read_state(); state; state = read_state()) {
    if (is_inside(*state)) return state->opened;
    if (std::ssize(state->keys.kvs) >= count_) return open_round();
    Txn txn;
    txn.when(own_key_exists(), compare::mod_revision(ready_) < own_.revision(),
             compare::create_revision(own_.name().range).all_with_prefix() < number(state->read_at) + 1)
        .then(op::del(own_.key()));
    const auto deleted = send(txn);
    if (deleted && deleted->succeeded) own_.removed_by_commit();
    if (!deleted || deleted->succeeded) break;
  }
  return fail(std::move(why));
}

Status BarrierEntry::check_room(std::ptrdiff_t present) const {
  if (present < count_) return {};
  return fail(Code::kResourceExhausted, own_.name().name + ": " + std::to_string(present) +
                                            " participants have already entered, and not all have left");
}

// Also proves that the own key still exists: the others count on it.
Result<BarrierEntry::State> BarrierEntry::read_state() {
  auto result = send(Txn().when(own_key_exists()).then(op::range(all_keys()), op::get(ready_)));
  if (!result) return fail(std::move(result.error()));
  if (!result->succeeded) return fail(own_.removed_by_others().error());
  own_.existed_at(result->revision);
  return state_in(*result, 0);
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

Result<Revision> enter_round(const Client& client, Hold& own, int count, TimePoint deadline,
                             const std::stop_token& stop) {
  return BarrierEntry(client, own, count, deadline, stop).run();
}

}  // namespace conclave::inline v1::internal
