// Maps configuration keys to relative file paths that cannot leave the target directory.
#pragma once

#include <map>
#include <string>
#include <string_view>

#include "conclave/config_set.h"

namespace ctl {

using SyncFiles = std::map<std::string, std::string>;  // contents by relative path

// The subdirectory in which `config sync` keeps the file contents and its own state.
inline constexpr std::string_view kSyncStateDirectory = ".conclave";

// Throws Failure (kInvalidInput) naming the first key that cannot be a file, or that clashes with another key.
SyncFiles files_of_keys(const conclave::ConfigSet& set);

}  // namespace ctl
