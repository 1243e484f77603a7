#include "conclave/lease.h"

#include <algorithm>
#include <utility>

#include "client/calls/drivers.h"
#include "client/core.h"
#include "codec/codec.h"
#include "session/lease_requests.h"

namespace conclave {
inline namespace v1 {

namespace {

constexpr std::chrono::seconds kLeaseTtlMax{9'000'000'000};  // etcd's limit

Error lease_not_found(const char* operation, LeaseId lease) {
  return {.code = Code::kNotFound,
          .message = std::string("cannot ") + operation + " lease " + internal::lease_name(lease) +
                     ": it has expired, was revoked or never existed"};
}

}  // namespace

Result<Lease> grant_lease(const Client& client, std::chrono::seconds ttl, CallOptions call) {
  if (ttl.count() < 1 || ttl > kLeaseTtlMax)
    return fail(Code::kInvalidArgument, "cannot grant a lease with a TTL of " + std::to_string(ttl.count()) +
                                            " s: it must be 1 s to " + std::to_string(kLeaseTtlMax.count()) + " s");
  internal::Core& core = internal::Access::core(client);
  auto granted =
      block(core, request_grant(core, ttl, internal::Limit(call, core.call_timeout()), internal::Urgency::kOrdinary));
  if (!granted) return fail(std::move(granted.error()));
  return granted->lease;
}

Result<std::chrono::seconds> keep_lease_alive(const Client& client, LeaseId lease, CallOptions call) {
  auto reply = internal::Access::core(client).call(lease_request(internal::method::kLeaseKeepAlive, lease), call);
  if (!reply && reply.error().code != Code::kNotFound) return fail(std::move(reply.error()));
  const std::int64_t ttl = reply ? reply->json["result"]["TTL"].integer() : 0;
  if (ttl <= 0) return fail(lease_not_found("renew", lease));
  return std::chrono::seconds(ttl);
}

Result<LeaseInfo> lease_time_to_live(const Client& client, LeaseId lease, LeaseInfoOptions options) {
  internal::Core& core = internal::Access::core(client);
  auto reply = core.call(json_request(internal::method::kLeaseTimeToLive,
                                      internal::lease_body(lease).set("keys", options.keys), internal::Effect::kNone),
                         options.call);
  if (!reply) return fail(std::move(reply.error()));
  LeaseInfo info{.remaining = std::chrono::seconds(reply->json["TTL"].integer()),
                 .ttl = std::chrono::seconds(reply->json["grantedTTL"].integer())};
  if (info.remaining.count() < 0) return fail(lease_not_found("look up", lease));
  const std::string prefix = core.keys().key("");
  for (const internal::Json& encoded : reply->json["keys"].items()) {
    const auto key = internal::base64_decode(encoded.text());
    if (!key) return fail(Code::kInternal, "the server's response has a lease key that is not base64");
    if (key->starts_with(prefix)) info.keys.push_back(key->substr(prefix.size()));
  }
  std::sort(info.keys.begin(), info.keys.end());
  return info;
}

Status revoke_lease(const Client& client, LeaseId lease, CallOptions call) {
  auto reply = internal::Access::core(client).call(lease_request(internal::method::kLeaseRevoke, lease), call);
  if (reply) return {};
  if (reply.error().code != Code::kNotFound) return fail(std::move(reply.error()));
  if (reply.error().outcome == Outcome::kMayHaveHappened) return {};  // an earlier attempt revoked it
  return fail(lease_not_found("revoke", lease));
}

Result<PutWithTtlResult> put_with_ttl(const Client& client, std::string_view key, std::string_view value,
                                      std::chrono::seconds ttl, PutOptions options) {
  if (options.lease != LeaseId{} || options.ignore_lease)
    return fail(Code::kInvalidArgument, "put_with_ttl creates its own lease: leave `lease` and `ignore_lease` unset");
  internal::Core& core = internal::Access::core(client);
  const internal::TimePoint deadline = internal::deadline_of(options.call, core.call_timeout());
  auto lease = grant_lease(client, ttl, options.call);
  if (!lease) {
    if (lease.error().outcome == Outcome::kMayHaveHappened) lease.error().outcome = Outcome::kNothingHappened;
    return fail(std::move(lease.error()));
  }
  options.lease = lease->id;
  options.call = internal::rest_of(deadline, options.call.stop);
  auto stored = client.put(key, value, options);
  if (stored) return PutWithTtlResult{*lease, stored->revision, std::move(stored->previous)};
  if (stored.error().outcome != Outcome::kMayHaveHappened &&
      !revoke_lease(client, lease->id, internal::rest_of(deadline, options.call.stop)))
    internal::revoke_lease_in_background(core, lease->id, lease->ttl);
  return fail(std::move(stored.error()));
}

}  // namespace v1
}  // namespace conclave
