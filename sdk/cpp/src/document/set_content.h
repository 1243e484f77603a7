// The inside of a ConfigSet, for the readers, field binding and schema checks.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "conclave/config_set.h"
#include "document/origin.h"
#include "document/value.h"
#include "runtime/guarded.h"

namespace conclave::inline v1::internal::config {

using TextMap = std::map<std::string, std::string, std::less<>>;

constexpr std::size_t kPathBytesMax = 400;  // of a value's full name in a message

// One layer's version of a value.
struct Source {
  Origin origin = {};
  std::string text = {};
  bool decrypted = false;
};

// The names that the program's fields have. Messages may show them, even if they also occur in a decrypted value.
struct FieldNames {
  AnnotatedMutex mutex;
  std::set<std::string> names CONCLAVE_GUARDED_BY(mutex);
};

// {"a.b": 1} and {"a": {"b": 2}} have the same dotted name. Only nested fields can tell such values apart.
struct AmbiguousName {
  std::string name = {};
  const Value* first = nullptr;
  const Value* second = nullptr;
};

struct SetContent {
  TextMap values;

  // Only for a set with layers or decrypted values:
  std::map<std::string, std::vector<Source>, std::less<>> sources;  // of each value; the last one wins
  std::shared_ptr<FieldNames> field_names;                          // null without decrypted values

  // Only for a set that was read from a document:
  std::shared_ptr<const Value> document;
  std::map<std::string, const Value*, std::less<>> nodes;  // all but null values, by dotted name
  std::vector<AmbiguousName> ambiguous;
  bool nested = false;
  ConfigSet keys;  // the set that holds the document, and the origins of its positions

  TextMap::const_iterator find(std::string_view name) const;
  const Value* node(std::string_view name) const;
  Position position_of(std::string_view name) const;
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

// For the ambiguous names of a document: records that a field has read this very value.
void mark_read(const ConfigSet& document, const Value& value);
bool was_read(const ConfigSet& document, const Value& value);

// Adds the unread names of `document`, which was stored under `name`, to those of `set`.
void report_unread(const ConfigSet& set, const std::string& name, const ConfigSet& document);

}  // namespace conclave::inline v1::internal::config
