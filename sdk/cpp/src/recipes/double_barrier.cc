#include <atomic>
#include <utility>

#include "client/calls/drivers.h"
#include "client/calls/kv_tasks.h"
#include "conclave/barrier.h"
#include "conclave/nonblocking.h"
#include "lock/acquisition.h"
#include "lock/claimant.h"
#include "lock/ownership.h"
#include "recipes/barrier_entry.h"
#include "watch/changes.h"

namespace conclave {
inline namespace v1 {

namespace internal {
namespace {

// A participant that is inside a round.
class Participant {
 public:
  Participant(std::shared_ptr<SessionLifetime> session, Holds own, Revision opened)
      : session_(std::move(session)),
        name_(own.front()->name()),
        opened_(opened),
        ownership_(std::make_shared<Ownership>(own)),
        own_(std::move(own)) {
    ownership_->start();
  }
  ~Participant() { ownership_->end(); }
  Participant(const Participant&) = delete;
  Participant& operator=(const Participant&) = delete;

  Ownership& ownership() const { return *ownership_; }
  Core& core() const { return ownership_->session().core(); }

  Task<Status> leave(Limit limit) {
    if (leaving_.exchange(true)) co_return fail(Code::kAborted, "this participant has already left the barrier");
    ownership_->end();
    SessionCore& session = ownership_->session();
    const AnyStop either{limit.stop, session.lost()};
    Status left = co_await wait_for_all(limit.with(either));
    own_.clear();  // an unconfirmed removal continues in the background
    if (left || session.held()) co_return left;
    co_await ownership_->await_loss();
    co_return fail(session.loss_error());
  }

 private:
  // Reads the first or the last participant that is still inside.
  Task<Result<RangeResult>> read_outermost(SortOrder order, Limit limit) const {
    const RangeOptions round{.key = name_.range,
                             .prefix = true,
                             .limit = 1,
                             .order = order,
                             .sort_by = SortTarget::kCreate,
                             .keys_only = true,
                             .max_create_revision = opened_};
    co_return co_await read_range(core(), round, limit);
  }

  Task<Status> wait_for_all(Limit limit) {
    while (ownership_->session().held()) {
      auto inside = co_await read_outermost(SortOrder::kAscend, limit);
      if (!inside) co_return fail(std::move(inside.error()));
      if (inside->kvs.empty()) co_return co_await remove(false, limit);  // reports it if another client was faster
      Status stepped = co_await step(*inside, limit);
      if (!stepped) co_return stepped;
    }
    co_return fail(ownership_->session().loss_error());
  }

  // As in etcd's Go client, the first participant stays and waits for the last, and all others go and wait for the
  // first. The next round can therefore start as soon as any of them returns.
  Task<Status> step(const RangeResult& inside, Limit limit) {
    const bool first = !own_.empty() && inside.kvs.front().key == own_.front()->key();
    if (first && !inside.more) co_return co_await remove(true, limit);
    if (!first) {
      Status removed = co_await remove(false, limit);
      if (!removed) co_return removed;
      co_return co_await await_departure(inside, limit);
    }
    const auto last = co_await read_outermost(SortOrder::kDescend, limit);
    if (!last) co_return fail(last.error());
    if (last->kvs.empty() || last->kvs.front().key == own_.front()->key()) co_return Status();
    co_return co_await await_departure(*last, limit);
  }

  Task<Status> await_departure(const RangeResult& read, Limit limit) const {
    const WatchOptions departure{
        .key = read.kvs.front().key, .from = Revision{number(read.revision) + 1}, .puts = false};
    auto gone = co_await next_change(core(), departure, limit);
    co_return gone ? Status() : fail(std::move(gone.error()));  // after a gap too, the keys are read again
  }

  // The round ends in the same transaction, because a key without the ready key would count for the next round.
  Task<Status> remove(bool end_round, Limit limit) {
    if (own_.empty()) co_return Status();
    std::vector<Op> also;
    if (end_round) {  // unless a restore has brought other participants back since they were read
      const Compare is_alone = compare::create_revision(name_.range).all_with_prefix() == own_.front()->revision();
      also.push_back(op::txn(Txn().when(is_alone).then(op::del(ready_key(name_)))));
    }
    Status removed = co_await Hold::remove(own_, also, limit);
    own_.clear();
    co_return removed;
  }

  const std::shared_ptr<SessionLifetime> session_;
  const LockName name_;
  const Revision opened_;  // later keys wait for the next round
  const std::shared_ptr<Ownership> ownership_;
  std::atomic<bool> leaving_{false};
  Holds own_;  // one, or none once its key is removed; belongs to the call that set `leaving_`
};

}  // namespace
}  // namespace internal

using internal::Access;
using internal::Limit;

class Presence::Impl {
 public:
  Impl(std::shared_ptr<internal::Handle> client, std::shared_ptr<internal::SessionLifetime> session,
       internal::Holds own, Revision opened)
      : handle(std::move(client)),
        participant(std::make_shared<internal::Participant>(std::move(session), std::move(own), opened)) {}

  internal::Task<Status> leave(const CallOptions& call) const {
    return owning(participant, participant->leave(Limit::of(call)));
  }

  const std::shared_ptr<internal::Handle> handle;
  const std::shared_ptr<internal::Participant> participant;
};

namespace internal {
namespace {

Task<Result<Presence>> enter_barrier(std::weak_ptr<Handle> client, std::weak_ptr<SessionLifetime> owner,
                                     std::shared_ptr<SessionSource> source, LockSpec spec, int count, Limit limit) {
  if (count < 1) co_return fail(Code::kInvalidArgument, spec.name + ": the participant count must be at least 1");
  auto live = co_await live_session(*source, spec, limit);
  if (!live) co_return fail(std::move(live.error()));
  SessionCore& session = **live;
  Holds own;
  Hold& hold = *own.emplace_back(spec.make_hold(*live, Turn()));
  const AnyStop ended{limit.stop, source->abandoned()};
  const AnyStop either{ended.token(), session.lost()};
  Status arrived = co_await session.core().releases().wait(spec.name, limit.with(either));
  Result<Revision> opened;
  if (arrived) opened = co_await enter_round(hold, count, limit.with(ended));
  const bool may_count = arrived && (opened || opened.error().outcome == Outcome::kMayHaveHappened);
  if (!opened) arrived = fail(std::move(opened.error()));
  if (hold.vanished().stop_requested()) arrived = hold.removed_by_others();
  Error error = Core::closed_error();
  if (!arrived && source->abandoned().stop_requested() && !limit.stopped()) {
    error = SessionLifetime::ended_error();
  } else if (!arrived || !session.held()) {
    error = co_await acquisition_error(session, spec, limit, arrived, std::string());
  } else if (auto handle = client.lock()) {
    auto lifetime = owner.lock();
    if (lifetime) co_return Access::make<Presence>(std::move(handle), std::move(lifetime), std::move(own), *opened);
    error = SessionLifetime::ended_error();
  }
  if (may_count) error.outcome = Outcome::kMayHaveHappened;
  co_return fail(std::move(error));
}

}  // namespace
}  // namespace internal

Presence::Presence(std::shared_ptr<Impl> impl) : impl_(std::move(impl)) {}
Presence::Presence(Presence&&) noexcept = default;
Presence& Presence::operator=(Presence&&) noexcept = default;
Presence::~Presence() = default;

std::stop_token Presence::lost() const { return impl_->participant->ownership().lost(); }
bool Presence::held() const { return impl_->participant->ownership().held(); }
Status Presence::leave(CallOptions call) { return block(impl_->participant->core(), impl_->leave(call)); }

void nonblocking::leave(Presence& presence, const CallOptions& call, Completion<void> done) {
  start(Access::impl(presence).participant->core(), Access::impl(presence).leave(call), std::move(done));
}

class DoubleBarrier::Impl {
 public:
  Impl(const Session& session, std::string name, int count)
      : handle_(Access::handle(session)),
        source_(Access::source(session)),
        lifetime_(Access::lifetime(session)),
        spec_{.name = std::move(name), .kind = internal::HoldKind::kPresence},
        count_(count) {}

  internal::Core& core() const { return *handle_->core(); }
  internal::Task<Result<Presence>> enter(const CallOptions& call) const {
    return internal::enter_barrier(handle_, lifetime_, source_, spec_, count_, Limit::of(call));
  }

 private:
  const std::shared_ptr<internal::Handle> handle_;
  const std::shared_ptr<internal::SessionSource> source_;
  const std::weak_ptr<internal::SessionLifetime> lifetime_;
  const internal::LockSpec spec_;
  const int count_;
};

DoubleBarrier::DoubleBarrier(const Session& session, std::string name, int count)
    : impl_(internal::make_homebound<Impl>(session, std::move(name), count)) {}

Result<Presence> DoubleBarrier::enter(CallOptions call) const { return block(impl_->core(), impl_->enter(call)); }

void nonblocking::enter(const DoubleBarrier& barrier, const CallOptions& call, Completion<Presence> done) {
  start(Access::impl(barrier).core(), Access::impl(barrier).enter(call), std::move(done));
}

}  // namespace v1
}  // namespace conclave
