// The identity of this host and process.
#pragma once

#include <string>
#include <string_view>

#include "runtime/platform.h"
#include "runtime/random.h"

namespace conclave::inline v1::internal {

// Any bytes; empty if unknown.
inline std::string host_name() { return platform().host_name(); }

// "<host>-<pid>-<8 hex digits>": at most 128 letters, digits, dots and hyphens.
inline std::string default_instance_id() {
  constexpr std::size_t kHostMax = 80;
  std::string host = host_name().substr(0, kHostMax);
  for (char& c : host) {
    const bool allowed = (c >= '0' && c <= '9') || (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || c == '.';
    if (!allowed) c = '-';
  }
  return (host.empty() ? "host" : host) + "-" + std::to_string(platform().process_id()) + "-" + random_hex(8);
}

// Whether `id` ends as those of default_instance_id() do.
inline bool is_default_instance_id(std::string_view id) {
  const std::size_t random = id.find_last_not_of("0123456789abcdef");
  if (random == id.npos || random == 0 || id.size() - random != 9 || id[random] != '-') return false;
  const std::size_t process = id.find_last_not_of("0123456789", random - 1);
  return process != id.npos && process + 1 < random && id[process] == '-';
}

}  // namespace conclave::inline v1::internal
