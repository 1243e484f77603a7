// The value tree that every document reader produces, and that field binding and schema checks consume.
#pragma once

#include <algorithm>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "document/text.h"

namespace conclave::inline v1::internal::config {

// Unlike std::pair, this does not inspect `T`, so Clang can instantiate it while it completes Value.
template <class T>
struct Named {
  std::string first;
  T second;
};

struct Value {
  enum class Kind : std::uint8_t {
    kNull,
    kBoolean,  // `text` is "true" or "false"
    kNumber,
    kString,
    kUntyped,  // a key's value, a .properties value or an unquoted YAML scalar: its consumer decides on the type
    kList,
    kMapping,
  };
  using Member = Named<Value>;

  Kind kind = Kind::kNull;
  bool unquoted = false;      // a TOML date, time or float
  bool unquoted_key = false;  // YAML programs read the keys 80 and "80" differently
  bool removed = false;       // only during a merge
  std::uint32_t order = 0;    // ascends with the position of a member in its file
  Position position = {};     // for a member of a mapping, that of its key
  long double number = 0;     // of a kNumber; holds every 64-bit integer exactly
  std::string text = {};      // of a scalar; empty for a null that is not spelled out
  std::vector<Value> items = {};
  std::vector<Member> members = {};                  // sorted by name, without duplicates
  std::shared_ptr<const std::string> tag = nullptr;  // of YAML, if it was read verbatim

  bool is(Kind other) const { return kind == other; }
  bool is_collection() const { return is(Kind::kList) || is(Kind::kMapping); }
  const Value* find(std::string_view name) const;  // null if there is no such member
};

// Inline, because a schema check spends most of its time here.
inline const Value* Value::find(std::string_view name) const {
  const auto before = [](const Member& member, std::string_view other) { return other.compare(member.first) > 0; };
  const auto found = std::lower_bound(members.begin(), members.end(), name, before);
  return found != members.end() && found->first == name ? &found->second : nullptr;
}

std::optional<long double> read_number(std::string_view text);  // any form that a numeric field accepts
ErrorText describe(const Value& value);  // for messages: "a mapping", "a list", "null" or the quoted text

}  // namespace conclave::inline v1::internal::config
