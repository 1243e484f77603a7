#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "client/core.h"
#include "conclave/barrier.h"
#include "lock/claim.h"
#include "lock/hold.h"
#include "lock/ownership.h"
#include "lock/waiter.h"
#include "once/certain.h"
#include "session/session_core.h"

namespace conclave {
inline namespace v1 {

using internal::Access;
using internal::Hold;
using internal::LockName;
using internal::make_homebound;
using internal::TimePoint;

namespace {

Op all_inside(const LockName& name) {
  return op::range({.key = name.range,
                    .prefix = true,
                    .order = SortOrder::kAscend,
                    .sort_by = SortTarget::kCreate,
                    .keys_only = true});
}

std::string ready_key(const LockName& name) { return name.name + "/ready"; }

// The revision at which the latest round was opened, or zero if it was cleared. Older keys are inside that round.
Revision opened_at(const RangeResult& ready) { return ready.kvs.empty() ? Revision{} : ready.kvs.front().mod_revision; }

std::ptrdiff_t created_before(const RangeResult& keys, std::int64_t revision) {
  return std::ranges::count_if(keys.kvs, [=](const KeyValue& kv) { return number(kv.create_revision) < revision; });
}

}  // namespace

class Presence::Impl {
 public:
  Impl(std::shared_ptr<internal::Handle> handle, std::unique_ptr<Hold> hold, Revision ready)
      : handle_(std::move(handle)),
        session_(hold->session().shared_from_this()),
        name_(hold->name()),
        ready_(ready),
        ownership_(std::make_shared<internal::Ownership>(*hold)),
        hold_(std::move(hold)) {
    ownership_->start();
  }
  ~Impl() { ownership_->end(); }

  std::stop_token lost() const { return ownership_->lost(); }
  bool held() const { return hold_ != nullptr && ownership_->held(); }
  Status leave(const CallOptions& call);

 private:
  Status step(const Client& client, const RangeResult& inside, TimePoint deadline, const std::stop_token& stop);
  Status remove(TimePoint deadline, const std::stop_token& stop, const std::vector<Op>& also = {});

  const std::shared_ptr<internal::Handle> handle_;
  const std::shared_ptr<internal::SessionCore> session_;
  const LockName name_;
  const Revision ready_;  // when all had come; who came later waits for the next round
  const std::shared_ptr<internal::Ownership> ownership_;
  std::unique_ptr<Hold> hold_;  // null once left
};

Status Presence::Impl::remove(TimePoint deadline, const std::stop_token& stop, const std::vector<Op>& also) {
  auto removed = hold_->remove(internal::rest_of(deadline, stop), also);
  hold_ = nullptr;  // what is not certain goes on in the background
  return removed;
}

// As etcd's Go client: the first that came stays to the end and waits for the last; all others go and wait for the
// first. So the way is clear for the next round before anybody returns.
Status Presence::Impl::step(const Client& client, const RangeResult& inside, TimePoint deadline,
                            const std::stop_token& stop) {
  const std::string first = inside.kvs.front().key;
  std::string awaited = first;
  if (hold_ && first == hold_->key()) {
    // In one transaction: a key without the ready key would count for the next round.
    if (inside.kvs.size() == 1) return remove(deadline, stop, {op::del(ready_key(name_))});
    awaited = inside.kvs.back().key;
  } else if (hold_) {
    if (auto removed = remove(deadline, stop); !removed) return removed;
  }
  auto gone = internal::next_change(
      client, {.key = awaited, .from = Revision{number(inside.revision) + 1}, .puts = false}, deadline, stop);
  if (!gone) return fail(std::move(gone.error()));
  return {};  // or a gap: look again
}

Status Presence::Impl::leave(const CallOptions& call) {
  if (session_->core().forked()) return fail(internal::Core::forked_error());
  if (!hold_) return fail(Code::kAborted, "this participant has already left the barrier");
  ownership_->end();
  const TimePoint deadline = internal::deadline_of(call, std::nullopt);
  const AnyStop either{call.stop, session_->lost()};
  const Client client = Access::client(handle_);
  Status done;
  bool empty = false;
  while (done && !empty && session_->held()) {
    auto inside = internal::read_range(internal::Access::core(client),
                                       {.key = name_.range,
                                        .prefix = true,
                                        .order = SortOrder::kAscend,
                                        .sort_by = SortTarget::kCreate,
                                        .keys_only = true,
                                        .max_create_revision = ready_},
                                       deadline, either.token());
    if (!inside) {
      done = fail(std::move(inside.error()));
    } else {
      empty = inside->kvs.empty();
      if (!empty) done = step(client, *inside, deadline, either.token());
    }
  }
  if (empty && hold_) done = remove(deadline, either.token());  // it was removed by somebody: this tells
  hold_ = nullptr;
  if (!empty && !session_->held()) done = fail(session_->loss());
  return ownership_->observe(std::move(done));
}

Presence::Presence(std::shared_ptr<Impl> impl) : impl_(std::move(impl)) {}
Presence::Presence(Presence&&) noexcept = default;
Presence& Presence::operator=(Presence&&) noexcept = default;
Presence::~Presence() = default;
std::stop_token Presence::lost() const { return impl_->lost(); }
bool Presence::held() const { return impl_->held(); }
Status Presence::leave(CallOptions call) { return impl_->leave(call); }

class DoubleBarrier::Impl {
 public:
  Impl(const Session& session, std::string name, int count)
      : handle_(Access::handle(session)),
        count_(count),
        claim_(session, {.name = std::move(name), .kind = internal::HoldKind::kPresence}) {}

  Result<Presence> enter(const CallOptions& call) const;

 private:
  struct Arrival {
    RangeResult keys;
    Revision opened{};
    Revision read_at{};
  };
  Result<Arrival> create_key(Hold& own, TimePoint deadline, const std::stop_token& stop) const;
  Result<Revision> arrive(Hold& own, TimePoint deadline, const std::stop_token& stop) const;
  Status check_room(std::ptrdiff_t present) const;
  Result<Revision> wait_for_ready(Hold& own, Revision at, TimePoint deadline, const std::stop_token& stop) const;

  const std::shared_ptr<internal::Handle> handle_;
  const int count_;
  const internal::Claim claim_;
};

Status DoubleBarrier::Impl::check_room(std::ptrdiff_t present) const {
  if (present < count_) return {};
  return fail(Code::kResourceExhausted, claim_.spec().name + ": " + std::to_string(present) +
                                            " participants have already entered, and not all have left");
}

// Creates the key only while no round is open, so that the keys of two rounds never exist together.
Result<DoubleBarrier::Impl::Arrival> DoubleBarrier::Impl::create_key(Hold& own, TimePoint deadline,
                                                                     const std::stop_token& stop) const {
  const std::string ready = ready_key(own.name());
  Revision ended{};  // when a round was opened that has ended without deleting the ready key
  while (true) {
    Txn txn;
    txn.when(compare::missing(own.key()), compare::mod_revision(ready) == ended)
        .then(own.put(), all_inside(own.name()), op::get(ready))
        .otherwise(op::get(own.key()), all_inside(own.name()), op::get(ready));
    auto result = own.run(txn, deadline, stop);
    if (!result) return fail(std::move(result.error()));
    const auto keys = internal::range_result(*result, 1);
    const auto opened = internal::range_result(*result, 2);
    if (!keys || !opened) return fail(keys ? opened.error() : keys.error());
    Arrival now{.keys = **keys, .opened = opened_at(**opened), .read_at = result->revision};
    if (std::ranges::find(now.keys.kvs, own.key(), &KeyValue::key) != now.keys.kvs.end())
      return own.created(*result).map([&now] { return std::move(now); });
    const std::ptrdiff_t inside = created_before(now.keys, number(now.opened));
    if (auto room = check_room(inside); !room) return fail(std::move(room.error()));
    if (inside == 0) {
      ended = now.opened;
      continue;
    }
    auto left = internal::next_change(
        Access::client(handle_),
        {.key = own.name().range, .prefix = true, .from = Revision{number(now.read_at) + 1}, .puts = false}, deadline,
        stop);
    if (!left) return fail(std::move(left.error()));
  }
}

// Gives the revision at which all had come.
Result<Revision> DoubleBarrier::Impl::arrive(Hold& own, TimePoint deadline, const std::stop_token& stop) const {
  auto arrival = create_key(own, deadline, stop);
  if (!arrival) return fail(std::move(arrival.error()));
  // After a lost response, the round may be open already, and some may have left it.
  const bool open = number(arrival->opened) > own.revision();
  if (open) {
    auto then = internal::read_range(
        own.session().core(),
        {.key = own.name().range, .prefix = true, .revision = Revision{own.revision()}, .keys_only = true}, deadline,
        stop);
    if (!then && then.error().code != Code::kOutOfRange) return fail(std::move(then.error()));
    if (then) arrival->keys = std::move(*then);
  }
  const std::ptrdiff_t before = created_before(arrival->keys, own.revision());
  if (auto room = check_room(before); !room) return fail(std::move(room.error()));
  if (open) return arrival->opened;
  if (before + 1 < count_) return wait_for_ready(own, arrival->read_at, deadline, stop);
  auto opened = own.run(
      Txn().when(compare::create_revision(own.key()) == own.revision()).then(op::put(ready_key(own.name()), "")),
      deadline, stop);
  if (!opened) return fail(std::move(opened.error()));
  if (!opened->succeeded) return fail(own.removed_by_others().error());
  return opened->revision;
}

// Read together with the proof that our own key still exists: the others count on it.
Result<Revision> DoubleBarrier::Impl::wait_for_ready(Hold& own, Revision at, TimePoint deadline,
                                                     const std::stop_token& stop) const {
  const Client client = Access::client(handle_);
  while (true) {
    auto change = internal::next_change(
        client, {.key = ready_key(own.name()), .from = Revision{number(at) + 1}, .deletes = false}, deadline, stop);
    if (!change) return fail(std::move(change.error()));
    auto result =
        own.run(Txn().when(compare::create_revision(own.key()) == own.revision()).then(op::get(ready_key(own.name()))),
                deadline, stop);
    if (!result) return fail(std::move(result.error()));
    if (!result->succeeded) return fail(own.removed_by_others().error());
    own.existed_at(result->revision);
    const auto ready = internal::range_result(*result, 0);
    if (ready && number(opened_at(**ready)) > own.revision()) return opened_at(**ready);
    if (!change->gap) return change->revision;  // opened, and cleared by now: the others were quick
    at = result->revision;
  }
}

Result<Presence> DoubleBarrier::Impl::enter(const CallOptions& call) const {
  if (count_ < 1)
    return fail(Code::kInvalidArgument, claim_.spec().name + ": the participant count must be at least 1");
  Revision ready{};
  auto hold = claim_.wait_with(call, [&](Hold& own, TimePoint deadline, const std::stop_token& stop) -> Status {
    auto opened = arrive(own, deadline, stop);
    if (!opened) return fail(std::move(opened.error()));
    ready = *opened;
    return {};
  });
  if (!hold) return fail(std::move(hold.error()));
  return Presence(make_homebound<Presence::Impl>(handle_, std::move(*hold), ready));
}

DoubleBarrier::DoubleBarrier(const Session& session, std::string name, int count)
    : impl_(make_homebound<Impl>(session, std::move(name), count)) {}

Result<Presence> DoubleBarrier::enter(CallOptions call) const { return impl_->enter(call); }

}  // namespace v1
}  // namespace conclave
