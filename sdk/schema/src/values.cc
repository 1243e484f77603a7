#include "values.h"

#include <algorithm>
#include <charconv>
#include <cmath>
#include <iterator>
#include <numeric>

namespace conclave::inline v1::internal {

namespace {

using Kind = Value::Kind;

constexpr std::size_t kShownMax = 60;  // bytes
constexpr std::size_t kListedMax = 20;
constexpr std::size_t kNumberBytesMax = 1024;

// Stops soon after kShownMax bytes, so that the cost does not depend on the size of the document.
void write_beginning(std::string& out, const Value& value) {
  const auto cut = [](std::string_view text) { return text.substr(0, kShownMax + 4); };
  if (value.is(Kind::kNull)) {
    out += "null";
  } else if (is_text(value)) {
    out.append("\"").append(cut(value.text)).append("\"");
  } else if (value.is(Kind::kList)) {
    out += '[';
    for (std::size_t i = 0; i < value.items.size() && out.size() <= kShownMax; ++i) {
      if (i > 0) out += ',';
      write_beginning(out, value.items[i]);
    }
    out += ']';
  } else if (value.is(Kind::kMapping)) {
    out += '{';
    for (std::size_t i = 0; i < value.members.size() && out.size() <= kShownMax; ++i) {
      out.append(i > 0 ? ",\"" : "\"").append(cut(value.members[i].first)).append("\":");
      write_beginning(out, value.members[i].second);
    }
    out += '}';
  } else {
    out += cut(value.text);
  }
}

struct Decimal {
  std::uint64_t digits = 0;  // without trailing zeros
  int exponent = 0;
};

// A positive number is a 64-bit integer or a double. For a double, this is the shortest decimal that reads as it.
Decimal decimal_of(long double number) {
  Decimal decimal;
  if (is_whole(number) && number < 0x1p64L) {
    for (decimal.digits = static_cast<std::uint64_t>(number); decimal.digits % 10 == 0; decimal.digits /= 10)
      ++decimal.exponent;
    return decimal;
  }
  char text[32];
  char* end = std::to_chars(text, std::end(text), static_cast<double>(number), std::chars_format::scientific).ptr;
  end = std::remove_if(text, end, [](char c) { return c == '.' || c == '+'; });
  const char* letter = std::from_chars(text, end, decimal.digits).ptr;
  std::from_chars(letter + 1, end, decimal.exponent);
  decimal.exponent -= static_cast<int>(letter - text) - 1;
  return decimal;
}

}  // namespace

bool is_whole(long double number) { return std::isfinite(number) && std::trunc(number) == number; }

bool is_multiple(long double number, long double of) {
  if (number == 0 || !std::isfinite(number)) return number == 0;
  const Decimal dividend = decimal_of(std::fabs(number));
  const Decimal divisor = decimal_of(of);
  std::uint64_t rest = divisor.digits / std::gcd(dividend.digits, divisor.digits);
  for (const unsigned factor : {2U, 5U})
    for (int tens = dividend.exponent - divisor.exponent; tens > 0 && rest % factor == 0; --tens) rest /= factor;
  return rest == 1 && dividend.exponent >= divisor.exponent;
}

std::weak_ordering order(const Value& a, const Value& b) {
  const auto kind = [](const Value& value) { return is_text(value) ? Kind::kString : value.kind; };
  if (kind(a) != kind(b)) return kind(a) <=> kind(b);
  if (a.is(Kind::kNull)) return std::weak_ordering::equivalent;
  if (a.is(Kind::kNumber)) return std::weak_order(a.number, b.number);
  if (!a.is_collection()) return a.text <=> b.text;
  if (a.is(Kind::kList))
    return std::lexicographical_compare_three_way(a.items.begin(), a.items.end(), b.items.begin(), b.items.end(),
                                                  order);
  return std::lexicographical_compare_three_way(a.members.begin(), a.members.end(), b.members.begin(), b.members.end(),
                                                [](const auto& x, const auto& y) -> std::weak_ordering {
                                                  const auto names = x.first <=> y.first;
                                                  return names != 0 ? names : order(x.second, y.second);
                                                });
}

std::optional<long double> number_of(const Value& value) {
  if (value.is(Kind::kNumber)) return value.number;
  if (!value.is(Kind::kUntyped) || value.text.size() > kNumberBytesMax) return std::nullopt;
  return config::read_number(value.text);
}

std::string shown(const Value& value) {
  std::string text;
  write_beginning(text, value);
  return config::printable(text, kShownMax);
}

ErrorText shown_value(const Value& value) { return ErrorText::value(shown(value)); }

std::string listed(const Value& values) {
  std::string all;
  std::size_t count = 0;
  for (const Value& value : values.items) {
    if (++count > kListedMax) return all + ", ...";
    all += (all.empty() ? "" : ", ") + shown(value);
  }
  return all;
}

}  // namespace conclave::inline v1::internal
