// The files and directories that `config publish` is given, and the keys that they become.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "conclave/config_releases.h"

namespace ctl {

struct ConfigFile {
  std::string name = {};  // of its key, below the prefix
  std::string path = {};
  std::string bytes = {};
};

struct ConfigArgument {
  std::string path = {};
  std::string name = {};  // empty unless it was given as NAME=PATH
  bool is_directory = false;
  std::vector<ConfigFile> files = {};
};

// Reads FILE, DIRECTORY, NAME=FILE or NAME=DIRECTORY. Throws Failure.
ConfigArgument read_config_argument(const std::string& text);

// The keys that the edit sets or removes by name.
std::set<std::string> named_keys(const conclave::ConfigEdit& edit);

// Warns of live keys that stay as they are, although the argument was probably meant to change or remove them.
void warn_of_missed_keys(const ConfigArgument& argument, const conclave::ConfigEdit& edit,
                         const conclave::ReleaseStatus& before, bool published);

}  // namespace ctl
