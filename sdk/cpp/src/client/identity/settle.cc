#include "client/identity/settle.h"

#include <algorithm>
#include <atomic>
#include <memory>
#include <utility>

#include "client/calls/waits.h"
#include "client/core.h"
#include "client/identity/envelope.h"
#include "runtime/blocking.h"

namespace conclave::inline v1::internal {

namespace {

constexpr std::chrono::seconds kReleaseInterval{5};  // the timeout of a background release, and the pause if it fails
constexpr int kFailedReleasesMax = 30;      // then the next write or the end of the client releases the results
constexpr int kClosingReleaseAttempts = 3;  // each can become a log entry
constexpr std::chrono::milliseconds kHurriedDelay{40};  // fits three attempts into the wait of a client's destructor

// The member in use has probably stalled, and the process may be about to exit. The first call therefore moves on to
// other members and connections long before a failover would.
Task<void> settle_until_confirmed(Core& core) {
  Backoff backoff;
  for (bool hurried = true; core.identity().continue_settling(); hurried = false) {
    CallPolicy policy(Purpose::kCleanup, after(hurried ? kCloseWaitsForSettling : core.call_timeout()));
    if (hurried) policy.first_delay = kHurriedDelay;
    const Status settled = co_await settle_abandoned(core, policy, std::stop_token());
    if (settled || hurried) continue;
    const Status paused = co_await pause_for(core, backoff.next(), Limit());
    if (!paused) co_return;
  }
}

struct ReleaseCall {
  std::stop_source ended;
  std::atomic<bool> succeeded{false};
};

// The call is not reported to on_call. A program that makes only blocking calls does not expect that hook on another
// thread, nor while it destroys the client.
std::shared_ptr<ReleaseCall> start_release(Core& core, const Ticket& ticket, const CallPolicy& policy) {
  auto call = std::make_shared<ReleaseCall>();
  Done done = [&core, ticket, call](const Result<Reply>& reply) {
    call->succeeded = record_abandonment(core.identity(), ticket, reply).has_value();
    call->ended.request_stop();
  };
  core.start(abandon_request(ticket), policy, std::move(done), Reporting::kOff);
  return call;
}

Task<void> release_after_idling(Core& core) {
  Identity& identity = core.identity();
  TimePoint retry_at{};
  for (int failures = 0; identity.continue_releasing(failures < kFailedReleasesMax && !core.closed());) {
    const auto delay = std::max(identity.idle_from(), retry_at) - BootClock::now();
    if (delay > std::chrono::nanoseconds::zero()) {
      const Status paused = co_await pause_for(core, delay, Limit());
      if (!paused) co_return;
      continue;
    }
    const std::optional<Ticket> ticket = identity.take_release();
    if (!ticket) continue;
    const auto call = start_release(core, *ticket, CallPolicy(Purpose::kRecipe, after(kReleaseInterval)));
    const Status ended = co_await wait_for(core, call->ended.get_token(), Limit());
    if (!ended) co_return;
    if (call->succeeded) continue;
    ++failures;
    retry_at = after(kReleaseInterval);
  }
}

}  // namespace

Status record_abandonment(Identity& identity, const Ticket& ticket, const Result<Reply>& reply) {
  if (reply || reply.error().code == Code::kOutOfRange) {  // or a later write has raised the floor
    identity.settled(ticket);
  } else if (reply.error().detail.cause == ErrorCause::kUnknownClient) {
    identity.forgotten(ticket);
  } else {
    return fail(reply.error());
  }
  return {};
}

Task<Status> settle_abandoned(Core& core, CallPolicy policy, std::stop_token stop) {
  Identity& identity = core.identity();
  const std::optional<Ticket> ticket = identity.unsettled();
  if (!ticket) co_return Status();
  auto reply = co_await send_request(core, abandon_request(*ticket), policy, stop);
  if (!reply && reply.error().detail.cause == ErrorCause::kNoSuchRoute) {
    identity.doubt();
    reply = co_await send_request(core, registration_request(), policy, stop);
    if (reply && !identity.supported()) co_return Status();
    if (reply) reply = co_await send_request(core, abandon_request(*ticket), policy, stop);
  }
  co_return record_abandonment(identity, *ticket, reply);
}

void settle_in_background(Core& core) {
  if (core.ended() || !core.identity().begin_settling()) return;
  const auto busy = std::make_shared<std::shared_ptr<void>>(core.busy());
  core.loop().at(after(kCloseWaitsForSettling), [weak = std::weak_ptr(busy)] {
    if (const auto held = weak.lock()) held->reset();
  });
  core.spawn(owning(busy, settle_until_confirmed(core)));
}

void release_results_when_idle(Core& core) {
  if (!core.closed() && core.identity().begin_releasing()) core.spawn(release_after_idling(core));
}

bool release_results_now(Core& core, const Limit& limit) {
  if (limit.expired() || limit.stopped()) return false;
  const std::optional<Ticket> ticket = core.identity().take_release();
  if (!ticket) return false;
  CallPolicy policy(Purpose::kCleanup, limit.deadline);
  policy.first_delay =
      std::max<std::chrono::nanoseconds>((limit.deadline - BootClock::now()) / kClosingReleaseAttempts, kHurriedDelay);
  (void)run_blocking(wait_for(core, start_release(core, *ticket, policy)->ended.get_token(), limit));
  return true;
}

}  // namespace conclave::inline v1::internal
