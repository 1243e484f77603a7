// The identity of this host and process.
#pragma once

#include <unistd.h>

#include <array>
#include <string>

#include "runtime/random.h"

namespace conclave::inline v1::internal {

// Any bytes; empty if unknown.
inline std::string host_name() {
  std::array<char, 256> name{};
  return ::gethostname(name.data(), name.size() - 1) == 0 ? name.data() : "";
}

// "<host>-<pid>-<8 hex digits>": at most 128 letters, digits, dots and hyphens.
inline std::string default_instance_id() {
  constexpr std::size_t kHostMax = 80;
  std::string host = host_name().substr(0, kHostMax);
  for (char& c : host) {
    const bool allowed = (c >= '0' && c <= '9') || (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || c == '.';
    if (!allowed) c = '-';
  }
  return (host.empty() ? "host" : host) + "-" + std::to_string(::getpid()) + "-" + random_hex(8);
}

}  // namespace conclave::inline v1::internal
