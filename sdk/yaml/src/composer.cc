#include "composer.h"

#include <algorithm>
#include <map>
#include <optional>
#include <vector>

#include "conclave/fields.h"
#include "document/tree_builder.h"

namespace conclave::inline v1::internal::config {
namespace {

using Kind = Value::Kind;
using Type = YamlEvent::Type;

constexpr std::string_view kStandardTags = "tag:yaml.org,2002:";
constexpr std::string_view kMappingTag = "tag:yaml.org,2002:map";

// The tag as people write it: "!!str", "!secret".
std::string short_tag(const std::string& tag) {
  return tag.starts_with(kStandardTags) ? "!!" + tag.substr(kStandardTags.size()) : tag;
}

// The tag in a form that needs no %TAG directive.
std::string written_tag(std::string_view tag) {
  constexpr std::string_view kHexDigits = "0123456789ABCDEF";
  const bool standard = tag.starts_with(kStandardTags);
  const bool local = tag.starts_with('!');
  std::string text = standard ? "!!" : local ? "!" : "!<";
  for (const char c : tag.substr(standard ? kStandardTags.size() : local ? 1 : 0)) {
    const bool literal = is_alphanumeric(c) || std::string_view("-;/?:@&=+$_.~*'()").contains(c);
    const auto byte = static_cast<unsigned char>(c);
    text += literal ? std::string(1, c) : std::string{'%', kHexDigits[byte >> 4U], kHexDigits[byte & 15U]};
  }
  return standard || local ? text : text + '>';
}

bool is_null_text(std::string_view text) {
  return text.empty() || text == "~" || text == "null" || text == "Null" || text == "NULL";
}

// Null if the tag is unknown or does not fit the node.
std::optional<Kind> kind_of(const YamlEvent& event) {
  const std::string tag = short_tag(event.tag);
  const bool untagged = tag.empty() || tag == "!";
  if (event.type == Type::kList && (untagged || tag == "!!seq")) return Kind::kList;
  if (event.type == Type::kMapping && (untagged || tag == "!!map")) return Kind::kMapping;
  if (event.type != Type::kScalar) return std::nullopt;
  if (tag.empty() && event.plain) return is_null_text(event.text) ? Kind::kNull : Kind::kUntyped;
  if (untagged || tag == "!!str" || tag == "!!timestamp" || tag == "!!merge") return Kind::kString;
  if (tag == "!!null" && is_null_text(event.text)) return Kind::kNull;
  if ((tag == "!!int" && (parse_int(event.text) || parse_uint(event.text))) ||
      (tag == "!!float" && parse_double(event.text)))
    return Kind::kNumber;
  if (tag == "!!bool" && parse_bool(event.text)) return Kind::kBoolean;
  return std::nullopt;
}

bool is_core_number(std::string_view text) {
  constexpr std::string_view kDigits = "0123456789";
  const auto consists_of = [](std::string_view part, std::string_view characters) {
    return !part.empty() && part.find_first_not_of(characters) == part.npos;
  };
  const auto without_sign = [](std::string_view part) { return part.substr(part.find_first_of("+-") == 0 ? 1 : 0); };
  if (text.starts_with("0x")) return consists_of(text.substr(2), "0123456789abcdefABCDEF");
  if (text.starts_with("0o")) return consists_of(text.substr(2), "01234567");
  if (text == ".nan" || text == ".NaN" || text == ".NAN") return true;
  text = without_sign(text);
  if (text == ".inf" || text == ".Inf" || text == ".INF") return true;
  const std::size_t exponent = text.find_first_of("eE");
  std::string digits(text.substr(0, exponent));
  if (const std::size_t point = digits.find('.'); point != digits.npos) digits.erase(point, 1);
  return consists_of(digits, kDigits) &&
         (exponent == text.npos || consists_of(without_sign(text.substr(exponent + 1)), kDigits));
}

// The kind of the node without its tag.
Kind core_kind_of(const YamlEvent& event) {
  constexpr std::string_view kBooleans[] = {"true", "True", "TRUE", "false", "False", "FALSE"};
  if (event.type != Type::kScalar) return event.type == Type::kList ? Kind::kList : Kind::kMapping;
  if (!event.plain) return Kind::kString;
  if (is_null_text(event.text)) return Kind::kNull;
  if (std::ranges::count(kBooleans, event.text) != 0) return Kind::kBoolean;
  return is_core_number(event.text) ? Kind::kNumber : Kind::kString;
}

// An alias replays the recorded events of its anchor, so the builder's limits count every copy and anchors themselves
// cost no copy.
class Composer {
 public:
  Composer(const DocumentLimits& limits, Warnings* lenient) : builder_(limits, lenient) {}

  Result<Documents> compose(const YamlEvents& next) {
    Documents documents;
    while (true) {
      auto event = next();
      if (!event) return fail(builder_.with_path(std::move(event.error())));
      if (event->type == Type::kStreamEnd) return documents;
      if (event->type == Type::kDocumentEnd) continue;
      const bool empty_document = open_.empty() && event->plain && event->text.empty() && event->tag.empty();
      if (empty_document) continue;
      if (!documents.empty() && !lenient())
        return error_at(event->position, "a second document starts here; expected one");
      if (auto added = record(std::move(*event)); !added) return fail(std::move(added.error()));
      if (open_.empty()) documents.push_back(builder_.take());
    }
  }

 private:
  struct Step {
    YamlEvent event;
    Kind kind = Kind::kNull;
    std::size_t target = 0;  // of an alias: the first step of the anchored node
    std::size_t end = 0;     // of a node: one past its last step, or 0 while it is open
  };

  bool lenient() const { return builder_.lenient() != nullptr; }

  Status record(YamlEvent event) {
    const std::size_t index = steps_.size();
    Step step{.event = std::move(event)};
    const YamlEvent& added = step.event;
    if (added.type == Type::kCollectionEnd) {
      steps_[open_.back()].end = index + 1;
      open_.pop_back();
    } else if (added.type == Type::kAlias) {
      const auto anchor = anchors_.find(added.anchor);
      const bool cyclic = anchor != anchors_.end() && steps_[anchor->second].end == 0;
      if (cyclic && lenient() && !builder_.verbatim())
        return record({.type = Type::kScalar, .position = added.position, .plain = true});
      if (anchor == anchors_.end() || cyclic) {
        return error_at(added.position,
                        "the alias " + ErrorText::value("*" + printable(added.anchor)) +
                            (anchor == anchors_.end() ? " has no anchor before it" : " is inside its own anchor"));
      }
      step.target = anchor->second;
    } else {
      auto kind = kind_of(added);
      if (builder_.verbatim() && added.type == Type::kScalar && kind != Kind::kNull) {
        kind = added.plain ? Kind::kUntyped : Kind::kString;
      } else if (lenient() && kind.value_or(Kind::kUntyped) == Kind::kUntyped) {
        kind = core_kind_of(added);
      }
      if (!kind) {
        return fail(builder_.with_path(
            error_at(added.position, "the tag " + ErrorText::value(printable(short_tag(added.tag))) +
                                         " is unknown or does not fit its value; quote a value that starts with !")
                .value()));
      }
      step.kind = *kind;
      if (!added.anchor.empty()) anchors_[added.anchor] = index;
      if (added.type == Type::kScalar) {
        step.end = index + 1;
      } else {
        open_.push_back(index);
      }
    }
    return play(steps_.emplace_back(std::move(step)));
  }

  Status play(const Step& step) {
    const YamlEvent& event = step.event;
    if (event.type == Type::kCollectionEnd) return builder_.close();
    if (event.type == Type::kAlias) {
      for (std::size_t i = step.target; i < steps_[step.target].end; ++i) {
        if (auto played = play(steps_[i]); !played) return played;
      }
      return {};
    }
    if (builder_.expects_key() && event.type != Type::kScalar) {
      constexpr std::string_view kProblem = "a mapping key is not a scalar; quote text that starts with { or [";
      if (!lenient() || builder_.verbatim()) return error_at(event.position, kProblem);
      builder_.lenient()->add(event.position, kProblem);
    } else if (builder_.expects_key()) {
      if (event.text == "<<" && ((event.plain && event.tag.empty()) || short_tag(event.tag) == "!!merge")) {
        builder_.merge_key(event.position);
      } else if (builder_.verbatim() && !event.tag.empty() && short_tag(event.tag) != "!!str") {
        return error_at(event.position, "a mapping key has a tag, which a merge would lose");
      } else {
        builder_.key(event.text, event.position, event.plain && event.tag.empty());
      }
      return {};
    }
    if (builder_.verbatim() && !event.tag.empty() && event.tag != kMappingTag) builder_.tag(written_tag(event.tag));
    if (event.type != Type::kScalar) return builder_.open(step.kind, event.position);
    if (step.kind == Kind::kBoolean)
      return builder_.scalar(step.kind, *parse_bool(event.text) ? "true" : "false", event.position);
    return builder_.scalar(step.kind, event.text, event.position);
  }

  TreeBuilder builder_;
  std::vector<Step> steps_;
  std::vector<std::size_t> open_;
  std::map<std::string, std::size_t> anchors_;
};

}  // namespace

Result<Documents> compose_yaml(const YamlEvents& next, const DocumentLimits& limits, Warnings* lenient) {
  return Composer(limits, lenient).compose(next);
}

}  // namespace conclave::inline v1::internal::config
