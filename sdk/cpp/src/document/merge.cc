#include "document/merge.h"

#include <algorithm>
#include <map>
#include <set>
#include <tuple>
#include <utility>

#include "conclave/fields.h"
#include "document/flat_merge.h"
#include "document/overlay.h"
#include "document/writers.h"

namespace conclave::inline v1::internal::config {
namespace {

// A failed export leaves a blank file, which must not pass for a layer without settings.
Status check_not_blank(const Source& source) {
  const auto text = decode_document(source.text, kFileLimits.bytes_max);
  if (text || is_eight_bit_text(source.text)) return {};
  return from_origin(&source.origin, text.error());
}

Result<Documents> read_source(const DocumentFormat& format, std::string_view name, const Source& source) {
  if (auto usable = check_not_blank(source); !usable) return fail(usable.error());
  Warnings verbatim(true);
  return read_leniently(format, name, source.text, verbatim, &source.origin);
}

Result<FlatFile> divide(const DocumentFormat& format, std::string text) {
  return format.id == FormatId::kEnv ? divide_env(std::move(text)) : divide_properties(std::move(text));
}

Result<FlatFile> divide_source(const DocumentFormat& format, const Source& source) {
  if (auto usable = check_not_blank(source); !usable) return fail(usable.error());
  auto text = is_eight_bit_text(source.text) ? source.text : decode_text(source.text);
  auto file = text ? divide(format, std::move(*text)) : fail(text.error());
  if (!file) return from_origin(&source.origin, std::move(file.error()));
  file->statement.origin = &source.origin;
  // An 8-bit comment must not decide in which encoding the values of the other files are read.
  if (is_eight_bit_text(source.text)) {
    std::string plain = file->text;
    std::ranges::replace_if(
        plain, [](unsigned char c) { return c >= 0x80; }, '?');
    for (const FlatFile::Entry& entry : file->entries)
      plain.replace(entry.begin, entry.end - entry.begin, file->text, entry.begin, entry.end - entry.begin);
    file->text = std::move(plain);
  }
  return file;
}

// A program reads a file in one encoding, so it would corrupt some values of a mixture.
class EncodingCheck {
 public:
  Status add(const FlatFile& file) {
    std::string entries;
    for (const FlatFile::Entry& entry : file.entries) entries.append(file.text, entry.begin, entry.end - entry.begin);
    if (std::ranges::any_of(entries, [](unsigned char c) { return c >= 0x80; }))
      (is_eight_bit_text(entries) ? eight_bit_ : unicode_) = file.statement.origin;
    if (eight_bit_ == nullptr || unicode_ == nullptr) return {};
    return error_at({.origin = eight_bit_},
                    "the file is not UTF-8, so it cannot be merged with the non-ASCII text of " + key_of(*unicode_) +
                        "; save both in the same encoding");
  }

 private:
  const Origin* eight_bit_ = nullptr;
  const Origin* unicode_ = nullptr;
};

Result<std::string> merge_flat(const DocumentFormat& format, const std::vector<Source>& sources) {
  Result<std::string> text;
  EncodingCheck encodings;
  for (const Source& source : sources) {
    const auto upper = divide_source(format, source);
    if (!upper) return fail(upper.error());
    if (auto same = encodings.add(*upper); !same) return fail(same.error());
    const auto lower = divide(format, std::move(*text));
    if (!lower) return fail(lower.error());
    if (&source == &sources.front()) {
      text = upper->text;
    } else {
      text = format.id == FormatId::kEnv ? merge_env(*lower, *upper) : merge_properties(*lower, *upper);
    }
    if (!text) break;
  }
  return text;
}

// Turns the entries that later sources override into comments, so that a placeholder such as ${PASSWORD} is no error.
std::vector<std::string> without_overridden(const DocumentFormat& format, const std::vector<Source>& sources) {
  std::vector<std::string> texts(sources.size());
  std::set<std::string> overridden;
  for (std::size_t i = sources.size(); i-- > 0;) {
    auto file = divide_source(format, sources[i]).value_or(FlatFile{.text = sources[i].text});
    for (const FlatFile::Entry& entry : file.entries) {
      if (!overridden.contains(entry.name) || !entry.further_names.empty()) continue;
      for (std::size_t at = entry.begin; at < entry.end; ++at) {
        if (file.text[at] != '\r' && file.text[at] != '\n') file.text[at] = '#';
      }
    }
    for (const FlatFile::Entry& entry : file.entries) overridden.insert(entry.name);
    texts[i] = std::move(file.text);
  }
  return texts;
}

// A lost colon turns a YAML mapping into one text, which must neither hide the other layers nor vanish below them.
Status lay_document_over(Value& lower, Value upper) {
  if (lower.is(Value::Kind::kMapping) != upper.is(Value::Kind::kMapping))
    return check_is_mapping(lower.is(Value::Kind::kMapping) ? upper : lower);
  lay_over(lower, std::move(upper));
  return {};
}

void collect_conditions(const Value& value, const std::string& path, std::map<std::string, const Value*>& conditions) {
  for (const auto& [name, member] : value.members) {
    if (!(path + name).starts_with("spring")) continue;
    if (is_profile_condition(path + name) && !member.is(Value::Kind::kMapping) && !member.is(Value::Kind::kNull))
      conditions.emplace(path + name, &member);
    collect_conditions(member, path + name + '.', conditions);
  }
}

// Otherwise the lower settings would vanish from their profiles.
Status check_adds_no_condition(const Value& lower, const Value& upper) {
  std::map<std::string, const Value*> old_conditions;
  std::map<std::string, const Value*> new_conditions;
  collect_conditions(lower, "", old_conditions);
  collect_conditions(upper, "", new_conditions);
  for (const auto& [name, value] : new_conditions) {
    const auto old = old_conditions.find(name);
    if (old != old_conditions.end() && old->second->text == value->text &&
        std::ranges::equal(old->second->items, value->items, {}, &Value::text, &Value::text))
      continue;
    return error_at(value->position, printable(name) + " would also apply to the settings of " +
                                         key_of(*lower.position.origin) + "; use another file name");
  }
  return {};
}

bool has_settings(const Value& document) { return !document.is(Value::Kind::kMapping) || !document.members.empty(); }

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

Status SetBudget::charge(const Documents& documents) {
  const std::size_t bytes_max = kFileLimits.expanded_bytes_max.value_or(0);
  for (const Value& document : documents) {
    add(document, 0);
    if (values_ <= kFileLimits.values_max && bytes_ <= bytes_max) continue;
    return error_at({.origin = document.position.origin},
                    "the documents together have more than " + std::to_string(kFileLimits.values_max) + " values or " +
                        std::to_string(bytes_max) + " bytes, with aliases expanded");
  }
  return {};
}

void SetBudget::add(const Value& value, std::size_t path_bytes) {
  ++values_;
  bytes_ += path_bytes + value.text.size() + (value.tag ? value.tag->size() : 0);
  for (const Value& item : value.items) add(item, path_bytes + 2);
  for (const auto& [name, member] : value.members) add(member, path_bytes + 1 + name.size());
}

Result<Value> merge_trees(const DocumentFormat& format, std::string_view name, const std::vector<Source>& sources,
                          const DocumentLimits& limits) {
  const bool is_layered = sources.size() > 1;
  std::vector<std::string> texts;
  if (is_layered && format.layout == Layout::kFlat) texts = without_overridden(format, sources);
  Value merged{.kind = Value::Kind::kMapping};
  for (std::size_t i = 0; i < sources.size(); ++i) {
    const Source& source = sources[i];
    auto tree = read_file(format, name, texts.empty() ? source.text : texts[i], limits, &source.origin);
    if (!tree && is_layered && read_source(format, name, source).value_or(Documents(1)).empty()) continue;  // comments
    if (!tree) return tree;
    if (!has_settings(merged)) {
      merged = std::move(*tree);
    } else if (auto laid = lay_document_over(merged, std::move(*tree)); !laid) {
      return fail(laid.error());
    }
  }
  return merged;
}

Result<Documents> merge_documents(const DocumentFormat& format, std::string_view name,
                                  const std::vector<Source>& sources, SetBudget& budget) {
  Documents merged;
  for (const Source& source : sources) {
    auto documents = read_source(format, name, source);
    if (!documents) return documents;
    if (auto charged = budget.charge(*documents); !charged) return fail(charged.error());
    if (std::ranges::none_of(*documents, has_settings)) continue;
    if (merged.empty()) {
      merged = std::move(*documents);
    } else if (merged.size() > 1 || documents->size() > 1) {
      const auto [several, other] = merged.size() > 1 ? std::tie(merged, *documents) : std::tie(*documents, merged);
      return error_at(several[1].position, "a file with several documents cannot be merged with " +
                                               key_of(*other.front().position.origin) + "; use another file name");
    } else if (auto checked = check_adds_no_condition(merged.front(), documents->front()); !checked) {
      return fail(checked.error());
    } else if (auto laid = lay_document_over(merged.front(), std::move(documents->front())); !laid) {
      return fail(laid.error());
    }
  }
  if (merged.empty()) merged.push_back({.kind = Value::Kind::kMapping});
  return merged;
}

Result<std::string> merge_texts(const DocumentFormat& format, std::string_view name, const std::vector<Source>& sources,
                                SetBudget& budget) {
  if (format.layout == Layout::kFlat) return merge_flat(format, sources);
  const auto merged = merge_documents(format, name, sources, budget);
  if (!merged) return fail(merged.error());
  if (format.id == FormatId::kJson) return write_json(merged->front());
  if (format.id == FormatId::kToml) return write_toml(merged->front());
  std::string text;
  for (const Value& document : *merged) text.append(text.empty() ? "" : "---\n").append(write_yaml(document));
  return text;
}

}  // namespace conclave::inline v1::internal::config
