// libyaml's event parser, with messages for users. The server includes this header too, so it uses nothing of the SDK.
#pragma once

#include <yaml.h>

#include <algorithm>
#include <string>
#include <string_view>
#include <utility>

#include "masking.h"

namespace conclave::inline v1::internal {

class Libyaml {
 public:
  // `text` is UTF-8.
  explicit Libyaml(std::string_view text) : text_(masking::mask(text)) {
    std::size_t directives = 0;
    for (std::size_t at = text.find("%TAG"); at != text.npos; at = text.find("%TAG", at + 1)) ++directives;
    if (directives > kTagDirectivesMax) {
      problem_ = "more than " + std::to_string(kTagDirectivesMax) + " %TAG directives";
    } else if (!masking::can_mask(text)) {
      problem_ = "the unassigned code points U+D0000 to U+DFFFF are not supported";
    } else if (yaml_parser_initialize(&parser_) == 0) {
      problem_ = "out of memory";
    } else {
      yaml_parser_set_input_string(&parser_, reinterpret_cast<const yaml_char_t*>(text_.data()), text_.size());
    }
  }
  ~Libyaml() {
    yaml_event_delete(&event_);
    yaml_parser_delete(&parser_);
  }
  Libyaml(const Libyaml&) = delete;
  Libyaml& operator=(const Libyaml&) = delete;

  // Advances to the next event that is not the start or the end of a document. On failure, see problem().
  bool next() {
    while (problem_.empty()) {
      const bool after_plain = plain();
      const std::size_t last_line = event_.end_mark.line;
      yaml_event_delete(&event_);
      if (yaml_parser_parse(&parser_, &event_) == 0) {
        explain(after_plain && mark_.line < last_line && last_line == parser_.problem_mark.line);
      } else if (type() != YAML_STREAM_START_EVENT && type() != YAML_DOCUMENT_START_EVENT &&
                 type() != YAML_DOCUMENT_END_EVENT) {
        mark_ = event_.start_mark;
        if (tag().size() <= kTagBytesMax) return true;
        problem_ = "a tag is longer than " + std::to_string(kTagBytesMax) + " bytes";
      }
    }
    return false;
  }

  const std::string& problem() const { return problem_; }
  // Of the event or the problem, counted from 1.
  std::size_t line() const { return mark_.line + 1; }
  std::size_t column() const { return mark_.column + 1; }

  yaml_event_type_t type() const { return event_.type; }
  std::string_view anchor() const { return properties().first; }  // that the node defines, or that the alias refers to
  std::string_view tag() const { return properties().second; }
  bool plain() const { return type() == YAML_SCALAR_EVENT && event_.data.scalar.style == YAML_PLAIN_SCALAR_STYLE; }
  std::string text() const {
    if (type() != YAML_SCALAR_EVENT) return {};
    const auto& scalar = event_.data.scalar;
    return masking::unmask({chars(scalar.value), scalar.length}, scalar.style == YAML_DOUBLE_QUOTED_SCALAR_STYLE);
  }

 private:
  static constexpr std::size_t kTagDirectivesMax = 100;  // the time to register them is quadratic in their number
  static constexpr std::size_t kTagBytesMax = 256;       // each use of a %TAG copies its prefix

  static const char* chars(const yaml_char_t* text) {
    return text != nullptr ? reinterpret_cast<const char*>(text) : "";
  }

  std::pair<std::string_view, std::string_view> properties() const {
    const auto of = [](const auto& node) { return std::pair(chars(node.anchor), chars(node.tag)); };
    if (type() == YAML_SCALAR_EVENT) return of(event_.data.scalar);
    if (type() == YAML_SEQUENCE_START_EVENT) return of(event_.data.sequence_start);
    if (type() == YAML_MAPPING_START_EVENT) return of(event_.data.mapping_start);
    return {type() == YAML_ALIAS_EVENT ? chars(event_.data.alias.anchor) : "", ""};
  }

  // `in_long_text`: the fault is on the last of several lines of unquoted text, which rarely was meant as such.
  void explain(bool in_long_text) {
    problem_ = parser_.problem != nullptr ? parser_.problem : "out of memory";
    const std::string_view context = parser_.context != nullptr ? parser_.context : "";
    std::string expected = "; expected \"name: value\", with a space after the colon";
    if (std::string_view(text_).contains(":\u00A0")) expected += " instead of a no-break space (U+00A0)";
    const yaml_mark_t last_event = std::exchange(mark_, parser_.problem_mark);
    if (parser_.error == YAML_READER_ERROR) {
      const std::string_view before = std::string_view(text_).substr(0, parser_.problem_offset);
      mark_.line = static_cast<std::size_t>(std::ranges::count(before, '\n'));
    } else if (context.ends_with("a quoted scalar") && problem_.starts_with("found unexpected")) {
      mark_ = parser_.context_mark;
      problem_ += "; is the closing quote missing?";
    } else if (context.ends_with("a simple key")) {
      mark_ = parser_.context_mark;
      problem_ += expected;
    } else if (in_long_text && problem_.starts_with("mapping values")) {
      problem_ = "this text continues up to a colon in line " + std::to_string(line()) + expected +
                 ", and the same indentation for all names";
      mark_ = last_event;
    } else if (problem_.starts_with("mapping values")) {
      problem_ += "; quote text that contains \": \"";
    } else if (problem_.ends_with("cannot start any token")) {
      problem_ += "; use spaces instead of a tab character, and quote text that starts with @, ` or %";
    } else if (context.ends_with("an anchor") || context.ends_with("an alias")) {
      problem_ += "; an anchor's name has only letters, digits, - and _; quote text that starts with & or *";
    } else if (!context.empty() && parser_.context_mark.line != mark_.line) {
      problem_.append(" ").append(context).append(" that starts in line ");
      problem_ += std::to_string(parser_.context_mark.line + 1);
    }
  }

  const std::string text_;
  yaml_parser_t parser_{};
  yaml_event_t event_{};
  yaml_mark_t mark_{};
  std::string problem_;
};

}  // namespace conclave::inline v1::internal
