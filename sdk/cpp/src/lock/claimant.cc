#include "lock/claimant.h"

#include <utility>

#include "client/calls/kv_tasks.h"
#include "lock/acquisition.h"
#include "lock/contenders.h"
#include "lock/holder_lookup.h"

namespace conclave::inline v1::internal {

namespace {

// Whether `key`, which is in the queue of `spec`, belongs to this kind of lock rather than to a nested name.
bool belongs_to(const LockSpec& spec, std::string_view key) {
  key.remove_prefix(spec.queue().size());
  if (spec.kind == HoldKind::kReadLock || spec.kind == HoldKind::kWriteLock) {
    if (!key.starts_with("read/") && !key.starts_with("write/")) return false;
    key.remove_prefix(key.find('/') + 1);
  }
  return key.find('/') == key.npos;
}

Result<std::vector<LockSpec>> checked(LockSpec spec) {
  if (auto valid = spec.check(); !valid) return fail(std::move(valid.error()));
  return std::vector<LockSpec>{std::move(spec)};
}

// Counts a pending asynchronous acquisition until the result is destroyed.
Result<std::shared_ptr<void>> admit_acquisition(const std::shared_ptr<SessionSource>& source, const LockSpec& spec) {
  std::shared_ptr<void> slot(nullptr, [source](std::nullptr_t) { --source->async_acquisitions(); });
  if (++source->async_acquisitions() <= kAsyncAcquisitionsMax) return slot;
  return fail(Code::kResourceExhausted, "cannot wait for " + quote_name(spec.name) + ": the session already has " +
                                            std::to_string(kAsyncAcquisitionsMax) +
                                            " pending asynchronous acquisitions");
}

// The earlier keys were not watched during the wait for the later ones.
Task<Status> confirm_keys(const Holds& holds, Limit limit) {
  Txn txn;
  for (const auto& hold : holds) txn.then(op::range({.key = hold->key(), .keys_only = true}));
  const auto read = co_await commit_txn(holds.front()->session().core(), txn, Effect::kNone, limit, Purpose::kRecipe);
  if (!read) co_return fail(read.error());
  for (std::size_t i = 0; i < holds.size(); ++i) {
    if (number(key_in(read->result, i).create_revision) != holds[i]->revision())
      co_return holds[i]->removed_by_others();
    holds[i]->existed_at(read->result.revision);
  }
  co_return Status();
}

std::string_view metric_result(const Result<Holds>& holds) {
  if (holds) return holds->empty() ? "busy" : "acquired";
  return holds.error().code == Code::kDeadlineExceeded ? "timeout" : "failed";
}

}  // namespace

Task<Result<std::shared_ptr<SessionCore>>> live_session(const SessionSource& source, const LockSpec& spec,
                                                        Limit limit) {
  auto session = co_await source.wait_live(limit);
  if (!session && session.error().code == Code::kDeadlineExceeded) co_return fail(spec.timeout(kSessionNotReopened));
  if (session && limit.stopped()) co_return fail(stopped_error());
  if (session && limit.expired()) co_return fail(spec.timeout(""));
  co_return session;
}

Claimant::Claimant(const Session& session, Result<std::vector<LockSpec>> specs)
    : handle_(Access::handle(session)),
      source_(Access::source(session)),
      lifetime_(Access::lifetime(session)),
      specs_(std::move(specs)) {}

Claimant::Claimant(const Session& session, LockSpec spec) : Claimant(session, checked(std::move(spec))) {}

Task<Result<Holds>> Claimant::holds(Mode mode, const LockOptions& options, std::string value) const {
  auto specs = specs_;
  if (specs) specs->front().value = std::move(value);
  if (options.max_hold && options.max_hold->count() <= 0)
    specs = fail(Code::kInvalidArgument, "max_hold must be positive");
  const CallOptions call{.timeout = options.timeout, .stop = options.stop};
  return run(source_, std::move(specs), mode,
             mode == Mode::kWait ? Limit::of(call) : Limit(call, core().call_timeout()));
}

Task<Result<Holds>> Claimant::run(std::shared_ptr<SessionSource> source, Result<std::vector<LockSpec>> specs, Mode mode,
                                  Limit limit) {
  if (!specs) co_return fail(std::move(specs.error()));
  const LockSpec& first = specs->front();
  const Driver driver = co_await current_driver();
  const auto slot = driver == Driver::kCaller ? Result<std::shared_ptr<void>>() : admit_acquisition(source, first);
  if (!slot) co_return fail(slot.error());

  const TimePoint began_at = BootClock::now();
  const AnyStop either{limit.stop, source->abandoned()};
  Result<Holds> holds;
  while (true) {
    auto session = co_await live_session(*source, first, limit.with(either));
    if (!session) {
      holds = fail(std::move(session.error()));
      break;
    }
    holds = co_await on_lease(*session, *specs, mode, limit.with(either));
    if (holds || ((*session)->held() && !source->requeues_after(holds.error()))) break;
  }
  if (!holds && holds.error().code == Code::kCancelled && source->abandoned().stop_requested() && !limit.stopped())
    holds = fail(SessionLifetime::ended_error());
  source->core().metrics().waited(metric_kind(first.kind), metric_result(holds), BootClock::now() - began_at);
  co_return std::move(holds);
}

Task<Result<Holds>> Claimant::on_lease(std::shared_ptr<SessionCore> session, const std::vector<LockSpec>& specs,
                                       Mode mode, Limit limit) {
  Holds holds;
  TimePoint confirm_after = kNever;
  for (const LockSpec& spec : specs) {
    Result<std::unique_ptr<Hold>> hold;
    if (spec.acquire != nullptr) {
      hold = co_await spec.acquire(session, spec, mode == Mode::kWait, limit);
    } else if (mode == Mode::kWait) {
      hold = co_await acquire_hold(session, spec, limit, nullptr);
    } else {
      hold = co_await try_hold(session, spec, limit);
    }
    if (!hold) co_return fail(std::move(hold.error()));
    if (!*hold) co_return Holds();
    holds.push_back(std::move(*hold));
    confirm_after = std::min(confirm_after, after(kWatchKeyAfter));
  }
  if (holds.size() == 1 || BootClock::now() < confirm_after) co_return std::move(holds);
  const AnyStop either{limit.stop, session->lost()};
  const Status confirmed = co_await confirm_keys(holds, limit.with(either));
  if (confirmed && session->held()) co_return std::move(holds);
  Error error = co_await acquisition_error(*session, specs.back(), limit, confirmed, std::string());
  co_return fail(std::move(error));
}

Result<std::vector<KeyValue>> Claimant::read_queue(const CallOptions& call, std::int64_t limit) const {
  if (!specs_) return fail(specs_.error());
  if (core().closed()) return fail(core().why_closed());
  const LockSpec& spec = specs_->front();
  const Limit until(call, core().call_timeout());
  if (auto released = block(core(), core().releases().wait(spec.name, until)); !released)
    return fail(std::move(released.error()));
  auto found = block(core(), read_oldest_keys(core(), spec.queue(), limit, until));
  if (!found) return fail(std::move(found.error()));
  std::vector<KeyValue>& keys = found->kvs;
  if (keys.empty()) return keys;
  if (is_data_key(keys.front())) return fail(blocked_by_data_key(spec.name, keys.front()));
  if (!belongs_to(spec, keys.front().key))
    return fail(Code::kFailedPrecondition, quote_name(keys.front().key) + " belongs to a name nested under " +
                                               quote_name(spec.name) + ", or to another kind of lock");
  return std::move(keys);
}

Result<std::vector<Contender>> Claimant::contenders(const CallOptions& call) const {
  auto keys = read_queue(call, 0);
  if (!keys) return fail(std::move(keys.error()));
  const LockSpec& spec = specs_->front();
  std::vector<Contender> all;
  for (const KeyValue& kv : *keys) {
    if (is_data_key(kv) || is_marker_key(kv) || !belongs_to(spec, kv.key)) continue;
    Contender contender = decode_contender(kv);
    contender.shared = kv.key.starts_with(spec.name + "/read/");
    all.push_back(std::move(contender));
  }
  mark_holders(all, static_cast<std::size_t>(spec.limit));
  return all;
}

}  // namespace conclave::inline v1::internal
