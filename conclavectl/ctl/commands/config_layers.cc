#include "ctl/commands/config_layers.h"

#include <algorithm>
#include <set>
#include <tuple>
#include <utility>

#include "conclave/config_layers.h"
#include "conclave/txn.h"
#include "ctl/commands/config_output.h"
#include "ctl/output/failure.h"
#include "ctl/output/text.h"

namespace ctl {
namespace {

constexpr const char* kEncryptedMark = "(encrypted)";

// The live keys of all layers, at one revision.
std::vector<conclave::ConfigLayer> read_config_layers(Context& context, const Arguments& arguments) {
  std::vector<std::string> prefixes = arguments.setting("inherits").values;
  prefixes.push_back(arguments.positional[0]);
  std::vector<conclave::ConfigLayer> layers;
  conclave::Txn txn;
  for (const std::string& prefix : prefixes) {
    const auto releases = conclave::ConfigReleases::open(context.client(), prefix);
    if (!releases) throw Failure(Exit::kBadArguments, releases.error().message);
    if (std::ranges::count(layers, releases->prefix(), &conclave::ConfigLayer::prefix) != 0)
      throw Failure(Exit::kBadArguments, "--inherits: \"" + prefix + "\" would be a layer twice");
    layers.push_back({releases->prefix()});
    txn.then(conclave::op::range({.key = releases->prefix(), .prefix = true}));
  }
  auto read = context.client().commit(txn);
  if (!read && read.error().code == conclave::Code::kPermissionDenied) {
    for (const conclave::ConfigLayer& layer : layers) {
      if (const auto one = context.client().range({.key = layer.prefix, .prefix = true, .count_only = true}); !one)
        throw Failure(Exit::kError, "cannot read the layer " + layer.prefix + ": " + describe(one.error()));
    }
  }
  const conclave::TxnResult result = std::move(read).or_throw();
  for (std::size_t i = 0; i < layers.size(); ++i) {
    for (const conclave::KeyValue& kv : std::get<conclave::RangeResult>(result.results.at(i).value).kvs)
      layers[i].values.emplace(kv.key.substr(layers[i].prefix.size()), kv.value);
    if (layers[i].values.empty()) warn("the layer " + layers[i].prefix + " has no keys");
  }
  return layers;
}

// None replaces another: a service lays each over its plain key.
std::vector<conclave::EffectiveValue> take_encrypted(std::vector<conclave::ConfigLayer>& layers) {
  std::vector<conclave::EffectiveValue> encrypted;
  for (conclave::ConfigLayer& layer : layers) {
    std::erase_if(layer.values, [&](const auto& value) {
      if (!conclave::is_encrypted(value.first, value.second)) return false;
      encrypted.push_back({.key = value.first, .value = kEncryptedMark, .layer = layer.prefix});
      return true;
    });
  }
  return encrypted;
}

void print_merged_key(Context& context, const conclave::ConfigSet& set, const std::string& name,
                      const std::vector<conclave::EffectiveValue>& encrypted) {
  for (const conclave::EffectiveValue& one : encrypted) {
    if (one.key == name || conclave::name_without_age(one.key) == name)
      warn(one.layer + one.key + " is encrypted, and is left out");
  }
  const std::string* text = set.find(name);
  if (text == nullptr) throw Failure(Exit::kError, "no layer has a readable key \"" + name + "\"");
  context.json() ? print_json(config_value_json(*text)) : print(*text);
}

conclave::ConfigSet merge_or_throw(const std::vector<conclave::ConfigLayer>& layers,
                                   const std::vector<conclave::AgeIdentity>& identities = {}) {
  auto set = conclave::merge_layers(layers, {}, identities);
  if (!set) throw Failure(Exit::kError, set.error().message);
  return std::move(*set);
}

// Hides each value that the layers do not also yield without their encrypted keys.
void hide_decrypted(std::vector<conclave::EffectiveValue>& values, const conclave::ConfigSet& plain) {
  std::set<std::tuple<std::string, std::string, std::string, std::string>> shown;
  for (const auto& [key, name, value, layer] : conclave::effective_values(plain))
    shown.emplace(key, name, value, layer);
  for (auto& [key, name, value, layer] : values) {
    if (!shown.contains({key, name, value, layer})) value = kEncryptedMark;
  }
}

}  // namespace

void print_layered_config(Context& context, const Arguments& arguments) {
  if (arguments.given("release") || arguments.given("overwritten-by"))
    throw Failure(Exit::kBadArguments, "--inherits reads the live keys, so it excludes --release and --overwritten-by");
  print_merged_layers(context, arguments, read_config_layers(context, arguments));
}

void print_merged_layers(Context& context, const Arguments& arguments, const std::vector<conclave::ConfigLayer>& layers,
                         const std::vector<conclave::AgeIdentity>& identities) {
  std::vector<conclave::ConfigLayer> plain = layers;
  std::vector<conclave::EffectiveValue> encrypted = take_encrypted(plain);
  if (!identities.empty()) encrypted.clear();
  const conclave::ConfigSet set = merge_or_throw(identities.empty() ? plain : layers, identities);
  if (arguments.positional.size() == 2) return print_merged_key(context, set, arguments.positional[1], encrypted);

  std::vector<conclave::EffectiveValue> values = conclave::effective_values(set);
  if (!identities.empty()) hide_decrypted(values, merge_or_throw(plain));
  values.insert(values.end(), encrypted.begin(), encrypted.end());
  if (values.empty() && set.values().empty()) throw Failure(Exit::kError, "no layer has any values");
  std::ranges::stable_sort(values, {}, &conclave::EffectiveValue::key);
  Json list = Json::array();
  for (const auto& [key, name, value, layer] : values) {
    if (context.json()) {
      const bool is_encrypted = (conclave::name_without_age(key) || !identities.empty()) && value == kEncryptedMark;
      list.push_back({{"key", key},
                      {"name", name},
                      {"value", is_encrypted ? Json{{"encrypted", true}} : config_value_json(value)},
                      {"layer", layer}});
    } else {
      const std::string place = name.empty() ? key : std::string(key).append(": ").append(name);
      print_line(escape(place) + " = " + escape(value) + "  [" + escape(layer) + "]");
    }
  }
  if (context.json()) print_json(list);
}

}  // namespace ctl
