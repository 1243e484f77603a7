// Registers the client, or finds out that its cluster has no exactly-once writes.
#pragma once

#include <optional>
#include <string>

#include "client/identity/envelope.h"

namespace conclave::inline v1::internal {

struct IdResponse {
  std::optional<std::string> id;  // nothing if the cluster, or a proxy in front of it, lacks the routes
  Error refusal = {};             // the last one, if there is no ID
};

// Returns a new ID, or the reason for the fallback.
Task<Result<IdResponse>> request_id(const SendRequest& send);

}  // namespace conclave::inline v1::internal
