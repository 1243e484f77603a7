#include "session/lease_requests.h"

#include <algorithm>
#include <utility>

#include "codec/codec.h"
#include "runtime/random.h"
#include "session/cleanup.h"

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

Request grant_request(LeaseId lease, std::chrono::seconds ttl, TimePoint deadline, bool confirming) {
  Json body = lease_body(lease);
  if (!confirming) body.set("TTL", int64(ttl.count()));
  const char* const method = confirming ? path::kLeaseKeepAlive : path::kLeaseGrant;
  return {.path = method, .body = body.dump(), .effect = Effect::kIdempotent, .deadline = deadline};
}

bool may_have_granted(const Result<Reply>& reply) {
  return reply || reply.error().outcome == Outcome::kMayHaveHappened;
}

bool grant_needs_confirming(const Result<Reply>& reply) {
  return !reply && may_have_granted(reply) && reply.error().detail.cause == ErrorCause::kLeaseExists;
}

Result<GrantedLease> decode_grant(LeaseId lease, const Result<Reply>& reply, bool confirming) {
  if (!reply) return fail(reply.error());
  const std::chrono::seconds ttl((confirming ? reply->json["result"] : reply->json)["TTL"].integer());
  if (ttl.count() <= 0) return fail(Code::kUnavailable, "the lease was granted but is gone already");
  return GrantedLease{{lease, ttl}, reply->sent_at};
}

Result<GrantedLease> request_grant(Core& core, std::chrono::seconds ttl, TimePoint deadline,
                                   const std::stop_token& stop) {
  const LeaseId lease = random_lease_id();
  auto reply = core.call(grant_request(lease, ttl, deadline, false), stop);
  const bool confirming = grant_needs_confirming(reply);
  if (confirming) reply = core.call(grant_request(lease, ttl, deadline, true), stop);
  auto granted = decode_grant(lease, reply, confirming);
  if (!granted && (confirming || may_have_granted(reply))) revoke_lease_in_background(core, lease, ttl);
  return granted;
}

Request paced_for_ttl(Request request, std::chrono::seconds ttl) {
  const std::chrono::milliseconds millis = ttl;
  request.attempt_max = std::max(millis / 6, kLeaseAttemptMin);
  request.pause_max = std::max(millis / 20, std::chrono::milliseconds(50));
  request.budgeted = false;
  return request;
}

Request lease_request(const char* path, LeaseId lease, std::chrono::seconds ttl, TimePoint deadline) {
  return paced_for_ttl(
      {.path = path, .body = lease_body(lease).dump(), .effect = Effect::kIdempotent, .deadline = deadline}, ttl);
}

void revoke_lease_in_background(Core& core, LeaseId lease, std::chrono::seconds ttl, std::shared_ptr<void> pending) {
  ttl = std::min(ttl, kRevokeTtlMax);
  Request revoke = lease_request(path::kLeaseRevoke, lease, ttl, after(std::max(2 * ttl, kRevokeMin)));
  revoke.background = true;
  auto unfinished = [deadline = revoke.deadline, pending = std::move(pending)](const Result<Reply>& reply) mutable {
    if (reply || reply.error().code == Code::kNotFound) return false;
    if (!Login::caused(reply.error())) pending = nullptr;  // a missing permission must not delay unrelated locks
    return BootClock::now() < deadline;
  };
  run_cleanup(core, {.action = "revoke lease " + lease_name(lease),
                     .send = [&core, revoke](Done done) { core.start(revoke, std::move(done)); },
                     .unfinished = std::move(unfinished)});
}

}  // namespace conclave::inline v1::internal
