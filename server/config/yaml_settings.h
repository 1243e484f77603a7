// Flattens a YAML mapping into a list of settings.
#pragma once

#include <string>
#include <vector>

#include "base/result.h"

namespace config {

struct Setting {
  std::string key;    // in lower case; nested keys are joined with '.'
  std::string value;  // trimmed; empty for null; the items of a list are joined with ','
  int line = 0;       // of the key
};

// Supports anchors, aliases and merge keys. Errors are kInvalidArgument and begin with "PATH:LINE:" or "PATH:".
Result<std::vector<Setting>> read_yaml_settings(const std::string& path);

std::string quoted_key(std::string_view key);  // for messages

}  // namespace config
