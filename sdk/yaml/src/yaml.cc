// Reads YAML with libfyaml.
#include "conclave/yaml.h"

#include "composer.h"
#include "document/reader.h"
#include "runtime/classic_locale.h"

namespace conclave {
inline namespace v1 {
namespace internal::config {
namespace {

bool is_closing_bracket_at(std::string_view text, Position position) {
  PositionFinder positions(text);
  for (std::size_t at = text.find_first_of("]}"); at != text.npos; at = text.find_first_of("]}", at + 1)) {
    const Position found = positions.at(at);
    if (found.line == position.line && found.column == position.column) return true;
  }
  return false;
}

Result<Documents> parse_yaml_stream(std::string_view text, const DocumentLimits& limits, Warnings* lenient) {
  // JSON is also YAML. Its own parser reads every valid object, and needs no lookahead.
  if (trim_value(text).starts_with('{')) {
    if (auto json = single_document(parse_json(text, limits))) return json;
  }
  if (auto checked = check_yaml_input(text, limits.values_max); !checked) return fail(std::move(checked.error()));
  const ClassicLocale classic;  // libfyaml uses <ctype.h>
  {
    YamlEventParser strict(text, false);
    auto documents = compose_yaml([&] { return strict.next(); }, limits, lenient);
    if (documents || !(strict.lenient_may_help() || is_closing_bracket_at(text, strict.error_position())))
      return documents;
  }
  // YAML 1.2 requires all further lines of a [...] or {...} to be indented with spaces. Common parsers do not.
  YamlEventParser unindented(text, true);
  return compose_yaml([&] { return unindented.next(); }, limits, lenient);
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
