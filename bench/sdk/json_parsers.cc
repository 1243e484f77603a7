// Time to turn a range response into the SDK's JSON value: Json::parse (nlohmann/json, with long strings bypassing it)
// against simdjson.
#include <simdjson.h>

#include <algorithm>
#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <string>
#include <utility>

#include "sdk/cpp/src/codec/json.h"

namespace {

using conclave::internal::Json;

Json convert(simdjson::dom::element element) {
  if (element.is_string()) return {element.get_string().value_unsafe()};
  if (element.is_array()) {
    Json::Array items;
    for (const simdjson::dom::element item : simdjson::dom::array(element)) items.push_back(convert(item));
    return {std::move(items)};
  }
  Json::Object members;  // a range response has only strings, arrays and objects
  for (const auto member : simdjson::dom::object(element)) members.emplace_back(member.key, convert(member.value));
  std::sort(members.begin(), members.end(), [](const auto& a, const auto& b) { return a.first < b.first; });
  return {std::move(members)};
}

std::string range_response(int keys, std::size_t value_bytes) {
  Json kvs = Json::array();
  for (int i = 0; i < keys; ++i) {
    kvs.push(Json::object()
                 .set("key", conclave::internal::base64_encode("services/orders/" + std::to_string(i)))
                 .set("create_revision", "1234")
                 .set("mod_revision", "5678")
                 .set("version", "9")
                 .set("value", conclave::internal::base64_encode(std::string(value_bytes, 'v'))));
  }
  Json header = Json::object().set("cluster_id", "14841639068965178418").set("member_id", "10276657743932975437");
  header.set("revision", "5678").set("raft_term", "2");
  return Json::object().set("header", header).set("kvs", kvs).set("count", std::to_string(keys)).dump();
}

// The best of nine batches.
template <class Parse>
double microseconds(const std::string& text, Parse parse) {
  const std::size_t calls = 1 + 2'000'000 / text.size();
  double best = 1e9;
  for (int batch = 0; batch < 9; ++batch) {
    const auto begin = std::chrono::steady_clock::now();
    for (std::size_t i = 0; i < calls; ++i)
      if (!parse(text).has("kvs")) std::abort();
    const std::chrono::duration<double, std::micro> took = std::chrono::steady_clock::now() - begin;
    best = std::min(best, took.count() / static_cast<double>(calls));
  }
  return best;
}

}  // namespace

int main() {
  simdjson::dom::parser parser;
  for (const auto& [keys, bytes] : {std::pair<int, std::size_t>{1, 16}, {1000, 256}, {1, 100 * 1024}}) {
    const std::string text = range_response(keys, bytes);
    const double ours = microseconds(text, [](const std::string& json) { return *Json::parse(json); });
    const double simd = microseconds(text, [&](const std::string& json) { return convert(parser.parse(json)); });
    std::printf("%4d keys of %6zu bytes: nlohmann %8.1f us, simdjson %8.1f us, ratio %.1f\n", keys, bytes, ours, simd,
                ours / simd);
  }
}
