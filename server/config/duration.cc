#include "config/duration.h"

#include <absl/strings/str_replace.h>
#include <absl/time/time.h>

#include <cstdint>
#include <string>

namespace config {

std::optional<std::chrono::nanoseconds> parse_duration(std::string_view text) {
  // Go also accepts the micro sign and the Greek letter.
  std::string ascii = absl::StrReplaceAll(std::string(text), {{"\u00b5s", "us"}, {"\u03bcs", "us"}});
  // Abseil overflows on a longer fraction of an hour, and further digits are below a nanosecond.
  constexpr int kDecimalsMax = 15;
  int decimals = -1;  // outside a fraction
  std::erase_if(ascii, [&decimals](char c) {
    decimals = c == '.' ? 0 : decimals >= 0 && c >= '0' && c <= '9' ? decimals + 1 : -1;
    return decimals > kDecimalsMax;
  });
  absl::Duration parsed;
  if (!absl::ParseDuration(ascii, &parsed) || absl::AbsDuration(parsed) > absl::Nanoseconds(INT64_MAX))
    return std::nullopt;
  return absl::ToChronoNanoseconds(parsed);
}

}  // namespace config
