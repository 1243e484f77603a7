// Parses and formats numbers with a unit for Fields: durations and byte sizes.
#include <algorithm>
#include <charconv>
#include <cmath>
#include <limits>
#include <optional>
#include <span>

#include "conclave/fields.h"
#include "conclave/text.h"
#include "document/text.h"

namespace conclave::inline v1::internal {
namespace config {
namespace {

struct Unit {
  std::string_view name;
  std::uint64_t size;
};

// Formatting uses the first unit that divides the value.
constexpr std::uint64_t kSecondNanos = 1'000'000'000;
constexpr Unit kTimeUnits[] = {{"h", 3600 * kSecondNanos},
                               {"m", 60 * kSecondNanos},
                               {"s", kSecondNanos},
                               {"ms", 1'000'000},
                               {"us", 1000},
                               {"ns", 1},
                               {"d", 86400 * kSecondNanos},
                               {"min", 60 * kSecondNanos},
                               {"\xC2\xB5s", 1000},
                               {"\xCE\xBCs", 1000}};
constexpr Unit kSizeUnits[] = {{"PiB", 1ULL << 50U},
                               {"TiB", 1ULL << 40U},
                               {"GiB", 1U << 30U},
                               {"MiB", 1U << 20U},
                               {"PB", 1'000'000'000'000'000},
                               {"TB", 1'000'000'000'000},
                               {"GB", 1'000'000'000},
                               {"MB", 1'000'000},
                               {"KiB", 1024},
                               {"kB", 1000},
                               {"B", 1},
                               {"Pi", 1ULL << 50U},
                               {"Ti", 1ULL << 40U},
                               {"Gi", 1U << 30U},
                               {"Mi", 1U << 20U},
                               {"Ki", 1024}};

constexpr std::string_view kAmountCharacters = "0123456789.";

struct Quantity {
  bool overflow = false;
  std::uint64_t total = 0;  // in the smallest unit, rounded
};

// Consumes one term such as "1.5 s". Null if it is malformed or its unit is unknown.
std::optional<Quantity> consume_quantity(std::string_view& text, std::span<const Unit> units) {
  const std::string_view amount = text.substr(0, text.find_first_not_of(kAmountCharacters));
  text.remove_prefix(amount.size());
  const std::string_view suffix = text.substr(0, text.find_first_of(kAmountCharacters));
  text.remove_prefix(suffix.size());
  const std::string_view name = trim_value(suffix);
  const auto unit =
      std::ranges::find_if(units, [name](const Unit& one) { return equals_ignoring_case(one.name, name); });
  // "M" could mean months as well as minutes.
  if (unit == units.end() || name == "M" || amount.empty() || amount == "." || std::ranges::count(amount, '.') > 1) {
    return std::nullopt;
  }

  const std::string_view whole_part = amount.substr(0, amount.find('.'));
  std::uint64_t whole = 0;
  const auto parsed = std::from_chars(whole_part.data(), whole_part.data() + whole_part.size(), whole);
  long double fraction = 0;
  for (std::size_t i = amount.size(); i > whole_part.size() + 1; --i)
    fraction = (fraction + (amount[i - 1] - '0')) / 10;
  const auto extra = static_cast<std::uint64_t>(std::llround(fraction * static_cast<long double>(unit->size)));
  if (parsed.ec == std::errc::result_out_of_range ||
      whole > (std::numeric_limits<std::uint64_t>::max() - extra) / unit->size) {
    return Quantity{.overflow = true};
  }
  return Quantity{.total = whole * unit->size + extra};
}

std::string format_quantity(std::uint64_t total, std::span<const Unit> units) {
  const auto unit = std::ranges::find_if(
      units, [total](const Unit& one) { return total == 0 ? one.size == 1 : total % one.size == 0; });
  return std::to_string(total / unit->size).append(unit->name);
}

}  // namespace
}  // namespace config

Result<std::chrono::nanoseconds> parse_duration(std::string_view text) {
  constexpr std::uint64_t kMost = std::numeric_limits<std::int64_t>::max();
  std::string_view rest = trim_value(text);
  std::uint64_t total = 0;
  do {
    const auto term = config::consume_quantity(rest, config::kTimeUnits);
    if (!term) return invalid_value(text, "is not a duration with a unit, such as 500ms, 2s, 1m30s or 7d");
    if (term->overflow || term->total > kMost - total) return invalid_value(text, "is out of range");
    total += term->total;
  } while (!rest.empty());
  return std::chrono::nanoseconds(static_cast<std::int64_t>(total));
}

Result<ByteSize> parse_byte_size(std::string_view text) {
  if (const auto bytes = parse_uint(text)) return ByteSize{*bytes};
  std::string_view rest = trim_value(text);
  const auto size = config::consume_quantity(rest, config::kSizeUnits);
  if (!size || !rest.empty()) return invalid_value(text, "is not a size, such as 4096, 64KiB, 10MB or 1.5GiB");
  if (size->overflow) return invalid_value(text, "is out of range");
  return ByteSize{size->total};
}

std::string format_duration(std::chrono::nanoseconds value) {
  const auto count = static_cast<std::uint64_t>(value.count());
  if (value.count() < 0) return '-' + config::format_quantity(0 - count, config::kTimeUnits);
  return config::format_quantity(count, config::kTimeUnits);
}

std::string format_byte_size(ByteSize value) { return config::format_quantity(value.bytes, config::kSizeUnits); }

}  // namespace conclave::inline v1::internal

conclave::Result<std::chrono::nanoseconds> conclave::v1::duration_from_text(std::string_view text) {
  return internal::parse_duration(text);
}
