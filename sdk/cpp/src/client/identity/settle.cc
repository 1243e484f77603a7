#include "client/identity/settle.h"

#include <array>
#include <memory>
#include <utility>

#include "client/calls/waits.h"
#include "client/core.h"
#include "client/identity/envelope.h"

namespace conclave::inline v1::internal {

namespace {

constexpr std::chrono::milliseconds kCloseWaitsForSettling{500};
// The first fits three times into the wait of a client's destructor. The second is for slower links.
constexpr std::array kHurriedAttempts{std::chrono::milliseconds(50), std::chrono::milliseconds(150)};

// The member in use has probably stalled, and the process may be about to exit. The first calls therefore move on to
// other members and connections long before a failover would.
Task<void> settle_until_confirmed(Core& core) {
  Backoff backoff;
  for (std::size_t round = 0; core.identity().continue_settling(); ++round) {
    const bool hurried = round < kHurriedAttempts.size();
    CallPolicy policy(Purpose::kCleanup, after(hurried ? 3 * kHurriedAttempts[round] : core.call_timeout()));
    if (hurried) policy.attempt_max = kHurriedAttempts[round];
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
