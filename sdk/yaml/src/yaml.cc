// Reads YAML with libyaml.
#include "conclave/yaml.h"

#include "composer.h"
#include "document/reader.h"

namespace conclave {
inline namespace v1 {
namespace internal::config {
namespace {

Result<Documents> parse_yaml_stream(std::string_view text, const DocumentLimits& limits, Warnings* lenient) {
  // JSON is also YAML. Its own parser reads every valid object, which libyaml does not.
  if (trim_value(text).starts_with('{')) {
    if (auto json = single_document(parse_json(text, limits))) return json;
  }
  const auto events = yaml_events(text);
  if (!events) return fail(events.error());
  return compose_yaml(*events, limits, lenient);
}

Result<Value> parse_yaml(std::string_view text, const DocumentLimits& limits) {
  auto documents = parse_yaml_stream(text, limits, nullptr);
  if (!documents) return fail(std::move(documents.error()));
  if (documents->empty()) return error_at({}, "the document is empty; write {} to use the defaults");
  return std::move(documents->front());
}

}  // namespace

Result<Documents> parse_lenient_yaml(std::string_view text, const DocumentLimits& limits, Warnings& warnings) {
  return parse_yaml_stream(text, limits, &warnings);
}

const DocumentFormat& yaml_format() noexcept {
  static constexpr DocumentFormat kFormat{FormatId::kYaml, Layout::kNested, parse_yaml, parse_lenient_yaml};
  return kFormat;
}

}  // namespace internal::config

Result<ConfigSet> read_yaml(std::string_view text, Revision revision, const YamlLimits& limits) {
  return read_set(internal::config::yaml_format(), text, revision, limits);
}

}  // namespace v1
}  // namespace conclave
