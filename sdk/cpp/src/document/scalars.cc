// Parses and formats booleans, numbers and enum names for Fields.
#include <algorithm>
#include <charconv>
#include <cmath>
#include <limits>
#include <optional>

#include "conclave/fields.h"
#include "document/text.h"

namespace conclave::inline v1::internal {
namespace config {
namespace {

struct WholeNumber {
  bool negative = false;
  bool overflow = false;
  std::uint64_t magnitude = 0;
};

bool consume_sign(std::string_view& text) {
  const bool negative = text.starts_with('-');
  if (negative || text.starts_with('+')) text.remove_prefix(1);
  return negative;
}

std::string_view consume_digits(std::string_view& text) {
  const std::string_view digits = text.substr(0, text.find_first_not_of("0123456789"));
  text.remove_prefix(digits.size());
  return digits;
}

int base_of(std::string_view text) {
  if (equals_ignoring_case(text.substr(0, 2), "0x")) return 16;
  return equals_ignoring_case(text.substr(0, 2), "0o") ? 8 : 10;
}

// Rewrites "1.50e3" as "1500" without going through a double, which would lose digits. Null if the text is not a
// decimal number with a whole value.
std::optional<std::string> whole_digits(std::string_view text) {
  constexpr std::int64_t kZerosMax = 20;  // enough to overflow 64 bits
  std::string digits(consume_digits(text));
  std::int64_t exponent = 0;
  if (text.starts_with('.')) {
    text.remove_prefix(1);
    const std::string_view fraction = consume_digits(text);
    digits += fraction;
    exponent = -static_cast<std::int64_t>(fraction.size());
  }
  if (text.starts_with('e') || text.starts_with('E')) {
    text.remove_prefix(1);
    const bool negative = consume_sign(text);
    const std::string_view power = consume_digits(text);
    if (power.empty()) return std::nullopt;
    std::int32_t value = std::numeric_limits<std::int32_t>::max();  // kept if the exponent is larger
    std::from_chars(power.data(), power.data() + power.size(), value);
    exponent += negative ? -value : value;
  }
  if (digits.empty() || !text.empty()) return std::nullopt;
  const std::size_t last = digits.find_last_not_of('0');
  if (last == digits.npos) return "0";
  exponent += static_cast<std::int64_t>(digits.size() - last - 1);
  if (exponent < 0) return std::nullopt;
  digits.resize(last + 1);
  return digits.append(static_cast<std::size_t>(std::min(exponent, kZerosMax)), '0');
}

std::optional<WholeNumber> read_whole_number(std::string_view text) {
  WholeNumber number{.negative = consume_sign(text)};
  const int base = base_of(text);
  const auto digits = base == 10 ? whole_digits(text) : std::string(text.substr(2));
  if (!digits) return std::nullopt;
  const char* end = digits->data() + digits->size();
  const auto result = std::from_chars(digits->data(), end, number.magnitude, base);
  if (result.ec == std::errc::invalid_argument || result.ptr != end) return std::nullopt;
  number.overflow = result.ec == std::errc::result_out_of_range;
  return number;
}

template <class Real>
Result<Real> read_real(std::string_view text) {
  std::string_view rest = trim_value(text);
  const bool negative = consume_sign(rest);
  Real value = 0;
  if (base_of(rest) != 10) {
    const auto number = read_whole_number(rest);
    if (!number) return invalid_value(text, "is not a number");
    if (number->overflow) return invalid_value(text, "is out of range");
    value = static_cast<Real>(number->magnitude);
  } else {
    const char* end = rest.data() + rest.size();
    const auto result = std::from_chars(rest.data(), end, value);
    if (result.ec == std::errc::invalid_argument || result.ptr != end || rest.starts_with('-')) {
      return invalid_value(text, "is not a number");
    }
    if (result.ec != std::errc{}) return invalid_value(text, "is out of range");
    if (!std::isfinite(value)) return invalid_value(text, "is not a finite number");
  }
  return negative ? -value : value;
}

template <class Real>
std::string shortest_text(Real value) {
  char digits[32];
  return {digits, std::to_chars(digits, digits + sizeof digits, value).ptr};
}

}  // namespace
}  // namespace config

std::string_view trim_value(std::string_view text) {
  if (text.starts_with(config::kByteOrderMark)) text.remove_prefix(config::kByteOrderMark.size());
  text.remove_prefix(std::min(text.find_first_not_of(config::kWhiteSpace), text.size()));
  return text.substr(0, text.find_last_not_of(config::kWhiteSpace) + 1);
}

tl::unexpected<Error> invalid_value(std::string_view text, std::string_view problem) {
  return config::invalid(config::quote_value(text) + " " + problem);
}

Result<bool> parse_bool(std::string_view text) {
  const auto matches = [word = trim_value(text)](std::string_view name) {
    return config::equals_ignoring_case(word, name);
  };
  if (matches("true") || matches("1") || matches("yes") || matches("on")) return true;
  if (matches("false") || matches("0") || matches("no") || matches("off")) return false;
  return invalid_value(text, "is neither true nor false");
}

Result<std::int64_t> parse_int(std::string_view text) {
  const auto number = config::read_whole_number(trim_value(text));
  if (!number) return invalid_value(text, "is not a whole number");
  const std::uint64_t most = std::uint64_t{std::numeric_limits<std::int64_t>::max()} + (number->negative ? 1 : 0);
  if (number->overflow || number->magnitude > most) return invalid_value(text, "is out of range");
  return static_cast<std::int64_t>(number->negative ? 0 - number->magnitude : number->magnitude);
}

Result<std::uint64_t> parse_uint(std::string_view text) {
  const auto number = config::read_whole_number(trim_value(text));
  if (!number || (number->negative && (number->overflow || number->magnitude != 0))) {
    return invalid_value(text, "is not a whole number of zero or more");
  }
  if (number->overflow) return invalid_value(text, "is out of range");
  return number->magnitude;
}

Result<double> parse_double(std::string_view text) { return config::read_real<double>(text); }
Result<float> parse_float(std::string_view text) { return config::read_real<float>(text); }

std::string format_number(double value) { return config::shortest_text(value); }
std::string format_number(float value) { return config::shortest_text(value); }

Result<std::size_t> match_name(std::string_view text, const std::vector<std::string_view>& names) {
  const std::string_view word = trim_value(text);
  const auto similar = [word](std::string_view name) { return config::equals_ignoring_case(word, name); };
  auto found = std::ranges::find(names, word);
  if (found == names.end() && std::ranges::count_if(names, similar) == 1) found = std::ranges::find_if(names, similar);
  if (found != names.end()) return static_cast<std::size_t>(found - names.begin());
  std::string listed;
  for (const std::string_view name : names) listed.append(listed.empty() ? "" : ", ").append(name);
  return invalid_value(text, "is not one of " + listed);
}

}  // namespace conclave::inline v1::internal
