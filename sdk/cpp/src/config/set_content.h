// The inside of a ConfigSet, for the readers, field binding and schema checks.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "conclave/config_set.h"
#include "config/value.h"

namespace conclave::inline v1::internal::config {

using TextMap = std::map<std::string, std::string, std::less<>>;

struct SetContent {
  TextMap values;
  bool slash_optional = false;  // the prefix lacks a final slash, so "workers" also finds "/workers"

  // Only for a set that was read from a document:
  std::shared_ptr<const Value> document;
  std::map<std::string, const Value*, std::less<>> nodes;  // all but null values, by dotted name
  bool nested = false;

  TextMap::const_iterator find(std::string_view name) const;
  const Value* node(std::string_view name) const;
  std::uint32_t line_of(std::string_view name) const;  // 0 if unknown
};

// Access that does not count as reading; see ConfigSet::unread.
struct SetAccess {
  static ConfigSet make(std::shared_ptr<const SetContent> content, Revision revision);
  static const SetContent& content(const ConfigSet& set);
  static SetUsage* usage(const ConfigSet& set) { return set.usage_.get(); }
  static void enable_unread(const ConfigSet& set);
  // A copy in which the named values, if present, are trimmed. Reading the copy counts as reading `set`.
  static ConfigSet with_trimmed(const ConfigSet& set, const std::vector<std::string>& names);
};

// The set of the keys below `prefix`.
ConfigSet set_below(std::string_view prefix, TextMap values, Revision revision);

}  // namespace conclave::inline v1::internal::config
