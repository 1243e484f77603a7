// Where a value stands in its document, and how faults name it.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

#include "document/redaction.h"

namespace conclave::inline v1::internal {

// A link of the chain up to the document's root, made on the way down: only a fault costs a string.
struct Place {
  const Place* above = nullptr;
  std::string_view name = {};
  std::optional<std::size_t> index = std::nullopt;  // instead of a name
};

std::string dotted_name(const Place& place, std::size_t part_bytes_max);  // "servers.0.host"
ErrorText fault_at(const Place& place, const ErrorText& what);            // "servers.0.host: what"; at the root "what"

}  // namespace conclave::inline v1::internal
