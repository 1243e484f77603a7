#include "session/lease_requests.h"

#include <algorithm>
#include <utility>

#include "client/calls/waits.h"
#include "client/login.h"
#include "codec/codec.h"
#include "runtime/random.h"

namespace conclave::inline v1::internal {

namespace {

constexpr std::chrono::milliseconds kLeaseAttemptMin{300};
constexpr std::chrono::seconds kRevokeMin{10};
constexpr std::chrono::seconds kRevokeTtlMax{86400};  // a longer TTL does not prolong the retries

LeaseId random_lease_id() {
  return LeaseId{static_cast<std::int64_t>(random_number() >> 1 | 1)};  // positive, never zero
}

// `busy` makes a closing client wait.
Task<void> revoke_until_gone(Core& core, LeaseId lease, CallPolicy policy, std::shared_ptr<void> pending,
                             [[maybe_unused]] std::shared_ptr<void> busy) {
  CleanupRetries retries(core, "revoke lease " + lease_name(lease));
  while (true) {
    const auto reply =
        co_await send_request(core, lease_request(method::kLeaseRevoke, lease), policy, std::stop_token());
    if (reply || reply.error().code == Code::kNotFound || BootClock::now() >= policy.deadline) co_return;
    if (!Login::caused(reply.error())) pending = nullptr;  // a missing permission must not delay unrelated locks
    const Status paused = co_await retries.after(reply.error());
    if (!paused) co_return;
  }
}

}  // namespace

std::string lease_name(LeaseId lease) { return hex(static_cast<std::uint64_t>(number(lease))); }

Json lease_body(LeaseId lease) { return Json::object().set("ID", int64(number(lease))); }

Result<Request> lease_request(const Method& method, LeaseId lease) {
  return json_request(method, lease_body(lease), Effect::kIdempotent);
}

CallPolicy paced_for_ttl(Purpose purpose, std::chrono::milliseconds ttl, TimePoint deadline) {
  CallPolicy policy(purpose, deadline);
  policy.delay_max = std::max(ttl / 6, kLeaseAttemptMin);
  policy.pause_max = std::max(ttl / 20, std::chrono::milliseconds(50));
  return policy;
}

Task<Result<GrantedLease>> request_grant(Core& core, std::chrono::seconds ttl, Limit limit, Urgency urgency) {
  const LeaseId lease = random_lease_id();
  const CallPolicy policy = urgency == Urgency::kUrgent ? paced_for_ttl(Purpose::kRecipe, ttl, limit.deadline)
                                                        : CallPolicy(Purpose::kApplication, limit.deadline);
  auto grant = json_request(method::kLeaseGrant, lease_body(lease).set("TTL", int64(ttl.count())), Effect::kIdempotent);
  grant->linearizable = true;
  auto reply = co_await send_request(core, std::move(grant), policy, limit.stop);
  const bool may_exist = reply || reply.error().outcome == Outcome::kMayHaveHappened;
  // "Already exists" after an attempt without a response means granted. A keepalive then obtains the TTL.
  const bool confirming = !reply && may_exist && reply.error().detail.cause == ErrorCause::kLeaseExists;
  if (confirming)
    reply = co_await send_request(core, lease_request(method::kLeaseKeepAlive, lease), policy, limit.stop);
  if (reply) {
    const std::chrono::seconds granted((confirming ? reply->json["result"] : reply->json)["TTL"].integer());
    if (granted.count() > 0) co_return GrantedLease{{lease, granted}, reply->sent_at};
    reply = fail(Code::kUnavailable, "the lease was granted but is gone already");
  }
  if (may_exist && urgency == Urgency::kOrdinary) revoke_lease_in_background(core, lease, ttl);
  co_return fail(std::move(reply.error()));
}

void revoke_lease_in_background(Core& core, LeaseId lease, std::chrono::seconds ttl, std::shared_ptr<void> pending) {
  ttl = std::min(ttl, kRevokeTtlMax);
  const CallPolicy policy = paced_for_ttl(Purpose::kCleanup, ttl, after(std::max(2 * ttl, kRevokeMin)));
  core.spawn(revoke_until_gone(core, lease, policy, std::move(pending), core.busy()));
}

Task<Status> CleanupRetries::after(const Error& error) {
  if (core_.ended()) co_return fail(Core::closed_error());
  if (!std::exchange(warned_, true))
    core_.log_exactly(LogLevel::kWarning, "cannot " + action_ + "; retrying: " + to_string(error));
  co_return co_await pause_for(core_, backoff_.next(), Limit());
}

}  // namespace conclave::inline v1::internal
