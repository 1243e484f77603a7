// A schema that was read: each of its keywords has been looked at, so that no document meets a fault of the schema.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>

#include "conclave/result.h"
#include "pattern.h"
#include "values.h"

namespace conclave::inline v1::internal {

struct SchemaRules {
  Value root;
  std::map<std::string, Pattern, std::less<>> patterns;         // by their text
  std::map<std::string, const Value*, std::less<>> references;  // into `root`, by what $ref says
  bool has_leading_slashes = false;                             // it names properties such as "/workers"
};

Result<std::shared_ptr<const SchemaRules>> read_rules(std::string_view text);

// JSON within the limits, no name twice in an object.
Result<Value> read_document(std::string_view text);

}  // namespace conclave::inline v1::internal
