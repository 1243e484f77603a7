// --config-file: etcd's YAML keys, and every flag name as a key.
#pragma once

#include <string>

#include "config/flag.h"

namespace config {

// Errors and warnings name the file, the line and the key. Unlike etcd, it refuses unknown keys.
Status apply_config_file(const std::string& path, Draft& draft);

}  // namespace config
