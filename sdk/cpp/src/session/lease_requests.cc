#include "session/lease_requests.h"

#include <algorithm>
#include <utility>

#include "codec/codec.h"
#include "runtime/random.h"

namespace conclave::inline v1::internal {

namespace {
constexpr std::chrono::milliseconds kLeaseAttemptMin{300};
constexpr std::chrono::seconds kRevokeMin{10};
constexpr std::chrono::seconds kRevokeTtlMax{86400};  // a longer TTL does not prolong the retries
}  // namespace

LeaseId random_lease_id() {
  return LeaseId{static_cast<std::int64_t>(random_number() >> 1 | 1)};  // positive, never zero
}

std::string lease_name(LeaseId lease) { return hex(static_cast<std::uint64_t>(number(lease))); }

Json lease_body(LeaseId lease) { return Json::object().set("ID", int64(number(lease))); }

Json grant_body(LeaseId lease, std::chrono::seconds ttl) { return lease_body(lease).set("TTL", int64(ttl.count())); }

// The client chooses the ID, so a grant without a response can be repeated: "already exists" then means granted.
Result<GrantedLease> request_grant(Core& core, std::chrono::seconds ttl, TimePoint deadline,
                                   const std::stop_token& stop) {
  const LeaseId lease = random_lease_id();
  const auto send = [&](const char* path, const Json& body) {
    return core.call({.path = path, .body = body.dump(), .effect = Effect::kIdempotent, .deadline = deadline}, stop);
  };
  auto reply = send(path::kLeaseGrant, grant_body(lease, ttl));
  const bool may_exist = reply || reply.error().outcome == Outcome::kMayHaveHappened;
  std::int64_t granted = reply ? reply->json["TTL"].integer() : 0;
  if (!reply && may_exist && reply.error().detail.cause == ErrorCause::kLeaseExists) {
    reply = send(path::kLeaseKeepAlive, lease_body(lease));
    granted = reply ? reply->json["result"]["TTL"].integer() : 0;
  }
  if (granted > 0) return GrantedLease{{lease, std::chrono::seconds(granted)}, reply->sent_at};
  if (may_exist) revoke_lease_in_background(core, lease, ttl);
  if (!reply) return fail(std::move(reply.error()));
  return fail(Code::kUnavailable, "the lease was granted but is gone already");
}

Request lease_request(const char* path, LeaseId lease, std::chrono::seconds ttl, TimePoint deadline) {
  const std::chrono::milliseconds millis = ttl;
  return {.path = path,
          .body = lease_body(lease).dump(),
          .effect = Effect::kIdempotent,
          .deadline = deadline,
          .attempt_max = std::max(millis / 6, kLeaseAttemptMin),
          .pause_max = std::max(millis / 20, std::chrono::milliseconds(50)),
          .budgeted = false};
}

void revoke_lease_in_background(Core& core, LeaseId lease, std::chrono::seconds ttl, std::shared_ptr<void> pending) {
  ttl = std::min(ttl, kRevokeTtlMax);
  Request revoke = lease_request(path::kLeaseRevoke, lease, ttl, after(std::max(2 * ttl, kRevokeMin)));
  revoke.background = true;
  core.start(std::move(revoke), [busy = core.busy(), pending = std::move(pending)](const Result<Reply>&) {});
}

}  // namespace conclave::inline v1::internal
