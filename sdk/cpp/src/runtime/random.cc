#include "runtime/random.h"

#include <cstdio>

#include "runtime/platform.h"

namespace conclave::inline v1::internal {

std::uint64_t random_number() { return platform().random(); }

std::string hex(std::uint64_t number) {
  char text[17];
  std::snprintf(text, sizeof text, "%llx", static_cast<unsigned long long>(number));
  return text;
}

std::string random_hex(std::size_t digits) {
  char text[17];
  std::snprintf(text, sizeof text, "%016llx", static_cast<unsigned long long>(random_number()));
  return std::string(text).substr(16 - digits);
}

}  // namespace conclave::inline v1::internal
