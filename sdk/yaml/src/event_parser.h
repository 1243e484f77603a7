// YAML's events behind the types of the SDK.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

#include "conclave/result.h"
#include "document/text.h"

namespace conclave::inline v1::internal::config {

struct YamlEvent {
  enum class Type : std::uint8_t { kScalar, kAlias, kList, kMapping, kCollectionEnd, kDocumentEnd, kStreamEnd };

  Type type = Type::kStreamEnd;
  Position position = {};
  std::string anchor = {};  // that the node defines, or that the alias refers to
  std::string tag = {};
  std::string text = {};
  bool plain = false;  // a scalar without quotes or a block indicator
};

// Returns a function that yields the events of the UTF-8 `text`, one for each call.
Result<std::function<Result<YamlEvent>()>> yaml_events(std::string_view text);

}  // namespace conclave::inline v1::internal::config
