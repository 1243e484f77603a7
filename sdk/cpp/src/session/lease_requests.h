// Lease requests shared by sessions and plain leases.
#pragma once

#include <chrono>
#include <memory>
#include <stop_token>
#include <string>

#include "client/core.h"
#include "conclave/lease.h"

namespace conclave::inline v1::internal {

struct GrantedLease {
  Lease lease;
  TimePoint sent_at;  // the TTL started no earlier than this
};

LeaseId random_lease_id();
std::string lease_name(LeaseId lease);  // hexadecimal, as etcdctl prints it
Json lease_body(LeaseId lease);
Json grant_body(LeaseId lease, std::chrono::seconds ttl);

// Blocks. If it fails after the lease may have been granted, that lease is revoked in the background.
Result<GrantedLease> request_grant(Core& core, std::chrono::seconds ttl, TimePoint deadline,
                                   const std::stop_token& stop);

// A keepalive or revocation whose attempts and pauses are short enough for `ttl`.
Request lease_request(const char* path, LeaseId lease, std::chrono::seconds ttl, TimePoint deadline);

// Retries for a bounded time; after that the lease expires by itself. `pending` is released when the request ends.
void revoke_lease_in_background(Core& core, LeaseId lease, std::chrono::seconds ttl,
                                std::shared_ptr<void> pending = nullptr);

}  // namespace conclave::inline v1::internal
