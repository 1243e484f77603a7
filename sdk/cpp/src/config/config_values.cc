#include "config/config_values.h"

#include <utility>

#include "codec/cache_file.h"
#include "config/release_layout.h"

namespace conclave::inline v1::internal {
namespace {

constexpr const char* kConfigurationFile = "conclave-configuration";

Json encode_values(const ConfigMap& values) {
  Json::Object encoded;
  for (const auto& [name, value] : values) encoded.emplace_back(base64_encode(name), base64_encode(value));
  return encoded;
}

bool decode_values(const Json& encoded, ConfigMap& values) {
  for (const auto& [name, value] : encoded.members()) {
    auto plain_name = base64_decode(name);
    auto plain_value = base64_decode(value.text());
    if (!plain_name || !plain_value) return false;
    values.emplace(std::move(*plain_name), std::move(*plain_value));
  }
  return true;
}

}  // namespace

std::string completed_prefix(std::string prefix) {
  if (!prefix.empty() && !releases::ends_prefix(prefix.back())) prefix += '/';
  return prefix;
}

ConfigValues ConfigValues::of(const std::string& prefix, const RangeResult& list) {
  ConfigValues config{.values = {}, .revision = list.revision};
  for (const KeyValue& kv : list.kvs) config.values.emplace(kv.key.substr(prefix.size()), kv.value);
  return config;
}

const ConfigMap* CachedConfig::find(const std::string& layer, const std::string& prefix) const {
  if (layer == prefix) return &values;
  const auto found = inherited.find(layer);
  return found == inherited.end() ? nullptr : &found->second;
}

Status write_config(const std::string& path, const std::string& prefix, const ConfigValues& config,
                    const InheritedValues& inherited) {
  Json content = Json::object();
  content.set("prefix", base64_encode(prefix))
      .set("revision", number(config.revision))
      .set("values", encode_values(config.values));
  if (!inherited.empty()) {
    Json layers = Json::object();
    for (const auto& [layer, values] : inherited) layers.set(base64_encode(layer), encode_values(values));
    content.set("inherited", std::move(layers));
  }
  return write_cache_file(path, kConfigurationFile, content);
}

Result<CachedConfig> read_config(const std::string& path, const std::string& prefix) {
  const auto content = read_cache_file(path, kConfigurationFile);
  if (!content) return fail(content.error());
  const std::string stored = base64_decode((*content)["prefix"].text()).value_or("");
  if (stored != prefix && completed_prefix(stored) != prefix) {
    return fail(Code::kInvalidArgument, path + ": holds the configuration of another prefix");
  }
  CachedConfig config{{.revision = Revision{(*content)["revision"].integer()}}};
  bool valid = decode_values((*content)["values"], config.values);
  for (const auto& [layer, values] : (*content)["inherited"].members()) {
    const auto plain_layer = base64_decode(layer);
    valid = valid && plain_layer && decode_values(values, config.inherited[*plain_layer]);
  }
  if (!valid) return fail(Code::kDataLoss, path + ": a value is not base64");
  if (stored != prefix) {  // up to version 0.5.0, the file of "config/orders" had "/workers" and "-eu/workers"
    for (auto& [name, value] : std::exchange(config.values, {})) {
      if (name.starts_with('/')) config.values.emplace(name.substr(1), std::move(value));
    }
  }
  return config;
}

}  // namespace conclave::inline v1::internal
