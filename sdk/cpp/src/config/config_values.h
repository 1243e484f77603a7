// What a ConfigReloader knows of its prefix: the values as of one revision, and their copy on disk.
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "conclave/config_publisher.h"
#include "conclave/kv.h"
#include "conclave/result.h"
#include "conclave/watch.h"

namespace conclave::inline v1::internal {

struct ConfigValues {
  std::map<std::string, std::string, std::less<>> values = {};  // by what follows the prefix
  Revision revision{};                                          // of the last change that is in
  std::uint64_t resets = 0;                                     // as ConfigSnapshot has it

  static ConfigValues of(const std::string& prefix, const RangeResult& list);
  void apply(const std::string& prefix, const WatchBatch& batch);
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
