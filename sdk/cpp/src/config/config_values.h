// What a ConfigReloader knows of its prefix: the values as of one revision, and their copy on disk.
#pragma once

#include <map>
#include <string>

#include "conclave/config_publisher.h"
#include "conclave/kv.h"
#include "conclave/result.h"

namespace conclave::inline v1::internal {

// "config/orders" becomes "config/orders/", as it does for releases, and so does not cover "config/orders-eu/".
std::string completed_prefix(std::string prefix);

struct ConfigValues {
  std::map<std::string, std::string, std::less<>> values = {};  // by what follows the prefix
  Revision revision{};                                          // of the last change that is in

  static ConfigValues of(const std::string& prefix, const RangeResult& list);
};

using InheritedValues = std::map<std::string, ConfigMap>;  // by prefix

struct CachedConfig : ConfigValues {
  InheritedValues inherited = {};

  // Null if the file, which is that of `prefix`, lacks this layer.
  const ConfigMap* find(const std::string& layer, const std::string& prefix) const;
};

// As cache_file.h; kInvalidArgument: it holds another prefix.
Status write_config(const std::string& path, const std::string& prefix, const ConfigValues& config,
                    const InheritedValues& inherited = {});
Result<CachedConfig> read_config(const std::string& path, const std::string& prefix);

}  // namespace conclave::inline v1::internal
