// A size in bytes, for configuration fields such as "10MiB".
#pragma once

#include <compare>
#include <cstdint>

#include "conclave/language.h"

namespace conclave {
inline namespace v1 {

// Fields reads "4096", "512 B", "10MB" (powers of 1000: kB, MB, GB, TB, PB) and "1.5GiB" (powers of 1024: KiB, MiB,
// GiB, TiB, PiB, or Ki, Mi, ...), in any letter case. "10M" is ambiguous and is rejected.
struct ByteSize {
  std::uint64_t bytes = 0;

  static constexpr ByteSize kib(std::uint64_t count) { return {count << 10U}; }
  static constexpr ByteSize mib(std::uint64_t count) { return {count << 20U}; }
  static constexpr ByteSize gib(std::uint64_t count) { return {count << 30U}; }

  friend constexpr std::strong_ordering operator<=>(ByteSize a, ByteSize b) { return a.bytes <=> b.bytes; }
  friend constexpr bool operator==(ByteSize a, ByteSize b) = default;
};

}  // namespace v1
}  // namespace conclave
