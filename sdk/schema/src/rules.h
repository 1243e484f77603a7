// A schema that was read: each of its keywords has been looked at, so that no document meets a fault of the schema.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <unordered_map>
#include <unordered_set>

#include "conclave/result.h"
#include "pattern.h"
#include "values.h"

namespace conclave::inline v1::internal {

// Without a known $schema, a schema is read as 2020-12 plus the keywords that this draft has replaced.
enum class Draft : std::uint8_t { k4, k6, k7, k2019, k2020, kUndeclared };

struct SchemaRules {
  Value root;
  Draft draft = Draft::kUndeclared;
  std::map<std::string, Pattern, std::less<>> patterns;       // by their text
  std::unordered_map<const Value*, const Value*> references;  // from the value of a $ref to its target
  std::unordered_set<const Value*> ignored;                   // the values of keywords that have no effect in `draft`
};

Result<std::shared_ptr<const SchemaRules>> read_rules(std::string_view text);

// JSON within the limits, no name twice in an object.
Result<Value> read_document(std::string_view text);

}  // namespace conclave::inline v1::internal
