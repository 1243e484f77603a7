// Merges .properties and .env files. Programs disagree about their quoting and encoding, so lines are moved unchanged.
#pragma once

#include <cstddef>
#include <string>
#include <vector>

#include "conclave/result.h"
#include "document/text.h"

namespace conclave::inline v1::internal::config {

// A file as its lenient parser divides it. Offsets count bytes of `text`.
struct FlatFile {
  // An assignment, or a command of a shell, which has no name. It includes the lines that continue it.
  struct Entry {
    std::string name = {};
    std::size_t begin = 0;
    std::size_t name_begin = 0;    // after `export`
    std::size_t end = 0;           // before the end of its last line
    std::size_t literal_size = 0;  // of the comment or single-quoted value at its end
    bool appends = false;          // NAME+=value
    // Only some programs see these assigned: B in `export A=1 B=2`, or on the line after a backslash.
    std::vector<std::string> further_names = {};
  };

  std::string text = {};
  std::vector<Entry> entries = {};
  std::size_t separator = std::string::npos;  // the first "#---" of .properties, or a final "set +a" of .env
  Position statement = {};                    // the first line of a .env file that assigns no value; line 0 if none
  bool has_conditions = false;                // a shell may skip some lines
};

Result<FlatFile> divide_env(std::string text);
Result<FlatFile> divide_properties(std::string text);

// An entry of `upper` takes the place of the first one with its name, and new ones follow. It moves above the lines
// that use it, and below the variables that it uses; if it cannot do both, the merge fails.
Result<std::string> merge_env(const FlatFile& lower, const FlatFile& upper);

// The same within the first section. If a profile could then override `upper`, it becomes a last section instead.
Result<std::string> merge_properties(const FlatFile& lower, const FlatFile& upper);

}  // namespace conclave::inline v1::internal::config
