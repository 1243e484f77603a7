#include "conclave/lease.h"

#include <algorithm>
#include <utility>

#include "client/calls/drivers.h"
#include "client/calls/waits.h"
#include "client/core.h"
#include "codec/codec.h"
#include "conclave/nonblocking.h"
#include "session/lease_requests.h"

namespace conclave {
inline namespace v1 {

namespace internal {
namespace {

constexpr std::chrono::seconds kLeaseTtlMax{9'000'000'000};  // etcd's limit

Error lease_not_found(const char* operation, LeaseId lease) {
  return {.code = Code::kNotFound,
          .message = std::string("cannot ") + operation + " lease " + lease_name(lease) +
                     ": it has expired, was revoked or never existed"};
}

Task<Result<Lease>> grant_plain_lease(Core& core, std::chrono::seconds ttl, Limit limit) {
  if (ttl.count() < 1 || ttl > kLeaseTtlMax)
    co_return fail(Code::kInvalidArgument, "cannot grant a lease with a TTL of " + std::to_string(ttl.count()) +
                                               " s: it must be 1 s to " + std::to_string(kLeaseTtlMax.count()) + " s");
  auto granted = co_await request_grant(core, ttl, limit, Urgency::kOrdinary);
  if (!granted) co_return fail(std::move(granted.error()));
  co_return granted->lease;
}

// Like the keepalive of a session, it needs no retry budget: other calls must not cost the lease.
Task<Result<std::chrono::seconds>> renew_plain_lease(Core& core, LeaseId lease, Limit limit) {
  auto reply = co_await send_request(core, lease_request(method::kLeaseKeepAlive, lease), Purpose::kRecipe, limit);
  if (!reply && reply.error().code != Code::kNotFound) co_return fail(std::move(reply.error()));
  const std::int64_t ttl = reply ? reply->json["result"]["TTL"].integer() : 0;
  if (ttl <= 0) co_return fail(lease_not_found("renew", lease));
  co_return std::chrono::seconds(ttl);
}

Task<Result<LeaseInfo>> read_plain_lease(Core& core, LeaseId lease, bool keys, Limit limit) {
  auto request = json_request(method::kLeaseTimeToLive, lease_body(lease).set("keys", keys), Effect::kNone);
  auto reply = co_await send_request(core, std::move(request), Purpose::kApplication, limit);
  if (!reply) co_return fail(std::move(reply.error()));
  LeaseInfo info{.remaining = std::chrono::seconds(reply->json["TTL"].integer()),
                 .ttl = std::chrono::seconds(reply->json["grantedTTL"].integer())};
  if (info.remaining.count() < 0) co_return fail(lease_not_found("look up", lease));
  const std::string prefix = core.keys().key("");
  for (const Json& encoded : reply->json["keys"].items()) {
    const auto key = base64_decode(encoded.text());
    if (!key) co_return fail(Code::kInternal, "the server's response has a lease key that is not base64");
    if (key->starts_with(prefix)) info.keys.push_back(key->substr(prefix.size()));
  }
  std::sort(info.keys.begin(), info.keys.end());
  co_return std::move(info);
}

Task<Status> revoke_plain_lease(Core& core, LeaseId lease, Limit limit) {
  auto reply = co_await send_request(core, lease_request(method::kLeaseRevoke, lease), Purpose::kApplication, limit);
  if (reply) co_return Status();
  if (reply.error().code != Code::kNotFound) co_return fail(std::move(reply.error()));
  if (reply.error().outcome == Outcome::kMayHaveHappened) co_return Status();  // an earlier attempt revoked it
  co_return fail(lease_not_found("revoke", lease));
}

}  // namespace
}  // namespace internal

using internal::Limit;

Result<Lease> grant_lease(const Client& client, std::chrono::seconds ttl, CallOptions call) {
  internal::Core& core = internal::Access::core(client);
  return block(core, internal::grant_plain_lease(core, ttl, Limit(call, core.call_timeout())));
}

void nonblocking::grant_lease(const Client& client, std::chrono::seconds ttl, const CallOptions& call,
                              Completion<Lease> done) {
  internal::Core& core = internal::Access::core(client);
  start(core, internal::grant_plain_lease(core, ttl, Limit(call, core.call_timeout())), std::move(done));
}

Result<std::chrono::seconds> keep_lease_alive(const Client& client, LeaseId lease, CallOptions call) {
  internal::Core& core = internal::Access::core(client);
  return block(core, internal::renew_plain_lease(core, lease, Limit(call, core.call_timeout())));
}

void nonblocking::keep_lease_alive(const Client& client, LeaseId lease, const CallOptions& call,
                                   Completion<std::chrono::seconds> done) {
  internal::Core& core = internal::Access::core(client);
  start(core, internal::renew_plain_lease(core, lease, Limit(call, core.call_timeout())), std::move(done));
}

Result<LeaseInfo> lease_time_to_live(const Client& client, LeaseId lease, LeaseInfoOptions options) {
  internal::Core& core = internal::Access::core(client);
  return block(core, internal::read_plain_lease(core, lease, options.keys, Limit(options.call, core.call_timeout())));
}

void nonblocking::lease_time_to_live(const Client& client, LeaseId lease, const LeaseInfoOptions& options,
                                     Completion<LeaseInfo> done) {
  internal::Core& core = internal::Access::core(client);
  start(core, internal::read_plain_lease(core, lease, options.keys, Limit(options.call, core.call_timeout())),
        std::move(done));
}

Status revoke_lease(const Client& client, LeaseId lease, CallOptions call) {
  internal::Core& core = internal::Access::core(client);
  return block(core, internal::revoke_plain_lease(core, lease, Limit(call, core.call_timeout())));
}

void nonblocking::revoke_lease(const Client& client, LeaseId lease, const CallOptions& call, Completion<void> done) {
  internal::Core& core = internal::Access::core(client);
  start(core, internal::revoke_plain_lease(core, lease, Limit(call, core.call_timeout())), std::move(done));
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
