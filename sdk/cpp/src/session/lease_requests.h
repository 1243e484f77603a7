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

// The client chooses the ID, so a grant without a response can be repeated. "Already exists" then means granted, and a
// second, `confirming` request obtains the TTL.
Request grant_request(LeaseId lease, std::chrono::seconds ttl, TimePoint deadline, bool confirming);
bool may_have_granted(const Result<Reply>& reply);
bool grant_needs_confirming(const Result<Reply>& reply);
Result<GrantedLease> decode_grant(LeaseId lease, const Result<Reply>& reply, bool confirming);

// Blocks. If it fails after the lease may have been granted, that lease is revoked in the background.
Result<GrantedLease> request_grant(Core& core, std::chrono::seconds ttl, TimePoint deadline,
                                   const std::stop_token& stop);

Request paced_for_ttl(Request request, std::chrono::seconds ttl);  // with attempts and pauses short enough for `ttl`
// A keepalive or revocation that is paced so.
Request lease_request(const char* path, LeaseId lease, std::chrono::seconds ttl, TimePoint deadline);

// Retries for a bounded time; after that the lease expires by itself. `pending` is released when the request ends.
void revoke_lease_in_background(Core& core, LeaseId lease, std::chrono::seconds ttl,
                                std::shared_ptr<void> pending = nullptr);

}  // namespace conclave::inline v1::internal
