#include "lock/acquisition.h"

#include <utility>

#include "client/calls/waits.h"
#include "lock/holder_lookup.h"
#include "lock/waiter.h"
#include "watch/changes.h"
#include "watch/scoped_watch.h"

namespace conclave::inline v1::internal {

namespace {

Task<Result<Waiter::Next>> watch_for_turn(Waiter& waiter, Hold& hold, const Limit& limit) {
  const AnyStop either{limit.stop, hold.vanished()};
  const auto events = std::make_shared<WatchCore>(hold.session().core().shared_from_this(), waiter.watch());
  const ScopedWatch watch(events);
  while (true) {
    auto batch = co_await next_or_gap(*events, limit.with(either));
    if (hold.vanished().stop_requested()) co_return fail(hold.removed_by_others().error());
    if (!batch) co_return fail(std::move(batch.error()));
    const Waiter::Next next = waiter.on_batch(*batch);
    // Between two streams, a restore may have removed the waiter's key without an event. Only a read shows that.
    if (next == Waiter::Next::kAcquired && events->was_resumed()) co_return Waiter::Next::kRequest;
    if (next != Waiter::Next::kWatch) co_return next;
  }
}

Task<Status> drive_waiter(Waiter& waiter, Hold& hold, HolderLookup& holder, Limit limit, std::function<void()> queued) {
  Result<Waiter::Next> next = Waiter::Next::kRequest;
  while (next == Waiter::Next::kRequest) {
    auto result = co_await hold.run(waiter.request(), limit);
    next = result ? waiter.on_response(*result) : fail(std::move(result.error()));
    if (next && queued && hold.revision() != 0) std::exchange(queued, nullptr)();
    if (next != Waiter::Next::kWatch) continue;
    holder.schedule();
    next = co_await watch_for_turn(waiter, hold, limit);
  }
  co_return next ? Status() : fail(std::move(next.error()));
}

// Readers do not wait here: they do not compete, and those that arrive together must be admitted together.
Task<Result<Turn>> wait_in_session(SessionCore& session, const LockSpec& spec, HolderLookup& holder, Limit limit) {
  if (spec.kind == HoldKind::kReadLock) co_return Turn();
  Turn turn = spec.shares_key() ? session.queue().enter(spec.name)
                                : session.waiters().enter(spec.queue(), spec.waiting_keys_max());
  if (turn.reached.stop_requested()) co_return turn;
  holder.schedule();
  Status reached = co_await wait_for(session.core(), turn.reached, limit);
  if (!reached) co_return fail(std::move(reached.error()));
  co_return turn;
}

}  // namespace

Task<Error> acquisition_error(SessionCore& session, const LockSpec& spec, const Limit& limit, Status cause,
                              std::string detail) {
  if (!session.held()) co_return co_await session.loss();
  if (!cause && cause.error().code != Code::kCancelled && cause.error().code != Code::kDeadlineExceeded)
    co_return std::move(cause.error());
  co_return limit.stopped() ? stopped_error() : spec.timeout(detail);
}

Task<Result<std::unique_ptr<Hold>>> acquire_hold(std::shared_ptr<SessionCore> session, const LockSpec& spec,
                                                 Limit limit, std::function<void()> queued) {
  const AnyStop either{limit.stop, session->lost()};
  HolderLookup holder(session, spec, limit.deadline);
  auto turn = co_await wait_in_session(*session, spec, holder, limit.with(either));
  Status acquired;
  std::string blocker;
  std::unique_ptr<Hold> hold;
  if (!turn) {
    acquired = fail(std::move(turn.error()));
    blocker = holder.describe_local_wait();
  } else {
    hold = spec.make_hold(session, spec.shares_key() ? std::move(*turn) : Turn());
    const auto waiter = make_waiter(*hold);
    acquired = co_await drive_waiter(*waiter, *hold, holder, limit.with(either), std::move(queued));
    if (acquired && session->held()) co_return std::move(hold);
    blocker = holder.describe(waiter->blocker());
  }
  Error error = co_await acquisition_error(*session, spec, limit, acquired, blocker);
  co_return fail(std::move(error));
}

Task<Result<std::unique_ptr<Hold>>> try_hold(std::shared_ptr<SessionCore> session, const LockSpec& spec, Limit limit) {
  const AnyStop either{limit.stop, session->lost()};
  Status tried = co_await session->core().releases().wait(spec.name, limit.with(either));
  const std::string detail = tried ? "" : "the cluster has not confirmed an earlier release";
  if (tried) {
    std::optional<Turn> turn = spec.shares_key() ? session->queue().try_enter(spec.name) : Turn();
    if (!turn) co_return std::unique_ptr<Hold>();
    auto hold = spec.make_hold(session, std::move(*turn));
    const auto waiter = make_waiter(*hold);
    auto acquired = co_await waiter->try_acquire(limit.with(either));
    if (acquired && session->held()) co_return *acquired ? std::move(hold) : nullptr;
    if (!acquired) tried = fail(std::move(acquired.error()));
  }
  Error error = co_await acquisition_error(*session, spec, limit, tried, detail);
  co_return fail(std::move(error));
}

}  // namespace conclave::inline v1::internal
