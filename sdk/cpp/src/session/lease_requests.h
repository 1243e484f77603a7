// Lease requests shared by sessions and plain leases.
#pragma once

#include <chrono>
#include <memory>
#include <string>

#include "client/core.h"
#include "conclave/lease.h"
#include "runtime/limit.h"
#include "runtime/task.h"

namespace conclave::inline v1::internal {

struct GrantedLease {
  Lease lease;
  TimePoint sent_at;  // the TTL started no earlier than this
};

std::string lease_name(LeaseId lease);  // hexadecimal, as etcdctl prints it
Json lease_body(LeaseId lease);
Result<Request> lease_request(const Method& method, LeaseId lease);  // a keepalive or a revocation

inline constexpr int kKeepalivesPerTtl = 3;  // the default, and the minimum
inline constexpr int kKeepalivesPerTtlMax = 100;

// With delays and pauses that are short enough for `ttl`.
CallPolicy paced_for_ttl(Purpose purpose, std::chrono::milliseconds ttl, TimePoint deadline);

enum class Urgency : std::uint8_t {
  kOrdinary,  // a lease that a failed grant may have created is revoked in the background
  kUrgent,    // paced like a keepalive and outside the retry budget; such a lease is left to expire
};

// The client chooses the ID, so a grant without a response can be repeated.
Task<Result<GrantedLease>> request_grant(Core& core, std::chrono::seconds ttl, Limit limit, Urgency urgency);

// Retries for a bounded time; after that the lease expires by itself. `pending` is released when the request ends.
void revoke_lease_in_background(Core& core, LeaseId lease, std::chrono::seconds ttl,
                                std::shared_ptr<void> pending = nullptr);

// Paces a request that undoes something while no caller waits for it. A call retries only transient errors; a loop with
// this also outlasts refusals, such as those between a password change and the update of password_file.
class CleanupRetries {
 public:
  CleanupRetries(Core& core, std::string action) : core_(core), action_(std::move(action)) {}

  // Logs the first error as "cannot <action>" and backs off. Fails once the client has ended.
  Task<Status> after(const Error& error);

 private:
  Core& core_;
  const std::string action_;
  Backoff backoff_;
  bool warned_ = false;
};

}  // namespace conclave::inline v1::internal
