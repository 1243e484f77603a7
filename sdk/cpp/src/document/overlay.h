// Lays one value tree over another.
#pragma once

#include <functional>
#include <set>
#include <string>
#include <string_view>

#include "document/value.h"

namespace conclave::inline v1::internal::config {

// Mappings merge recursively, null removes, and anything else replaces. A YAML key that is followed by nothing changes
// nothing. Members keep their order, and new ones follow. `server.port` and `port` within `server` are the same
// setting, and keep the spelling of `lower`.
void lay_over(Value& lower, Value upper);

// Whether Spring applies a document with this dotted name only to some profiles.
inline bool is_profile_condition(std::string_view name) {
  return name.starts_with("spring.config.activate.") || name == "spring.profiles";
}

// Finds the names that together form a list, and are therefore replaced together.
class ListNames {
 public:
  // A list has an item [0]. Without one, as in errors[404], the numbers are the keys of a map.
  void add(std::string_view name);
  // "allow" for "allow[0]" and "allow[1].host", and otherwise the name itself.
  std::string_view whole(std::string_view name) const;

 private:
  std::set<std::string, std::less<>> lists_;
};

}  // namespace conclave::inline v1::internal::config
