#include "config/duration.h"

#include <absl/strings/str_replace.h>
#include <absl/time/time.h>

#include <cstdint>
#include <string>

namespace config {

std::optional<std::chrono::nanoseconds> parse_duration(std::string_view text) {
  // Go also accepts the micro sign and the Greek letter.
  const std::string ascii = absl::StrReplaceAll(std::string(text), {{"\u00b5s", "us"}, {"\u03bcs", "us"}});
  absl::Duration parsed;
  if (!absl::ParseDuration(ascii, &parsed) || absl::AbsDuration(parsed) > absl::Nanoseconds(INT64_MAX))
    return std::nullopt;
  return absl::ToChronoNanoseconds(parsed);
}

}  // namespace config
