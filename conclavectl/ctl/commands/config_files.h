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

// Throws Failure if a file was probably meant for another live key. Warns of live keys that a directory lacks.
void check_missed_keys(const ConfigArgument& argument, const conclave::ConfigEdit& edit,
                       const conclave::ReleaseStatus& before);

}  // namespace ctl
