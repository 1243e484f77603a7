// The permissions of the client's own user. Reading them first keeps denials out of the audit log.
#pragma once

#include <cstdint>
#include <optional>
#include <stop_token>
#include <string>
#include <vector>

#include "client/core.h"
#include "conclave/auth.h"

namespace conclave::inline v1::internal {

std::string user_of(const Core& core);  // from the login or the client certificate; empty without either

// From the user's roles, which every user may read. The ranges include the client's key prefix.
Task<Result<std::vector<AuthRange>>> readable_ranges(Core& core, Limit limit);

// Caches the roles until the auth revision changes. Not thread-safe.
class ReadPermissions {
 public:
  // False if authentication is off or the roles are unknown.
  Task<bool> forbid(Core& core, const std::string& key, const std::stop_token& stop);

 private:
  Task<void> refresh(Core& core, Limit limit);

  std::optional<std::vector<AuthRange>> ranges_;
  std::uint64_t auth_revision_ = 0;
  TimePoint expires_{};
};

}  // namespace conclave::inline v1::internal
