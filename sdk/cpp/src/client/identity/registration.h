// Registers the client, or finds out that its cluster has no exactly-once writes.
#pragma once

#include <optional>
#include <string>

#include "client/identity/envelope.h"

namespace conclave::inline v1::internal {

// Returns a new ID, or nothing if the cluster, or a proxy in front of it, lacks the routes.
Task<Result<std::optional<std::string>>> request_id(const SendRequest& send);

}  // namespace conclave::inline v1::internal
