#include "event_parser.h"

// The umbrella header of libfyaml 0.9.6 does not compile as C++.
#if __has_include(<libfyaml/libfyaml-core.h>)
#include <libfyaml/libfyaml-core.h>
#else
#include <libfyaml.h>
#endif

#include <algorithm>
#include <optional>

namespace conclave::inline v1::internal::config {
namespace {

constexpr std::size_t kTagDirectivesMax = 100;
constexpr std::size_t kIndicatorsPerValue = 20;
constexpr std::size_t kIndicatorsMax = 200'000;  // unless values_max is raised; up to 100 MB of tokens

fy_diag* create_diagnostics() {
  fy_diag_cfg options{};
  fy_diag_cfg_default(&options);
  options.fp = nullptr;
  options.output_fn = [](fy_diag*, void*, const char*, std::size_t) {};  // never write to the host's stderr
  options.level = FYET_ERROR;
  fy_diag* diagnostics = fy_diag_create(&options);
  if (diagnostics != nullptr) fy_diag_set_collect_errors(diagnostics, true);
  return diagnostics;
}

std::string token_text(fy_token* token) {
  std::size_t size = 0;
  const char* text = token != nullptr ? fy_token_get_text(token, &size) : nullptr;
  return text != nullptr ? std::string(text, size) : std::string();
}

std::optional<YamlEvent::Type> type_of(fy_event_type type) {
  switch (type) {
    case FYET_SCALAR:
      return YamlEvent::Type::kScalar;
    case FYET_ALIAS:
      return YamlEvent::Type::kAlias;
    case FYET_SEQUENCE_START:
      return YamlEvent::Type::kList;
    case FYET_MAPPING_START:
      return YamlEvent::Type::kMapping;
    case FYET_SEQUENCE_END:
    case FYET_MAPPING_END:
      return YamlEvent::Type::kCollectionEnd;
    case FYET_DOCUMENT_END:
      return YamlEvent::Type::kDocumentEnd;
    case FYET_STREAM_END:
      return YamlEvent::Type::kStreamEnd;
    default:
      return std::nullopt;
  }
}

Position to_position(int line, int column) {
  return {static_cast<std::uint32_t>(std::max(line, 0)), static_cast<std::uint32_t>(std::max(column, 0))};
}

}  // namespace

Status check_yaml_input(std::string_view text, std::size_t values_max) {
  const auto is_control = [](unsigned char c) { return c < ' ' && c != '\t' && c != '\n' && c != '\r'; };
  if (const auto found = std::ranges::find_if(text, is_control); found != text.end()) {
    const auto offset = static_cast<std::size_t>(found - text.begin());
    return error_at(PositionFinder(text).at(offset), "control character " + printable(text.substr(offset, 1)) +
                                                         "; write it as an escape in double quotes");
  }

  // The time to register %TAG directives is quadratic in their number.
  std::size_t directives = 0;
  for (std::size_t at = text.find("%TAG"); at != text.npos; at = text.find("%TAG", at + 1)) {
    if (++directives > kTagDirectivesMax)
      return error_at({}, "more than " + std::to_string(kTagDirectivesMax) + " %TAG directives");
  }

  // A [...] or {...} may turn out to be a key, so libfyaml queues all its tokens, at 200 bytes or more each, before it
  // reports the first. Nearly every token needs one of these characters.
  constexpr std::string_view kIndicators = "[]{},:?&*!#\"'";
  const std::string_view flow = text.substr(std::min(text.find_first_of("[{"), text.size()));
  const auto indicators = static_cast<std::size_t>(
      std::ranges::count_if(flow, [=](char c) { return kIndicators.find(c) != kIndicators.npos; }));
  if (indicators > kIndicatorsMax && indicators / kIndicatorsPerValue > values_max) {
    return error_at({}, "too many brackets, commas and quotes (" + std::to_string(indicators) + ") for at most " +
                            std::to_string(values_max) + " values (values_max)");
  }
  return {};
}

YamlEventParser::YamlEventParser(std::string_view text, bool lenient)
    : diagnostics_(create_diagnostics(), fy_diag_destroy), parser_(nullptr, fy_parser_destroy) {
  if (!diagnostics_) return;
  fy_parse_cfg options{};
  options.flags = static_cast<fy_parse_cfg_flags>(FYPCF_QUIET | FYPCF_DEFAULT_VERSION_1_2 | FYPCF_JSON_NONE |
                                                  (lenient ? FYPCF_SLOPPY_FLOW_INDENTATION : 0));
  options.diag = diagnostics_.get();
  parser_.reset(fy_parser_create(&options));
  if (parser_ && fy_parser_set_string(parser_.get(), text.data(), text.size()) != 0) parser_.reset();
}

Result<YamlEvent> YamlEventParser::next() {
  if (!parser_) return fail(Code::kResourceExhausted, "cannot create a YAML parser: out of memory");
  const auto release = [this](fy_event* event) { fy_parser_event_free(parser_.get(), event); };
  while (true) {
    const std::unique_ptr<fy_event, decltype(release)> raw(fy_parser_parse(parser_.get()), release);
    if (!raw || fy_parser_get_stream_error(parser_.get())) return syntax_error();
    const auto type = type_of(raw->type);
    if (!type) continue;
    // An empty scalar has no mark, and gets the position of the event before it.
    if (const fy_mark* mark = fy_event_start_mark(raw.get())) position_ = to_position(mark->line + 1, mark->column + 1);
    YamlEvent event{.type = *type, .position = position_};
    event.anchor = token_text(raw->type == FYET_ALIAS ? raw->alias.anchor : fy_event_get_anchor_token(raw.get()));
    event.tag = token_text(fy_event_get_tag_token(raw.get()));
    if (raw->type == FYET_SCALAR) {
      event.text = token_text(raw->scalar.value);
      event.plain = fy_token_scalar_style(raw->scalar.value) == FYSS_PLAIN;
    }
    return event;
  }
}

tl::unexpected<Error> YamlEventParser::syntax_error() {
  void* iterator = nullptr;
  const fy_diag_error* error = fy_diag_errors_iterate(diagnostics_.get(), &iterator);
  if (error == nullptr) return error_at(position_, "not YAML");
  error_position_ = to_position(error->line, error->column);
  const std::string_view cause = error->msg;
  lenient_may_help_ =
      (cause.starts_with("wrongly indented") && cause.find("flow") != cause.npos) || cause.starts_with("tab character");
  // Name the usual cause of the messages that describe it only in the parser's terms.
  std::string_view hint;
  if (cause.starts_with("wrongly indented") && cause.ends_with("quoted scalar")) {
    hint = "; is the closing quote missing?";
  } else if (cause == "invalid value after mapping" || cause == "invalid multiline plain key" ||
             cause.starts_with("could not find expected ':'")) {
    hint = "; expected \"name: value\", with a space after the colon";
  } else if (cause == "did not find expected node content") {
    hint = "; is a list item empty?";
  }
  return error_at(error_position_, "not YAML: " + printable(cause, 160).append(hint));
}

}  // namespace conclave::inline v1::internal::config
