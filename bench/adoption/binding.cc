// Times the merging and binding of nested settings at the default value limit and at ten times that.
//
//   config_binding
//
// Prints a Markdown table of the shortest times in several rounds. The exit status is 1 if a time grows more than
// 1.5 times as fast as the size.
#include <algorithm>
#include <chrono>
#include <cstdio>
#include <functional>
#include <map>
#include <stdexcept>
#include <string>
#include <vector>

#include "conclave/config_layers.h"
#include "conclave/fields.h"
#include "conclave/toml.h"
#include "conclave/yaml.h"

namespace {

constexpr std::size_t kScale = 10;
constexpr double kRatioMax = 1.5 * kScale;
constexpr int kRounds = 9;

struct Peer {
  std::string host;
  int port = 0;
};

struct Settings {
  std::vector<Peer> list;
  std::map<std::string, Peer> map;
};

// The text of a collection of peers. In `entry`, @ stands for the peer's number and $ for its port.
struct Layout {
  std::string key;  // empty for plain keys, whose names begin with `entry`
  std::string shape;
  std::string entry;
  std::string start = {};
  std::string separator = {};
  std::string end = {};
};

std::string fill(const std::string& pattern, std::size_t number, int port) {
  std::string text;
  for (const char c : pattern)
    text += c == '@' ? std::to_string(number) : c == '$' ? std::to_string(port) : std::string{c};
  return text;
}

conclave::ConfigMap make_values(const Layout& layout, std::size_t peers, int port) {
  conclave::ConfigMap values;
  for (std::size_t i = 0; i < peers; ++i) {
    const std::string entry = fill(layout.entry, i, port);
    if (layout.key.empty()) {
      values[entry + "host"] = fill("h@", i, port);
      values[entry + "port"] = std::to_string(port);
    } else {
      values[layout.key] += (i == 0 ? layout.start : layout.separator) + entry + (i + 1 == peers ? layout.end : "");
    }
  }
  return values;
}

// Every layer sets every value, with the layer's number as the port.
double measure_ms(const Layout& layout, int layer_count, std::size_t scale) {
  conclave::DocumentLimits limits;
  limits.values_max *= scale;
  limits.bytes_max *= scale;
  const std::size_t peers = (limits.values_max - 2) / 3;  // a peer has three values, and two enclose the peers
  std::vector<conclave::ConfigLayer> layers;
  for (int port = 1; port <= layer_count; ++port)
    layers.push_back({fill("layer-$/", 0, port), make_values(layout, peers, port)});

  const auto peer = conclave::Fields<Peer>{}.required("host", &Peer::host).required("port", &Peer::port);
  const auto fields =
      conclave::Fields<Settings>{}.optional("list", &Settings::list, peer).optional("map", &Settings::map, peer);
  std::function<conclave::Result<Settings>(const conclave::ConfigSet&)> bind = fields;
  if (layout.key.ends_with(".json")) bind = conclave::json_document(layout.key, fields, limits);
  if (layout.key.ends_with(".yaml")) bind = conclave::yaml_document(layout.key, fields, limits);
  if (layout.key.ends_with(".toml")) bind = conclave::toml_document(layout.key, fields, limits);

  const auto start = std::chrono::steady_clock::now();
  const Settings bound = bind(conclave::merge_layers(layers).or_throw()).or_throw();
  const std::chrono::duration<double, std::milli> elapsed = std::chrono::steady_clock::now() - start;
  if (bound.list.size() + bound.map.size() != peers ||
      (bound.list.empty() ? bound.map.begin()->second : bound.list.back()).port != layer_count)
    throw std::runtime_error("the bound settings are wrong");
  return elapsed.count();
}

}  // namespace

int main() try {
  const Layout layouts[] = {
      {"app.json", "list", R"({"host": "h@", "port": $})", R"({"list": [)", ",\n", "]}"},
      {"app.json", "map", R"("p@.example": {"host": "h@", "port": $})", R"({"map": {)", ",\n", "}}"},
      {"app.yaml", "list", "- host: h@\n  port: $\n", "list:\n"},
      {"app.yaml", "map", "  p@.example:\n    host: h@\n    port: $\n", "map:\n"},
      {"app.toml", "list", "[[list]]\nhost = 'h@'\nport = $\n"},
      {"app.toml", "map", "[map.'p@.example']\nhost = 'h@'\nport = $\n"},
      {"", "list", "list/@/"},
      {"", "map", "map/p@.example/"},
  };
  bool linear = true;
  std::puts("| Source | Objects in a | Layers | 1×, ms | 10×, ms | Ratio |\n|---|---|--:|--:|--:|--:|");
  for (const Layout& layout : layouts) {
    for (const int layers : {1, 2}) {
      double small = measure_ms(layout, layers, 1);
      double large = measure_ms(layout, layers, kScale);
      for (int round = 1; round < kRounds; ++round) {
        small = std::min(small, measure_ms(layout, layers, 1));
        large = std::min(large, measure_ms(layout, layers, kScale));
      }
      std::printf("| %s | %s | %d | %.1f | %.1f | %.1f |\n", layout.key.empty() ? "plain keys" : layout.key.c_str(),
                  layout.shape.c_str(), layers, small, large, large / small);
      linear = linear && large / small <= kRatioMax;
    }
  }
  return linear ? 0 : 1;
} catch (const std::exception& error) {
  std::fprintf(stderr, "config_binding: %s\n", error.what());
  return 1;
}
