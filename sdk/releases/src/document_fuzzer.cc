// Feeds the same bytes to every document reader and every value parser.
#include <chrono>
#include <cstdint>
#include <cstdlib>
#include <string_view>

#include "conclave/config_layers.h"
#include "conclave/toml.h"
#include "conclave/yaml.h"
#include "formats.h"

namespace {

using namespace conclave;
using internal::releases::read_documents;

void require(bool condition) {
  if (!condition) std::abort();
}

// Messages are logged, so they must be short and free of control characters.
template <class T>
void check_message(const Result<T>& result) {
  if (result) return;
  require(!result.error().message.empty() && result.error().message.size() < 2000);
  for (const unsigned char c : result.error().message) require(c >= ' ');
}

void parse_values(std::string_view text) {
  check_message(internal::parse_value<bool>(text));
  check_message(internal::parse_value<std::int8_t>(text));
  check_message(internal::parse_value<float>(text));
  check_message(internal::parse_value<std::chrono::duration<int, std::milli>>(text));
  check_message(internal::parse_value<std::vector<std::vector<std::uint64_t>>>(text));
  if (const auto number = internal::parse_int(text))
    require(internal::parse_double(text) == static_cast<double>(*number));
  if (const auto time = internal::parse_duration(text))
    require(internal::parse_duration(internal::format_duration(*time)) == *time);
  if (const auto size = internal::parse_byte_size(text))
    require(internal::parse_byte_size(internal::format_byte_size(*size)) == *size);
}

// Either half of the text is a layer. Their merge must be a document again.
void merge_halves(const char* name, std::string_view text) {
  const auto merged = merge_layers({{"a/", {{name, std::string(text.substr(0, text.size() / 2))}}},
                                    {"b/", {{name, std::string(text.substr(text.size() / 2))}}}});
  check_message(merged);
  if (!merged) return;
  (void)effective_values(*merged);
  internal::config::Warnings warnings;
  require(read_documents(*internal::releases::format_of(name), name, *merged->find(name), warnings).has_value());
}

}  // namespace

// NOLINTNEXTLINE(readability-identifier-naming)
extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string_view text(reinterpret_cast<const char*>(data), size);
  parse_values(text);
  for (const char* name : {".yaml", ".toml", ".properties", ".env", ".json"}) {
    const internal::releases::Format& format = *internal::releases::format_of(name);
    const auto bound = read_set(format, text, {}, {});
    check_message(bound);
    internal::config::Warnings warnings;
    const auto published = read_documents(format, name, text, warnings);
    check_message(published);
    require(published || !bound);
    merge_halves(name, text);
  }
  const auto json = read_json(text);
  if (json && internal::config::read_tree(internal::config::parse_json, text, {}))  // without comments
    require(read_yaml(text)->values() == json->values());
  return 0;
}
