#include "document/reader.h"

#include <algorithm>
#include <atomic>
#include <memory>
#include <string>
#include <tuple>
#include <utility>

#include "conclave/age.h"
#include "conclave/fields.h"
#include "conclave/text.h"
#include "document/jsonc.h"

namespace conclave::inline v1::internal::config {
namespace {

constexpr std::size_t kDepthLimitMax = 100;  // trees are traversed recursively

bool is_scalar(const Value& value) { return !value.is_collection() && !value.is(Value::Kind::kNull); }

// The inverse of parse_list.
std::string join_items(const Value& list) {
  std::string joined;
  for (const Value& item : list.items) {
    const std::string& text = item.text;
    if (!joined.empty()) joined += ", ";
    if (!text.empty() && text.find(',') == text.npos && text.front() != '"' && text.front() != '[' &&
        trim_value(text) == text) {
      joined += text;
      continue;
    }
    joined += '"';
    for (const char c : text) joined.append(c == '"' ? 2 : 1, c);
    joined += '"';
  }
  return joined;
}

bool is_one_value(const Value& value) {
  return is_scalar(value) || (value.is(Value::Kind::kList) && std::ranges::all_of(value.items, is_scalar));
}

// Enters `value` and everything below it into the content under their dotted names.
void flatten(const std::string& name, const Value& value, SetContent& content) {
  if (value.is(Value::Kind::kNull)) return;
  if (is_one_value(value)) {
    if (content.values.emplace(name, text_of(value)).second) {
      content.nodes.insert_or_assign(name, &value);
    } else {
      content.ambiguous.push_back({name, content.nodes.at(name), &value});
    }
    return;
  }
  content.nodes.emplace(name, &value);
  for (std::size_t i = 0; i < value.items.size(); ++i) flatten(name + '.' + std::to_string(i), value.items[i], content);
  for (const auto& [key, member] : value.members) flatten(std::string(name).append(".").append(key), member, content);
}

void set_origin(Value& value, const Origin* origin) {
  value.position.origin = origin;
  for (Value& item : value.items) set_origin(item, origin);
  for (Value::Member& member : value.members) set_origin(member.second, origin);
}

Result<std::string> decode_within(std::string_view bytes, const DocumentLimits& limits) {
  if (limits.depth_max > kDepthLimitMax) {
    return error_at({}, "DocumentLimits: depth_max: at most " + std::to_string(kDepthLimitMax));
  }
  return decode_document(bytes, limits.bytes_max);
}

std::string utf8_from_latin1(std::string_view bytes) {
  std::u16string units;
  for (const unsigned char byte : bytes) units += byte;
  return utf8_from_utf16(units);
}

constinit std::atomic<const DocumentFormat*> linked_yaml = nullptr;
constinit std::atomic<const DocumentFormat*> linked_toml = nullptr;

}  // namespace

bool link_format(const DocumentFormat& format) noexcept {
  (format.id == FormatId::kYaml ? linked_yaml : linked_toml) = &format;
  return true;
}

const DocumentFormat* linked_format(FormatId id) {
  if (id == FormatId::kYaml || id == FormatId::kToml) return id == FormatId::kYaml ? linked_yaml : linked_toml;
  return id == FormatId::kJson ? &json_format() : id == FormatId::kEnv ? &env_format() : &properties_format();
}

std::optional<FormatId> format_id_of(std::string_view name) {
  constexpr std::pair<std::string_view, FormatId> kExtensions[] = {{".json", FormatId::kJson},
                                                                   {".yaml", FormatId::kYaml},
                                                                   {".yml", FormatId::kYaml},
                                                                   {".toml", FormatId::kToml},
                                                                   {".properties", FormatId::kProperties},
                                                                   {".env", FormatId::kEnv}};
  const std::string_view extension = name.substr(std::min(name.rfind('.'), name.size()));
  for (const auto& [known, id] : kExtensions) {
    if (equals_ignoring_case(extension, known)) return id;
  }
  if (name.substr(name.rfind('/') + 1).starts_with(".env.") && !name_without_age(name)) return FormatId::kEnv;
  return std::nullopt;
}

std::string text_of(const Value& value) { return value.is_collection() ? join_items(value) : value.text; }

Result<Value> read_tree(Syntax syntax, std::string_view bytes, const DocumentLimits& limits) {
  const auto text = decode_within(bytes, limits);
  if (!text) return fail(text.error());
  return syntax(*text, limits);
}

Result<Value> read_file(const DocumentFormat& format, std::string_view name, std::string_view bytes,
                        const DocumentLimits& limits, const Origin* origin) {
  auto text = decode_within(bytes, limits);
  if (text && format.id == FormatId::kJson) text = plain_json(name, std::move(*text));
  auto tree = text ? format.syntax(*text, limits) : fail(text.error());
  if (!text && format.layout == Layout::kFlat && bytes.size() <= limits.bytes_max && is_eight_bit_text(bytes)) {
    // The encoding of comments does not matter.
    const auto is_text = [](const Value::Member& entry) { return is_utf8(entry.first) && is_utf8(entry.second.text); };
    if (auto raw = format.syntax(bytes, limits); raw && std::ranges::all_of(raw->members, is_text))
      tree = std::move(raw);
  }
  if (!tree) return from_origin(origin, std::move(tree.error()));
  if (origin != nullptr) set_origin(*tree, origin);
  return tree;
}

Result<Documents> read_leniently(const DocumentFormat& format, std::string_view name, std::string_view bytes,
                                 Warnings& warnings, const Origin* origin) {
  const bool is_latin1 = format.layout == Layout::kFlat && is_eight_bit_text(bytes);
  auto text = is_latin1 ? utf8_from_latin1(bytes) : decode_text(bytes);
  if (text && format.id == FormatId::kJson) {
    if (trim_value(*text).empty())
      return error_at({.origin = origin}, "the document is empty; for no settings, write {}");
    text = plain_json(name, std::move(*text));
  }
  auto documents = text ? format.lenient_syntax(*text, kFileLimits, warnings) : fail(text.error());
  if (!documents) return from_origin(origin, std::move(documents.error()));
  for (Value& document : *documents) {
    if (origin != nullptr) set_origin(document, origin);
  }
  return documents;
}

Status check_is_mapping(const Value& document) {
  if (document.is(Value::Kind::kMapping)) return {};
  return error_at(document.position, "expected a mapping of names to values, but found " + describe(document));
}

std::shared_ptr<SetContent> content_of(Value document, Layout layout) {
  auto content = std::make_shared<SetContent>();
  content->nested = layout == Layout::kNested;
  content->document = std::make_shared<const Value>(std::move(document));
  for (const auto& [name, member] : content->document->members) flatten(name, member, *content);
  return content;
}

tl::unexpected<Error> given_twice(const AmbiguousName& name) {
  const auto later = [](Position a, Position b) { return std::tie(a.line, a.column) < std::tie(b.line, b.column); };
  return error_at(std::max(name.second->position, name.first->position, later), printable(name.name) + ": given twice");
}

Result<ConfigSet> read_set(const DocumentFormat& format, std::string_view bytes, Revision revision,
                           const DocumentLimits& limits) {
  auto tree = read_file(format, {}, bytes, limits, nullptr);
  if (const Status valid = tree ? check_is_mapping(*tree) : fail(tree.error()); !valid) return fail(valid.error());
  auto content = content_of(std::move(*tree), format.layout);
  if (!content->ambiguous.empty()) return given_twice(content->ambiguous.front());
  return SetAccess::make(std::move(content), revision);
}

}  // namespace conclave::inline v1::internal::config
