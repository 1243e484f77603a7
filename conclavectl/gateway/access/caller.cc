#include "gateway/access/caller.h"

#include <algorithm>

#include "conclave/text.h"
#include "gateway/support/text.h"

namespace gateway {

// As on the server, several permissions may cover a range together.
bool Caller::may(conclave::AuthAccess access, const std::string& key, bool recursive) const {
  const std::string no_end(1, '\0');
  std::string uncovered = key_prefix + key;
  const std::string end = recursive ? conclave::prefix_end(uncovered) : uncovered + '\0';
  for (const auto& [granted, range] : permissions) {
    if (granted != access && granted != conclave::AuthAccess::kReadWrite) continue;
    if (range.key > uncovered) return false;
    if (range.range_end == no_end) return true;
    uncovered = std::max(uncovered, range.range_end.empty() ? range.key + '\0' : range.range_end);
    if (end != no_end && uncovered >= end) return true;
  }
  return false;
}

void Caller::require(conclave::AuthAccess access, const std::string& key, bool recursive) const {
  if (may(access, key, recursive)) return;
  refuse(Code::kPermissionDenied, "user " + excerpt(credentials.user) + " may not " +
                                      (access == conclave::AuthAccess::kRead ? "read" : "write") +
                                      (recursive ? " the prefix " : " the key ") + excerpt(key));
}

void Caller::require_any_read(const std::string& prefix) const {
  const auto starts_inside = [&](const conclave::AuthPermission& permission) {
    return permission.access != conclave::AuthAccess::kWrite && permission.range.key.starts_with(key_prefix + prefix);
  };
  if (!may(conclave::AuthAccess::kRead, prefix, false) && std::ranges::none_of(permissions, starts_inside))
    require(conclave::AuthAccess::kRead, prefix, true);
}

}  // namespace gateway
