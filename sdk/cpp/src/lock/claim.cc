#include "lock/claim.h"

#include <optional>
#include <utility>

#include "codec/codec.h"
#include "lock/contenders.h"
#include "lock/holder_lookup.h"
#include "lock/waiter.h"
#include "watch/watch_core.h"

namespace conclave::inline v1::internal {

namespace {

// Why a wait ended early: the session was lost, the caller stopped it, or its time is up.
Error wait_ended(SessionCore& session, const LockSpec& spec, const std::stop_token& stop,
                 const std::string& holder = {}) {
  if (!session.held()) return session.loss();
  if (stop.stop_requested()) return {.code = Code::kCancelled, .message = "stopped by the caller"};
  return spec.timeout(holder);
}

// The outcome of these becomes "nothing happened", because a key that was left behind is removed in the background.
bool is_interruption(const Error& error) {
  return error.code == Code::kCancelled || error.code == Code::kDeadlineExceeded;
}

Result<Waiter::Next> watch_for_turn(Waiter& waiter, Core& core, TimePoint deadline, const std::stop_token& stop) {
  const auto watch = std::make_shared<WatchCore>(core.shared_from_this(), waiter.watch());
  watch->start();
  Result<Waiter::Next> next = Waiter::Next::kWatch;
  while (next == Waiter::Next::kWatch)
    next = watch->next(deadline, stop).map([&waiter](const WatchBatch& batch) { return waiter.on_batch(batch); });
  watch->end({.code = Code::kCancelled, .message = "no longer waited for"});
  return next;
}

Status drive_waiter(Waiter& waiter, Hold& hold, HolderLookup& holder, TimePoint deadline, const std::stop_token& stop,
                    std::function<void()> queued) {
  while (true) {
    auto result = hold.run(waiter.request(), deadline, stop);
    if (!result) return fail(std::move(result.error()));
    auto next = waiter.on_response(*result);
    if (!next) return fail(std::move(next.error()));
    if (queued && hold.revision() != 0) std::exchange(queued, nullptr)();
    if (*next == Waiter::Next::kAcquired) return {};
    if (*next == Waiter::Next::kRequest) continue;
    holder.schedule();
    const AnyStop either{stop, hold.vanished()};
    auto turn = watch_for_turn(waiter, hold.session().core(), deadline, either.token());
    if (hold.vanished().stop_requested()) return hold.removed_by_others();
    if (!turn) return fail(std::move(turn.error()));
    if (*turn == Waiter::Next::kAcquired) return {};
  }
}

Result<std::unique_ptr<Hold>> try_hold(const std::shared_ptr<SessionCore>& session, const LockSpec& spec,
                                       TimePoint deadline, const std::stop_token& stop) {
  const AnyStop either{stop, session->lost()};
  if (!session->group().wait_for_releases(spec.name, deadline, either.token()))
    return fail(wait_ended(*session, spec, stop, "the cluster has not confirmed an earlier release"));
  const LocalQueue::Ticket ticket = spec.queues_locally() ? session->queue().try_enter(spec.name) : 0;
  if (spec.queues_locally() && ticket == 0) return nullptr;
  auto hold = spec.make_hold(session, ticket);
  auto acquired = make_waiter(spec, *hold)->try_acquire(deadline, either.token());
  if (!acquired && !is_interruption(acquired.error())) return fail(std::move(acquired.error()));
  if (!acquired || !session->held()) return fail(wait_ended(*session, spec, stop));
  if (!*acquired) return nullptr;
  return hold;
}

// Whether `key`, which is in the queue of `spec`, belongs to this kind of lock rather than to a nested name.
bool belongs_to(const LockSpec& spec, std::string_view key) {
  key.remove_prefix(spec.queue().size());
  if (spec.kind == HoldKind::kReadLock || spec.kind == HoldKind::kWriteLock) {
    if (!key.starts_with("read/") && !key.starts_with("write/")) return false;
    key.remove_prefix(key.find('/') + 1);
  }
  return key.find('/') == key.npos;
}

}  // namespace

Result<std::unique_ptr<Hold>> acquire_hold(const std::shared_ptr<SessionCore>& session, const LockSpec& spec,
                                           TimePoint deadline, const std::stop_token& stop,
                                           const std::function<void()>& queued) {
  if (stop.stop_requested() || !session->held() || deadline <= BootClock::now())
    return fail(wait_ended(*session, spec, stop));
  const AnyStop either{stop, session->lost()};
  LocalQueue& local = session->queue();
  const LocalQueue::Ticket ticket = spec.queues_locally() ? local.enter(spec.name) : 0;
  auto hold = spec.make_hold(session, ticket);
  HolderLookup holder(session, spec, deadline);
  if (ticket != 0 && !local.is_first(spec.name, ticket)) {
    holder.schedule();
    if (!local.wait(spec.name, ticket, deadline, either.token()))
      return fail(wait_ended(*session, spec, stop, holder.describe_local_wait()));
  }
  const auto waiter = make_waiter(spec, *hold);
  auto acquired = drive_waiter(*waiter, *hold, holder, deadline, either.token(), queued);
  if (acquired && session->held()) return hold;
  if (!acquired && !is_interruption(acquired.error()) && session->held()) return fail(std::move(acquired.error()));
  return fail(wait_ended(*session, spec, stop, holder.describe(waiter->blocker())));
}

Claim::Claim(const Session& session, LockSpec spec)
    : handle_(Access::handle(session)), source_(SessionAccess::source(session)), spec_(std::move(spec)) {}

Result<std::shared_ptr<SessionCore>> Claim::live_session(TimePoint deadline, const std::stop_token& stop) const {
  if (auto checked = spec_.check(); !checked) return fail(std::move(checked.error()));
  auto session = source_->wait_live(deadline, stop);
  if (!session && session.error().code == Code::kDeadlineExceeded) return fail(spec_.timeout(kSessionNotReopened));
  if (session && (stop.stop_requested() || deadline <= BootClock::now()))
    return fail(wait_ended(**session, spec_, stop));
  return session;
}

Result<std::unique_ptr<Hold>> Claim::on_live_session(TimePoint deadline, const std::stop_token& stop,
                                                     const Attempt& attempt) const {
  while (true) {
    auto session = live_session(deadline, stop);
    if (!session) return fail(std::move(session.error()));
    auto hold = attempt(*session);
    if (hold || ((*session)->held() && !source_->requeues_after(hold.error()))) return hold;
  }
}

Result<std::unique_ptr<Hold>> Claim::wait(const CallOptions& call, std::string value) const {
  const TimePoint deadline = deadline_of(call, std::nullopt);
  LockSpec spec = spec_;
  spec.value = std::move(value);
  return on_live_session(deadline, call.stop,
                         [&](const auto& session) { return acquire_hold(session, spec, deadline, call.stop); });
}

Result<std::unique_ptr<Hold>> Claim::try_now(const CallOptions& call) const {
  const TimePoint deadline = deadline_of(call, source_->core().call_timeout());
  return on_live_session(deadline, call.stop,
                         [&](const auto& session) { return try_hold(session, spec_, deadline, call.stop); });
}

Result<std::unique_ptr<Hold>> Claim::wait_with(const CallOptions& call, const Arrive& arrive) const {
  const TimePoint deadline = deadline_of(call, std::nullopt);
  auto live = live_session(deadline, call.stop);
  if (!live) return fail(std::move(live.error()));
  SessionCore& session = **live;
  auto hold = spec_.make_hold(*live, 0);
  const AnyStop either{call.stop, session.lost(), hold->vanished()};
  auto arrived = session.group().wait_for_releases(spec_.name, deadline, either.token());
  if (arrived) arrived = arrive(*hold, deadline);
  if (hold->vanished().stop_requested()) arrived = hold->removed_by_others();
  if (!arrived && !is_interruption(arrived.error())) return fail(std::move(arrived.error()));
  if (!arrived || !session.held()) return fail(wait_ended(session, spec_, call.stop));
  return hold;
}

Result<std::vector<KeyValue>> Claim::read_queue(const CallOptions& call, std::int64_t limit) const {
  Core& core = source_->core();
  if (core.closed()) return fail(core.why_closed());
  const TimePoint deadline = deadline_of(call, core.call_timeout());
  if (auto released = source_->first()->group().wait_for_releases(spec_.name, deadline, call.stop); !released)
    return fail(std::move(released.error()));
  RangeOptions range = oldest_key(spec_.queue());
  range.limit = limit;
  auto reply = core.call(path::kRange, encode_range(range, core.keys()), Effect::kNone, rest_of(deadline, call.stop));
  if (!reply) return fail(std::move(reply.error()));
  auto keys = decode_range(reply->json, core.keys()).kvs;
  if (keys.empty()) return keys;
  if (is_data_key(keys.front())) return fail(blocked_by_data_key(spec_.name, keys.front()));
  if (!belongs_to(spec_, keys.front().key))
    return fail(Code::kFailedPrecondition, quote_name(keys.front().key) + " belongs to a name nested under " +
                                               quote_name(spec_.name) + ", or to another kind of lock");
  return keys;
}

Result<std::vector<Contender>> Claim::contenders(const CallOptions& call) const {
  if (auto checked = spec_.check(); !checked) return fail(std::move(checked.error()));
  auto keys = read_queue(call, 0);
  if (!keys) return fail(std::move(keys.error()));
  std::vector<Contender> all;
  for (const KeyValue& kv : *keys) {
    if (is_data_key(kv) || is_marker_key(kv) || !belongs_to(spec_, kv.key)) continue;
    Contender contender = decode_contender(kv);
    contender.shared = kv.key.starts_with(spec_.name + "/read/");
    all.push_back(std::move(contender));
  }
  mark_holders(all, static_cast<std::size_t>(spec_.limit));
  return all;
}

}  // namespace conclave::inline v1::internal
