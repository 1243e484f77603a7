#include "client/identity/settle.h"

#include <memory>
#include <utility>

#include "client/calls/waits.h"
#include "client/core.h"
#include "client/identity/envelope.h"

namespace conclave::inline v1::internal {

namespace {

constexpr std::chrono::milliseconds kCloseWaitsForSettling{500};
constexpr std::chrono::milliseconds kHurriedAttempt{50};  // fits three times into the wait of a client's destructor

// The member in use has probably stalled, and the process may be about to exit. The first call therefore moves on to
// other members and connections long before a failover would. Its attempts overlap, because the link may be slow.
Task<void> settle_until_confirmed(Core& core) {
  Backoff backoff;
  for (bool hurried = true; core.identity().continue_settling(); hurried = false) {
    CallPolicy policy(Purpose::kCleanup, after(hurried ? kCloseWaitsForSettling : core.call_timeout()));
    if (hurried) policy.attempt_max = kHurriedAttempt;
    policy.attempts_overlap = hurried;
    const Status settled = co_await settle_abandoned(core, policy, std::stop_token());
    if (settled || hurried) continue;
    const Status paused = co_await pause_for(core, backoff.next(), Limit());
    if (!paused) co_return;
  }
}

}  // namespace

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
  if (reply || reply.error().code == Code::kOutOfRange) {  // or a later write has raised the floor
    identity.settled(*ticket);
  } else if (reply.error().detail.cause == ErrorCause::kUnknownClient) {
    identity.forgotten(*ticket);
  } else {
    co_return fail(std::move(reply.error()));
  }
  co_return Status();
}

void settle_in_background(Core& core) {
  if (core.ended() || !core.identity().begin_settling()) return;
  const auto busy = std::make_shared<std::shared_ptr<void>>(core.busy());
  core.loop().at(after(kCloseWaitsForSettling), [weak = std::weak_ptr(busy)] {
    if (const auto held = weak.lock()) held->reset();
  });
  core.spawn(owning(busy, settle_until_confirmed(core)));
}

}  // namespace conclave::inline v1::internal
