#include "ctl/cli/arguments.h"

#include <algorithm>
#include <charconv>
#include <sstream>
#include <stdexcept>

#include "conclave/text.h"
#include "ctl/output/failure.h"
#include "ctl/output/text.h"

namespace ctl {
namespace {

template <class Number>
std::optional<Number> parse_digits(std::string_view text, int base) {
  Number value = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), value, base);
  if (error != std::errc{} || end != text.data() + text.size()) return std::nullopt;
  return value;
}

Failure malformed_value(std::string_view text, const std::string& what, const char* expected) {
  return Failure(Exit::kBadArguments, what + ": \"" + std::string(text) + "\" is not " + expected);
}

}  // namespace

const Arguments::Setting& Arguments::setting(const std::string& name) const {
  const auto found = settings.find(name);
  if (found == settings.end()) throw std::logic_error("the option --" + name + " is not declared");
  return found->second;
}

bool Arguments::flag(const std::string& name) const {
  if (!given(name) && text(name).empty()) return false;
  const std::string value = lower_case(trim(text(name)));
  if (value == "true" || value == "t" || value == "1" || value == "yes" || value == "on") return true;
  if (value == "false" || value == "f" || value == "0" || value == "no" || value == "off") return false;
  throw malformed_value(text(name), setting(name).origin, "true or false");
}

std::int64_t Arguments::integer(const std::string& name) const {
  return !given(name) && text(name).empty() ? 0 : parse_number(text(name), setting(name).origin);
}

std::chrono::milliseconds Arguments::duration(const std::string& name) const {
  if (!given(name) && text(name).empty()) return {};
  return parse_duration(text(name), setting(name).origin);
}

std::vector<std::string> Arguments::list(const std::string& name) const {
  std::string all(trim(join(setting(name).values, " ")));
  std::ranges::replace(all, ',', ' ');
  std::istringstream words(all);
  std::vector<std::string> items;
  for (std::string item; words >> item;) items.push_back(item);
  return items;
}

void Arguments::forbid_together(const std::string& first_flag, const std::string& second_flag) const {
  if (flag(first_flag) && flag(second_flag))
    throw Failure(Exit::kBadArguments, "--" + first_flag + " and --" + second_flag + " cannot be combined");
}

std::int64_t parse_number(std::string_view text, const std::string& what) {
  const auto value = parse_digits<std::int64_t>(trim(text), 10);
  if (!value || *value < 0) throw malformed_value(text, what, "a whole number of 0 or more");
  return *value;
}

std::uint64_t parse_hex_id(std::string_view text, const std::string& what) {
  std::string_view digits = trim(text);
  if (digits.starts_with("0x") || digits.starts_with("0X")) digits.remove_prefix(2);
  const auto value = parse_digits<std::uint64_t>(digits, 16);
  if (!value) throw malformed_value(text, what, "a hexadecimal ID of at most 16 digits");
  return *value;
}

std::chrono::milliseconds parse_duration(std::string_view text, const std::string& what) {
  if (trim(text) == "0") return {};
  const auto value = conclave::duration_from_text(text);
  if (!value) throw Failure(Exit::kBadArguments, what + ": " + value.error().message);
  return std::chrono::ceil<std::chrono::milliseconds>(*value);
}

std::string_view trim(std::string_view text) {
  constexpr std::string_view kSpace = " \t\r\n";
  if (text.starts_with("\xEF\xBB\xBF")) text.remove_prefix(3);
  text.remove_prefix(std::min(text.size(), text.find_first_not_of(kSpace)));
  return text.substr(0, text.find_last_not_of(kSpace) + 1);
}

}  // namespace ctl
