// Turns YAML events into a value tree: resolves tags, aliases and merge keys.
#include "conclave/yaml.h"

#include <map>
#include <optional>
#include <vector>

#include "config/reader.h"
#include "config/tree_builder.h"
#include "event_parser.h"

namespace conclave {
inline namespace v1 {
namespace internal::config {
namespace {

using Kind = Value::Kind;
using Type = YamlEvent::Type;

constexpr std::string_view kStandardTags = "tag:yaml.org,2002:";

// The tag as people write it: "!!str", "!secret".
std::string short_tag(const std::string& tag) {
  return tag.starts_with(kStandardTags) ? "!!" + tag.substr(kStandardTags.size()) : tag;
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

// An alias replays the recorded events of its anchor, so the builder's limits count every copy and anchors themselves
// cost no copy.
class Composer {
 public:
  explicit Composer(const DocumentLimits& limits) : builder_(limits) {}

  Result<Value> compose(YamlEventParser& parser) {
    bool complete = false;
    while (true) {
      auto event = parser.next();
      if (!event) return fail(builder_.with_path(std::move(event.error())));
      if (event->type == Type::kStreamEnd) break;
      if (event->type == Type::kDocumentEnd) {
        complete = !steps_.empty();
        continue;
      }
      const bool empty_document = open_.empty() && event->plain && event->text.empty() && event->tag.empty();
      if (empty_document) continue;
      if (complete) return error_at(event->position, "a second document starts here; expected one");
      if (auto added = record(std::move(*event)); !added) return fail(std::move(added.error()));
    }
    if (!complete) return error_at({}, "the document is empty; write {} to use the defaults");
    return builder_.take();
  }

 private:
  struct Step {
    YamlEvent event;
    Kind kind = Kind::kNull;
    std::size_t target = 0;  // of an alias: the first step of the anchored node
    std::size_t end = 0;     // of a node: one past its last step, or 0 while it is open
  };

  Status record(YamlEvent event) {
    const std::size_t index = steps_.size();
    Step step{.event = std::move(event)};
    const YamlEvent& added = step.event;
    if (added.type == Type::kCollectionEnd) {
      steps_[open_.back()].end = index + 1;
      open_.pop_back();
    } else if (added.type == Type::kAlias) {
      const auto anchor = anchors_.find(added.anchor);
      if (anchor == anchors_.end() || steps_[anchor->second].end == 0) {
        return error_at(added.position,
                        "the alias *" + printable(added.anchor) +
                            (anchor == anchors_.end() ? " has no anchor before it" : " is inside its own anchor"));
      }
      step.target = anchor->second;
    } else {
      const auto kind = kind_of(added);
      if (!kind) {
        return fail(builder_.with_path(
            error_at(added.position, "the tag " + printable(short_tag(added.tag)) +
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
    if (builder_.expects_key()) {
      if (event.type != Type::kScalar)
        return error_at(event.position, "a mapping key is not a scalar; quote text that starts with { or [");
      if (event.text == "<<" && (step.kind == Kind::kUntyped || short_tag(event.tag) == "!!merge")) {
        builder_.merge_key(event.position);
      } else {
        builder_.key(event.text, event.position);
      }
      return {};
    }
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

bool is_closing_bracket_at(std::string_view text, Position position) {
  PositionFinder positions(text);
  for (std::size_t at = text.find_first_of("]}"); at != text.npos; at = text.find_first_of("]}", at + 1)) {
    const Position found = positions.at(at);
    if (found.line == position.line && found.column == position.column) return true;
  }
  return false;
}

Result<Value> parse_yaml(std::string_view text, const DocumentLimits& limits) {
  // JSON is also YAML. Its own parser reads every valid object, and needs no lookahead.
  if (trim_value(text).starts_with('{')) {
    if (auto json = parse_json(text, limits)) return json;
  }
  if (auto checked = check_yaml_input(text, limits.values_max); !checked) return fail(std::move(checked.error()));
  {
    YamlEventParser strict(text, false);
    auto tree = Composer(limits).compose(strict);
    if (tree || !is_closing_bracket_at(text, strict.error_position())) return tree;
  }
  // YAML 1.2 requires the ] or } that ends a multi-line value to be indented. Most files do not indent it.
  YamlEventParser lenient(text, true);
  return Composer(limits).compose(lenient);
}

}  // namespace
}  // namespace internal::config

Result<ConfigSet> read_yaml(std::string_view text, Revision revision, const YamlLimits& limits) {
  return read_set(internal::config::parse_yaml, internal::config::Layout::kNested, text, revision, limits);
}

}  // namespace v1
}  // namespace conclave
