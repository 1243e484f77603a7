// Plain leases and keys that expire. Nothing here is kept alive in the background; for that, use a Session.
//
//   auto stored = put_with_ttl(client, "tokens/42", "secret", 60s);  // deleted after a minute
//
//   auto lease = grant_lease(client, 30s);
//   client.put("jobs/7/worker", "node-1", {.lease = lease->id});
//   keep_lease_alive(client, lease->id);
#pragma once

#include <chrono>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "conclave/call.h"
#include "conclave/client.h"
#include "conclave/kv.h"
#include "conclave/result.h"
#include "conclave/types.h"

namespace conclave {
inline namespace v1 {

struct Lease {
  LeaseId id{};
  std::chrono::seconds ttl{0};  // as granted: the server raises a TTL that is below its minimum
};

struct LeaseInfoOptions {
  bool keys = false;  // also list the attached keys
  CallOptions call = {};
};

struct LeaseInfo {
  std::chrono::seconds remaining{0};   // rounded down
  std::chrono::seconds ttl{0};         // as granted
  std::vector<std::string> keys = {};  // sorted; only those inside the client's key_prefix, without it
};

struct PutWithTtlResult {
  Lease lease = {};  // renew it to extend the key's life, or revoke it to delete the key
  Revision revision{};
  std::optional<KeyValue> previous = std::nullopt;  // with `prev_kv`
};

// `ttl` is 1 s to 9,000,000,000 s.
Result<Lease> grant_lease(const Client& client, std::chrono::seconds ttl, CallOptions call = {});

// The next three return kNotFound if the lease has expired, was revoked or never existed.

// Restarts the lease's TTL once and returns that TTL.
Result<std::chrono::seconds> keep_lease_alive(const Client& client, LeaseId lease, CallOptions call = {});
Result<LeaseInfo> lease_time_to_live(const Client& client, LeaseId lease, LeaseInfoOptions options = {});
// Deletes the lease and its keys.
Status revoke_lease(const Client& client, LeaseId lease, CallOptions call = {});

// Stores a key under a new lease. `options.lease` and `options.ignore_lease` must be unset. If the put fails, the lease
// is revoked. After kMayHaveHappened it is left to expire instead, because it may carry the key.
Result<PutWithTtlResult> put_with_ttl(const Client& client, std::string_view key, std::string_view value,
                                      std::chrono::seconds ttl, PutOptions options = {});

}  // namespace v1
}  // namespace conclave
