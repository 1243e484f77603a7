#include "values.h"

#include <algorithm>
#include <cmath>
#include <iterator>

#include "conclave/fields.h"

namespace conclave::inline v1::internal {

namespace {

using Kind = Value::Kind;

constexpr std::size_t kShownMax = 60;  // bytes
constexpr std::size_t kListedMax = 20;
constexpr std::size_t kNumberBytesMax = 1024;

bool is_whole(long double number) { return std::trunc(number) == number; }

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

Value boolean_value(bool value, config::Position position) {
  return {.kind = Kind::kBoolean, .position = position, .text = value ? "true" : "false"};
}

}  // namespace

bool is_multiple(long double number, long double of) {
  if (is_whole(number) && is_whole(of)) return std::fmod(number, of) == 0;
  const long double quotient = number / of;  // 0.0075 is a multiple of 0.0001, about
  return std::fabs(quotient - std::round(quotient)) <= 1e-14L * std::max(1.0L, std::fabs(quotient));
}

bool is_of_type(const Value& value, std::string_view type) {
  if (value.is(Kind::kNumber)) return type == "number" || (type == "integer" && is_whole(value.number));
  return (type == "string" && is_text(value)) || (type == "boolean" && value.is(Kind::kBoolean)) ||
         (type == "object" && value.is(Kind::kMapping)) || (type == "array" && value.is(Kind::kList)) ||
         (type == "null" && value.is(Kind::kNull));
}

bool names_type(const Value& types, std::string_view type) {
  return types.text == type || std::ranges::any_of(types.items, [&](const Value& one) { return one.text == type; });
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

Value with_natural_type(const Value& untyped) {
  const std::string_view word = trim_value(untyped.text);
  if (const auto number = number_of(untyped)) {
    return {.kind = Kind::kNumber, .position = untyped.position, .number = *number, .text = std::string(word)};
  }
  const bool yes = config::equals_ignoring_case(word, "true");
  if (yes || config::equals_ignoring_case(word, "false")) return boolean_value(yes, untyped.position);
  return {.kind = Kind::kString, .position = untyped.position, .text = untyped.text};
}

std::optional<Value> read_as(const Value& types, const Value& untyped) {
  Value natural = with_natural_type(untyped);
  for (const std::string_view type : {"integer", "number", "boolean"}) {
    if (names_type(types, type) && is_of_type(natural, type)) return natural;
  }
  if (names_type(types, "string")) return std::nullopt;
  if (names_type(types, "boolean")) {
    if (const auto value = parse_bool(untyped.text)) return boolean_value(*value, untyped.position);
  }
  if (!names_type(types, "array")) return std::nullopt;
  auto items = parse_list(untyped.text);
  if (!items) return std::nullopt;
  Value list{.kind = Kind::kList, .position = untyped.position};
  list.items.reserve(items->size());
  for (std::string& item : *items)
    list.items.push_back({.kind = Kind::kUntyped, .position = untyped.position, .text = std::move(item)});
  return list;
}

std::string shown(const Value& value) {
  std::string text;
  write_beginning(text, value);
  return config::printable(text, kShownMax);
}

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
