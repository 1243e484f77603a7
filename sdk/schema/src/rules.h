// A schema that was read: each of its keywords has been looked at, so that no document meets a fault of the schema.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <regex>
#include <string>
#include <string_view>

#include "codec/json.h"
#include "conclave/result.h"

namespace conclave::inline v1::internal {

struct SchemaRules {
  Json root;
  std::map<std::string, std::regex, std::less<>> patterns;     // by their text; each begins with "anything"
  std::map<std::string, const Json*, std::less<>> references;  // into `root`, by what $ref says
};

Result<std::shared_ptr<const SchemaRules>> read_rules(std::string_view text);

// JSON within the limits, no name twice in an object.
Result<Json> read_document(std::string_view text);

}  // namespace conclave::inline v1::internal
