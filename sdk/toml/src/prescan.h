// A pass over TOML text before toml++ parses it. toml++ builds its whole tree at once, destroys it recursively and
// keeps no number's text, so the limits and those texts must come from here.
#pragma once

#include <cstdint>
#include <map>
#include <string_view>
#include <utility>

#include "conclave/document.h"
#include "conclave/result.h"

namespace conclave::inline v1::internal::config {

// Unquoted words that contain a dot, by line and column.
using DottedWords = std::map<std::pair<std::uint32_t, std::uint32_t>, std::string_view>;

// Rejects text that is far beyond the limits on depth and count. TreeBuilder applies the exact limits afterwards.
Result<DottedWords> prescan_toml(std::string_view text, const DocumentLimits& limits);

}  // namespace conclave::inline v1::internal::config
