// From text to a struct: which key fills which member, with which limits. Used as ConfigReloader's `bind`.
#pragma once

#include <algorithm>
#include <chrono>
#include <cmath>
#include <cstdint>
#include <functional>
#include <limits>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

#include "conclave/byte_size.h"
#include "conclave/config_set.h"
#include "conclave/result.h"
#include "conclave/types.h"

namespace conclave {
inline namespace v1 {

namespace internal {

// The parsers ignore a leading byte order mark and surrounding white space. Their errors quote the text and name the
// rule; the caller adds the field's name.
std::string_view trim_value(std::string_view text);
tl::unexpected<Error> invalid_value(std::string_view text, std::string_view problem);  // "\"text\" problem"

Result<bool> parse_bool(std::string_view text);
// Decimal, 0x or 0o. A fraction or an exponent is allowed if the value is whole: "8.0", "1e3".
Result<std::int64_t> parse_int(std::string_view text);
Result<std::uint64_t> parse_uint(std::string_view text);
Result<double> parse_double(std::string_view text);
Result<float> parse_float(std::string_view text);
// "500ms", "2s", "1m30s"; a bare number is refused.
Result<std::chrono::nanoseconds> parse_duration(std::string_view text);
Result<ByteSize> parse_byte_size(std::string_view text);
// A JSON array of scalars, or comma-separated items. An item in double quotes may hold anything; "" is a quote.
Result<std::vector<std::string>> parse_list(std::string_view text);

using ExactDuration = std::chrono::duration<long double, std::nano>;

template <class T>
struct IsVector : std::false_type {};
template <class T>
struct IsVector<std::vector<T>> : std::true_type {};
template <class T>
struct IsOptional : std::false_type {};
template <class T>
struct IsOptional<std::optional<T>> : std::true_type {};
template <class T>
struct IsDuration : std::false_type {};
template <class R, class P>
struct IsDuration<std::chrono::duration<R, P>> : std::true_type {};

template <class T>
Result<T> parse_duration_as(std::string_view text) {
  const auto parsed = parse_duration(text);
  if (!parsed) return fail(parsed.error());
  const ExactDuration exact = *parsed;
  if (exact > ExactDuration(T::max())) return invalid_value(text, "is out of range");
  if constexpr (std::is_floating_point_v<typename T::rep>) {
    return std::chrono::duration_cast<T>(exact);
  } else {
    const auto rounded = std::chrono::duration_cast<T>(*parsed);
    if (rounded != *parsed) return invalid_value(text, "is finer than the unit of this setting");
    return rounded;
  }
}

template <class T>
Result<T> parse_value(std::string_view text) {
  if constexpr (std::is_same_v<T, std::string>) {
    return std::string(text);
  } else if constexpr (std::is_same_v<T, bool>) {
    return parse_bool(text);
  } else if constexpr (std::is_integral_v<T>) {
    auto parsed = [&] {
      if constexpr (std::is_signed_v<T>) {
        return parse_int(text);
      } else {
        return parse_uint(text);
      }
    }();
    if (!parsed) return fail(std::move(parsed.error()));
    if (!std::in_range<T>(*parsed)) {
      return invalid_value(text, "is out of range (" + std::to_string(std::numeric_limits<T>::min()) + " to " +
                                     std::to_string(std::numeric_limits<T>::max()) + ")");
    }
    return static_cast<T>(*parsed);
  } else if constexpr (std::is_same_v<T, float>) {
    return parse_float(text);
  } else if constexpr (std::is_floating_point_v<T>) {
    auto parsed = parse_double(text);
    if (!parsed) return fail(std::move(parsed.error()));
    return static_cast<T>(*parsed);
  } else if constexpr (IsDuration<T>::value) {
    return parse_duration_as<T>(text);
  } else if constexpr (std::is_same_v<T, ByteSize>) {
    return parse_byte_size(text);
  } else if constexpr (IsOptional<T>::value) {
    auto parsed = parse_value<typename T::value_type>(text);
    if (!parsed) return fail(std::move(parsed.error()));
    return T(std::move(*parsed));
  } else if constexpr (IsVector<T>::value) {
    auto parts = parse_list(text);
    if (!parts) return fail(std::move(parts.error()));
    T list;
    for (const std::string& part : *parts) {
      auto parsed = parse_value<typename T::value_type>(part);
      if (!parsed) return fail(std::move(parsed.error()));
      list.push_back(std::move(*parsed));
    }
    return list;
  } else {
    static_assert(!sizeof(T), "Fields cannot read this type: give one_of(...) or a parser as third argument");
  }
}

}  // namespace internal

// Limits, both inclusive: `between(1, 64)`, `between(10ms, 10s)`.
template <class V>
struct Between {
  V low;
  V high;
};
template <class A, class B>
Between<std::common_type_t<A, B>> between(A low, B high) {
  using V = std::common_type_t<A, B>;
  return {static_cast<V>(std::move(low)), static_cast<V>(std::move(high))};
}

// The names of an enum's values: `one_of<Level>({{"low", Level::kLow}, {"high", Level::kHigh}})`.
template <class V>
struct OneOf {
  std::map<std::string, V, std::less<>> names;
};
template <class V>
OneOf<V> one_of(std::map<std::string, V, std::less<>> names) {
  return {std::move(names)};
}

namespace internal {

std::string format_duration(std::chrono::nanoseconds value);  // "500ms", "2s"
std::string format_byte_size(ByteSize value);                 // "10MiB"
std::string format_number(double value);                      // the shortest text that reads back as `value`
std::string format_number(float value);
// The index of the name that `text` equals, ignoring surrounding white space and, if that is unambiguous, letter case.
Result<std::size_t> match_name(std::string_view text, const std::vector<std::string_view>& names);

template <class V>
std::string format_limit(const V& value) {
  if constexpr (IsDuration<V>::value) {
    return format_duration(std::chrono::duration_cast<std::chrono::nanoseconds>(value));
  } else if constexpr (std::is_same_v<V, ByteSize>) {
    return format_byte_size(value);
  } else if constexpr (std::is_same_v<V, float>) {
    return format_number(value);
  } else if constexpr (std::is_floating_point_v<V>) {
    return format_number(static_cast<double>(value));
  } else if constexpr (std::is_integral_v<V>) {
    return std::to_string(value);
  } else {
    return std::string(value);
  }
}

template <class A, class B>
constexpr bool kIsCoarser = std::is_floating_point_v<A> && (!std::is_floating_point_v<B> || sizeof(A) < sizeof(B));

// Compares at the precision of the less precise type, so that a value that is written like its limit equals it.
template <class A, class B>
bool less(const A& a, const B& b) {
  if constexpr (std::is_integral_v<A> && std::is_integral_v<B>) {
    return std::cmp_less(a, b);
  } else if constexpr (std::is_floating_point_v<A> && std::is_floating_point_v<B>) {
    using Narrow = std::conditional_t<kIsCoarser<A, B>, A, B>;
    if (std::max<long double>(std::fabs(a), std::fabs(b)) > std::numeric_limits<Narrow>::max()) return a < b;
    return static_cast<Narrow>(a) < static_cast<Narrow>(b);
  } else if constexpr (IsDuration<A>::value && IsDuration<B>::value) {
    using Narrow = std::conditional_t<kIsCoarser<typename A::rep, typename B::rep>, A, B>;
    using Common = std::conditional_t<std::is_floating_point_v<typename Narrow::rep>, Narrow, ExactDuration>;
    return std::chrono::duration_cast<Common>(ExactDuration(a)) < std::chrono::duration_cast<Common>(ExactDuration(b));
  } else {
    return a < b;
  }
}

template <class Member>
struct Unwrap {
  using Type = Member;
};
template <class V>
struct Unwrap<std::optional<V>> {
  using Type = V;
};

// How a text becomes a member: by its type alone, by its type within limits, by a table, or by the user's parser
// (`Result<Member>(std::string_view)`).
struct ByType {};

template <class Member>
Result<Member> read_value(std::string_view text, const ByType&) {
  return parse_value<Member>(text);
}
template <class Member, class V>
Result<Member> read_value(std::string_view text, const Between<V>& limits) {
  auto parsed = parse_value<typename Unwrap<Member>::Type>(text);
  if (!parsed) return fail(std::move(parsed.error()));
  if (less(*parsed, limits.low) || less(limits.high, *parsed))
    return invalid_value(text, "must be between " + format_limit(limits.low) + " and " + format_limit(limits.high));
  return Member(std::move(*parsed));
}
template <class Member, class V>
Result<Member> read_value(std::string_view text, const OneOf<V>& table) {
  if (const auto it = table.names.find(text); it != table.names.end()) return Member(it->second);
  std::vector<std::string_view> names;
  for (const auto& entry : table.names) names.push_back(entry.first);
  const auto index = match_name(text, names);
  if (!index) return fail(index.error());
  return Member(table.names.find(names[*index])->second);
}
// The parser gets the exact bytes first, because it may read binary data.
template <class Member, class Parser>
requires std::is_invocable_r_v < Result<Member>,
const Parser&, std::string_view > Result<Member> read_value(std::string_view text, const Parser& parser) {
  Result<Member> parsed = parser(text);
  const std::string_view trimmed = trim_value(text);
  if (parsed || trimmed.size() == text.size()) return parsed;
  return parser(trimmed);
}

struct FieldSpec {
  std::string name;
  bool required = false;
  bool accepts_list = false;
};

// Checks the presence and shape of each field's value, and calls `read` with the field's index and the value's text.
Status bind_fields(const ConfigSet& set, const std::vector<FieldSpec>& fields,
                   const std::function<Status(std::size_t, std::string_view)>& read);

}  // namespace internal

template <class T>
class Fields {
 public:
  // `rule`: between(...), one_of(...), or a parser; left out, the member's type alone decides.
  template <class Member, class Rule = internal::ByType>
  Fields& required(std::string name, Member T::*member, Rule rule = {}) {
    return add(std::move(name), true, member, std::move(rule));
  }
  // A key that is missing leaves the member as T has it.
  template <class Member, class Rule = internal::ByType>
  Fields& optional(std::string name, Member T::*member, Rule rule = {}) {
    return add(std::move(name), false, member, std::move(rule));
  }

  // kInvalidArgument with the first field that is missing or wrong. Names that no field reads are not an error; see
  // ConfigSet::unread.
  Result<T> operator()(const ConfigSet& set) const {
    T value{};
    auto bound = internal::bind_fields(
        set, fields_, [&](std::size_t index, std::string_view text) { return readers_[index](value, text); });
    if (!bound) return fail(std::move(bound.error()));
    return value;
  }

 private:
  template <class Member, class Rule>
  Fields& add(std::string name, bool required, Member T::*member, Rule rule) {
    auto read = [member, rule = std::move(rule)](T& into, std::string_view text) -> Status {
      auto parsed = internal::read_value<Member>(text, rule);
      if (!parsed) return fail(std::move(parsed.error()));
      into.*member = std::move(*parsed);
      return {};
    };
    constexpr bool kAcceptsList = internal::IsVector<typename internal::Unwrap<Member>::Type>::value ||
                                  std::is_invocable_v<const Rule&, std::string_view>;
    fields_.push_back({std::move(name), required, kAcceptsList});
    readers_.emplace_back(std::move(read));
    return *this;
  }
  std::vector<internal::FieldSpec> fields_;
  std::vector<std::function<Status(T&, std::string_view)>> readers_;  // one for each field
};

}  // namespace v1
}  // namespace conclave
