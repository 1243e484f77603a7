// Lists the keys below a prefix like a directory, one page at a time.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "conclave/client.h"

namespace console {

struct KeyEntry {
  std::string key = {};  // a directory's ends with its "/"
  bool directory = false;
  conclave::Revision mod_revision{};
};

struct KeyPage {
  std::int64_t count = 0;  // of all keys below the prefix
  std::vector<KeyEntry> entries = {};
  std::optional<std::string> next = std::nullopt;  // where the next page starts
};

// These throw conclave::Exception.

// The page starts at `from`. With `flat`, it has every key instead of one entry per subdirectory. If skipping large
// subdirectories takes long, the page ends early.
KeyPage list_keys(const conclave::Client& client, const std::string& prefix, const std::string& from, bool flat);
std::int64_t count_keys(const conclave::Client& client, const std::string& prefix);

}  // namespace console
