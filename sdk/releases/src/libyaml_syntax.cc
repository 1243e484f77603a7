#include "libyaml_syntax.h"

#include <yaml.h>

#include <memory>

#include "composer.h"

namespace conclave::inline v1::internal::releases {
namespace {

class LibyamlParser {
 public:
  explicit LibyamlParser(std::string_view text) : ready_(yaml_parser_initialize(&parser_) != 0) {
    if (ready_) yaml_parser_set_input_string(&parser_, reinterpret_cast<const yaml_char_t*>(text.data()), text.size());
  }
  ~LibyamlParser() { yaml_parser_delete(&parser_); }
  LibyamlParser(const LibyamlParser&) = delete;
  LibyamlParser& operator=(const LibyamlParser&) = delete;

  Result<config::YamlEvent> next() {
    using Type = config::YamlEvent::Type;
    yaml_event_t raw{};
    if (!ready_ || yaml_parser_parse(&parser_, &raw) == 0) return syntax_error();
    const std::unique_ptr<yaml_event_t, decltype(&yaml_event_delete)> owner(&raw, yaml_event_delete);
    const auto event = [&](Type type, const yaml_char_t* anchor = nullptr, const yaml_char_t* tag = nullptr) {
      return config::YamlEvent{
          .type = type, .position = position_of(raw.start_mark), .anchor = chars(anchor), .tag = chars(tag)};
    };
    switch (raw.type) {
      case YAML_SCALAR_EVENT: {
        config::YamlEvent scalar = event(Type::kScalar, raw.data.scalar.anchor, raw.data.scalar.tag);
        scalar.text.assign(chars(raw.data.scalar.value), raw.data.scalar.length);
        scalar.plain = raw.data.scalar.style == YAML_PLAIN_SCALAR_STYLE;
        return scalar;
      }
      case YAML_ALIAS_EVENT:
        return event(Type::kAlias, raw.data.alias.anchor);
      case YAML_SEQUENCE_START_EVENT:
        return event(Type::kList, raw.data.sequence_start.anchor, raw.data.sequence_start.tag);
      case YAML_MAPPING_START_EVENT:
        return event(Type::kMapping, raw.data.mapping_start.anchor, raw.data.mapping_start.tag);
      case YAML_SEQUENCE_END_EVENT:
      case YAML_MAPPING_END_EVENT:
        return event(Type::kCollectionEnd);
      case YAML_STREAM_START_EVENT:
      case YAML_DOCUMENT_START_EVENT:
      case YAML_DOCUMENT_END_EVENT:
        return event(Type::kDocumentEnd);  // the composer skips it
      default:
        return event(Type::kStreamEnd);
    }
  }

 private:
  static const char* chars(const yaml_char_t* text) {
    return text != nullptr ? reinterpret_cast<const char*>(text) : "";
  }
  static config::Position position_of(const yaml_mark_t& mark) {
    return {static_cast<std::uint32_t>(mark.line + 1), static_cast<std::uint32_t>(mark.column + 1)};
  }

  tl::unexpected<Error> syntax_error() const {
    if (parser_.problem == nullptr) return fail(Code::kResourceExhausted, "cannot parse YAML: out of memory");
    // The scanner's context is the start of the faulty token, such as a quote that is never closed.
    const bool in_token = parser_.error == YAML_SCANNER_ERROR && parser_.context != nullptr;
    return config::error_at(position_of(in_token ? parser_.context_mark : parser_.problem_mark),
                            std::string("not YAML: ") + parser_.problem);
  }

  yaml_parser_t parser_{};
  const bool ready_;
};

}  // namespace

Result<config::Documents> parse_any_yaml(std::string_view text, const DocumentLimits& limits,
                                         config::Warnings& warnings) {
  if (!config::check_yaml_input(text, limits.values_max)) return config::parse_lenient_yaml(text, limits, warnings);
  LibyamlParser parser(text);
  auto first = config::compose_yaml([&] { return parser.next(); }, limits, &warnings);
  if (first) return first;
  auto second = config::parse_lenient_yaml(text, limits, warnings);
  if (second || second.error().detail.line >= first.error().detail.line) return second;
  return first;
}

}  // namespace conclave::inline v1::internal::releases
