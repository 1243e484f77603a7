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

template <class T>
class Fields;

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
    static_assert(!sizeof(T),
                  "Fields cannot read this type: give one_of(...), a parser or its Fields as third argument");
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
struct EachByType : ByType {};  // for the items of a list, one by one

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

// A place in a ConfigSet: a value, or a collection of further settings. Errors of these functions name its full path.
struct Setting;

enum class Shape : std::uint8_t { kValue, kValueOrList, kListOfValues, kList, kMapping };

struct FieldSpec {
  std::string name;
  bool required = false;
  Shape shape = Shape::kValue;
};

using ReadPart = std::function<Status(std::string_view key, const Setting&)>;

Status read_root(const ConfigSet& set, const std::function<Status(const Setting&)>& read);
Status read_text(const Setting& at, Shape shape, const std::function<Status(std::string_view)>& read);
// Calls `read` with the index of each field that is present.
Status read_fields(const Setting& at, const std::vector<FieldSpec>& fields,
                   const std::function<Status(std::size_t, const Setting&)>& read);
Status read_entries(const Setting& at, Shape of_entries, const ReadPart& read);
Status read_items(const Setting& at, Shape of_items, const ReadPart& read);
bool has_numbered_values(const Setting& at);  // hosts/0 and hosts/1 rather than hosts

template <class T>
concept StringMap = std::is_same_v<typename T::key_type, std::string> && requires {
  typename T::mapped_type;
};

template <class Rule>
struct IsFields : std::false_type {};
template <class T>
struct IsFields<Fields<T>> : std::true_type {};

// A rule that does not fit a collection as a whole applies to its elements.
template <class Member, class Rule>
constexpr Shape shape_of() {
  using Type = typename Unwrap<Member>::Type;
  if constexpr (std::is_invocable_r_v<Result<Member>, const Rule&, std::string_view>) {
    return Shape::kValueOrList;
  } else if constexpr (std::is_same_v<Rule, OneOf<Type>> || std::is_same_v<Rule, OneOf<Member>>) {
    return IsVector<Type>::value ? Shape::kValueOrList : Shape::kValue;
  } else if constexpr (IsVector<Type>::value) {
    constexpr bool kOfValues = shape_of<typename Type::value_type, Rule>() == Shape::kValue;
    return kOfValues && std::is_same_v<Rule, ByType> ? Shape::kListOfValues : Shape::kList;
  } else {
    return StringMap<Type> || IsFields<Rule>::value ? Shape::kMapping : Shape::kValue;
  }
}

// `into` has its default. What the setting leaves out of a struct stays as it is.
template <class Member, class Rule>
Status read_setting(Member& into, const Setting& at, const Rule& rule) {
  constexpr Shape kShape = shape_of<Member, Rule>();
  if constexpr (kShape == Shape::kListOfValues) {
    if (has_numbered_values(at)) return read_setting(into, at, EachByType{});
  }
  if constexpr (kShape != Shape::kList && kShape != Shape::kMapping) {
    return read_text(at, kShape, [&](std::string_view text) -> Status {
      auto parsed = read_value<Member>(text, rule);
      if (!parsed) return fail(std::move(parsed.error()));
      into = std::move(*parsed);
      return {};
    });
  } else if constexpr (IsOptional<Member>::value) {
    if (!into) into = typename Member::value_type{};
    return read_setting(*into, at, rule);
  } else if constexpr (IsVector<Member>::value) {
    using Item = typename Member::value_type;
    into.clear();
    return read_items(at, shape_of<Item, Rule>(), [&](std::string_view /*key*/, const Setting& part) {
      Item item{};
      Status done = read_setting(item, part, rule);
      into.push_back(std::move(item));
      return done;
    });
  } else if constexpr (StringMap<Member>) {
    Member defaults = std::exchange(into, Member());
    const auto read_entry = [&](std::string_view key, const Setting& part) {
      const std::string name(key);
      into.insert(defaults.extract(name));
      return read_setting(into[name], part, rule);
    };
    return read_entries(at, shape_of<typename Member::mapped_type, Rule>(), read_entry);
  } else {
    return rule.read_into(into, at);
  }
}

}  // namespace internal

template <class T>
class Fields {
 public:
  // `rule`: between(...), one_of(...), a parser, or the Fields of a nested struct; left out, the member's type alone
  // decides. The member may also be a std::optional, std::vector or std::map<std::string, ...> of what the rule reads,
  // at any depth. A list or map that is present replaces the default's elements.
  template <class Member, class Rule = internal::ByType>
  Fields& required(std::string name, Member T::*member, Rule rule = {}) {
    return add(std::move(name), true, member, std::move(rule));
  }
  // A key that is missing leaves the member as T has it, or as the struct that encloses T has set it.
  template <class Member, class Rule = internal::ByType>
  Fields& optional(std::string name, Member T::*member, Rule rule = {}) {
    return add(std::move(name), false, member, std::move(rule));
  }

  // kInvalidArgument with the first field that is missing or wrong. Names that no field reads are not an error; see
  // ConfigSet::unread.
  Result<T> operator()(const ConfigSet& set) const {
    T value{};
    auto bound = internal::read_root(set, [&](const internal::Setting& root) { return read_into(value, root); });
    if (!bound) return fail(std::move(bound.error()));
    return value;
  }

 private:
  template <class Member, class Rule>
  friend Status internal::read_setting(Member& into, const internal::Setting& at, const Rule& rule);

  Status read_into(T& value, const internal::Setting& at) const {
    return internal::read_fields(
        at, fields_, [&](std::size_t index, const internal::Setting& part) { return readers_[index](value, part); });
  }

  template <class Member, class Rule>
  Fields& add(std::string name, bool required, Member T::*member, Rule rule) {
    fields_.push_back({std::move(name), required, internal::shape_of<Member, Rule>()});
    readers_.emplace_back([member, rule = std::move(rule)](T& into, const internal::Setting& at) {
      return internal::read_setting(into.*member, at, rule);
    });
    return *this;
  }
  std::vector<internal::FieldSpec> fields_;
  std::vector<std::function<Status(T&, const internal::Setting&)>> readers_;  // one for each field
};

}  // namespace v1
}  // namespace conclave
