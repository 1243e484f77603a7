#include "document/merge.h"

#include <algorithm>
#include <iterator>
#include <map>
#include <utility>

#include "conclave/fields.h"
#include "document/writers.h"

namespace conclave::inline v1::internal::config {
namespace {

bool is_written_null(const Value& value) { return value.is(Value::Kind::kNull) && !value.text.empty(); }

void lay_over(Value& lower, Value upper) {
  if (upper.is(Value::Kind::kNull) && upper.text.empty()) return;  // its members are probably commented out
  if (!lower.is(Value::Kind::kMapping) || !upper.is(Value::Kind::kMapping)) {
    lower = std::move(upper);
    return;
  }
  std::vector<Value::Member> merged;
  auto below = lower.members.begin();
  for (Value::Member& member : upper.members) {
    while (below != lower.members.end() && below->first < member.first) merged.push_back(std::move(*below++));
    if (below != lower.members.end() && below->first == member.first) {
      lay_over(below->second, std::move(member.second));
      if (!is_written_null(below->second)) merged.push_back(std::move(*below));
      ++below;
    } else {
      merged.push_back(std::move(member));
    }
  }
  std::move(below, lower.members.end(), std::back_inserter(merged));
  lower.members = std::move(merged);
  lower.position = upper.position;
}

// Programs disagree about the quoting of flat formats, so each entry that is in effect keeps its own lines.
Result<std::string> effective_lines(const DocumentFormat& format, std::string_view name, const Source& source,
                                    const Value& merged) {
  const auto own = read_file(format, name, source.text, kFileLimits, &source.origin);
  if (!own) return fail(own.error());
  std::map<std::uint32_t, bool> keeps_from;
  for (const auto& [key, value] : own->members)
    keeps_from[value.position.line] = merged.find(key)->position.origin == &source.origin;
  const std::string text = decode_text(source.text).value();
  PositionFinder positions(text);
  std::string kept;
  bool keeps = true;
  for (std::size_t at = 0; at < text.size(); ++at) {
    if (const auto entry = keeps_from.find(positions.at(at).line); entry != keeps_from.end()) keeps = entry->second;
    if (keeps) kept += text[at];
  }
  // The empty line ends a value whose last line has a continuation.
  return kept + (kept.ends_with('\n') ? "\n" : "\n\n");
}

}  // namespace

bool belongs_to_inner_layer(const std::vector<std::string>& layers, const std::string& layer, const std::string& name) {
  return std::ranges::any_of(layers, [&](const std::string& other) {
    return other.size() > layer.size() && (layer + name).starts_with(other);
  });
}

bool has_own_keys(const std::vector<std::string>& layers, const std::string& layer, const ConfigMap& values) {
  return std::ranges::any_of(values,
                             [&](const auto& value) { return !belongs_to_inner_layer(layers, layer, value.first); });
}

bool is_ordinary_age(std::string_view value) { return parse_double(value) || parse_duration(value); }

Result<Value> merge_trees(const DocumentFormat& format, std::string_view name, const std::vector<Source>& sources,
                          const DocumentLimits& limits) {
  Value merged;
  for (const Source& source : sources) {
    auto tree = read_file(format, name, source.text, limits, &source.origin);
    if (!tree) return tree;
    if (&source == &sources.front()) {
      merged = std::move(*tree);
      continue;
    }
    // A lost colon turns a YAML mapping into one text, which must neither hide the other layers nor vanish below them.
    if (merged.is(Value::Kind::kMapping) != tree->is(Value::Kind::kMapping))
      return fail(check_is_mapping(merged.is(Value::Kind::kMapping) ? *tree : merged).error());
    lay_over(merged, std::move(*tree));
  }
  return merged;
}

Result<std::string> merge_texts(const DocumentFormat& format, std::string_view name,
                                const std::vector<Source>& sources) {
  const auto merged = merge_trees(format, name, sources, kFileLimits);
  if (!merged) return fail(merged.error());
  if (format.id == FormatId::kJson) return write_json(*merged);
  if (format.id == FormatId::kYaml) return write_yaml(*merged);
  if (format.id == FormatId::kToml) return write_toml(*merged);
  std::string text;
  for (const Source& source : sources) {
    const auto lines = effective_lines(format, name, source, *merged);
    if (!lines) return fail(lines.error());
    text += *lines;
  }
  return text;
}

}  // namespace conclave::inline v1::internal::config
