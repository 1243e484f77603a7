#include "event_parser.h"

#include <algorithm>
#include <memory>

#include "libyaml.h"

namespace conclave::inline v1::internal::config {
namespace {

YamlEvent::Type type_of(yaml_event_type_t type) {
  switch (type) {
    case YAML_SCALAR_EVENT:
      return YamlEvent::Type::kScalar;
    case YAML_ALIAS_EVENT:
      return YamlEvent::Type::kAlias;
    case YAML_SEQUENCE_START_EVENT:
      return YamlEvent::Type::kList;
    case YAML_MAPPING_START_EVENT:
      return YamlEvent::Type::kMapping;
    case YAML_SEQUENCE_END_EVENT:
    case YAML_MAPPING_END_EVENT:
      return YamlEvent::Type::kCollectionEnd;
    default:
      return YamlEvent::Type::kStreamEnd;
  }
}

}  // namespace

Result<std::function<Result<YamlEvent>()>> yaml_events(std::string_view text) {
  const auto is_control = [](unsigned char c) { return c < ' ' && c != '\t' && c != '\n' && c != '\r'; };
  if (const auto found = std::ranges::find_if(text, is_control); found != text.end()) {
    const auto offset = static_cast<std::size_t>(found - text.begin());
    return error_at(PositionFinder(text).at(offset), "control character " + printable(text.substr(offset, 1)) +
                                                         "; write it as an escape in double quotes");
  }
  return [parser = std::make_shared<Libyaml>(text)]() -> Result<YamlEvent> {
    const bool parsed = parser->next();
    const Position position{static_cast<std::uint32_t>(parser->line()), static_cast<std::uint32_t>(parser->column())};
    if (!parsed) return error_at(position, "not YAML: " + parser->problem());
    return YamlEvent{.type = type_of(parser->type()),
                     .position = position,
                     .anchor = std::string(parser->anchor()),
                     .tag = std::string(parser->tag()),
                     .text = parser->text(),
                     .plain = parser->plain()};
  };
}

}  // namespace conclave::inline v1::internal::config
