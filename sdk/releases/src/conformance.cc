#include "conformance.h"

#include <algorithm>
#include <utility>

#include "conclave/schema.h"
#include "document/overlay.h"
#include "document/secret_mask.h"
#include "document/text.h"
#include "formats.h"
#include "typed_check.h"
#include "validation.h"

namespace conclave::inline v1::internal::releases {
namespace {

constexpr std::size_t kSchemaDocumentsMax = 100;  // each has its own limit of work
constexpr std::size_t kSchemaLayersMax = 16;

// Its rules would meet only the names of files, and so accept any content.
Status check_describes_keys(const Schema& schema, const Values& values) {
  std::vector<std::string> names;
  std::string document;
  for (const auto& value : values) {
    const std::string name(name_without_age(value.first).value_or(value.first));
    names.insert(names.end(), {name, value.first});
    if (format_of(name) != nullptr) {
      if (document.empty()) document = name;
      continue;
    }
    for (std::size_t end = name.find_first_of(".["); end < kReleaseNameBytesMax;
         end = name.find_first_of(".[", end + 1))
      names.push_back(name.substr(0, end));  // the schema may describe pool.size within pool
  }
  if (document.empty() || !is_about_other_members(schema, names)) return {};
  return fail(Code::kInvalidArgument,
              "the schema describes the keys as one object, but names none of them; "
              "set it for one document (--document " +
                  config::printable(document) + ")");
}

Status check_keys(const Schema& schema, bool typed, const Values& values, const HiddenMembers& hidden) {
  config::Value mapping{.kind = config::Value::Kind::kMapping};
  for (const auto& [name, text] : values)
    mapping.members.emplace_back(name, config::Value{.kind = config::Value::Kind::kUntyped, .text = text});
  if (auto checked = typed ? check_typed(schema, mapping, config::Layout::kFlat, hidden) : Status(); !checked)
    return checked;
  return check_coercing(schema, ConfigSet(values, {}), hidden);
}

// What a .properties file sets for all profiles. If every section has a profile, that is the first one.
config::Value unconditional_settings(const config::Documents& sections) {
  std::optional<config::Value> joined;
  for (const config::Value& section : sections) {
    if (std::ranges::any_of(section.members, config::is_profile_condition, &config::Value::Member::first)) continue;
    if (joined) {
      config::lay_over(*joined, section);
    } else {
      joined = section;
    }
  }
  return std::move(joined).value_or(sections.front());
}

Status check_file(const Schema& schema, bool typed, const std::string& name, const Values& values,
                  const HiddenMembers& hidden) {
  const auto file = values.find(name);
  if (file == values.end() && hidden) return {};
  if (file == values.end()) return fail(Code::kInvalidArgument, "missing, but the schema requires it");
  const Format* format = format_of(name);
  if (format == nullptr) return fail(Code::kInvalidArgument, "the format is unknown");
  std::optional<ConfigSet> loaded;
  if (format->syntax != nullptr) {
    if (auto set = config::read_set(*format, file->second, {}, {})) loaded = std::move(*set);
  }
  if (loaded && !typed) return check_coercing(schema, *loaded, hidden);
  config::Warnings ignored;
  auto documents = read_documents(*format, name, file->second, ignored);
  if (!documents) {
    documents.error().message += "; the schema of this prefix needs a well-formed document";
    return fail(std::move(documents.error()));
  }
  if (documents->size() > kSchemaDocumentsMax)
    return fail(Code::kInvalidArgument,
                "a schema checks at most " + std::to_string(kSchemaDocumentsMax) + " documents in a file");
  // Programs read a YAML file without documents as having no settings, so `required` must see it as such.
  if (documents->empty()) documents->push_back({.kind = config::Value::Kind::kMapping});
  if (format->layout == config::Layout::kFlat && documents->size() > 1)
    documents->insert(documents->begin(), unconditional_settings(*documents));
  for (const config::Value& document : *documents) {
    // A single section of .properties need not be complete.
    const bool adds = format->layout == config::Layout::kFlat && &document != documents->data();
    const HiddenMembers absent = adds ? [](const std::string& /*path*/) { return true; } : hidden;
    Status checked = check_typed(schema, document, format->layout, absent);
    // Other programs than reloaders bind dotted names, too.
    if (checked && !loaded) checked = check_coercing(schema, document, format->layout, absent);
    if (!checked) return checked;
  }
  return loaded ? check_coercing(schema, *loaded, hidden) : Status();
}

Status check_conformance(const Values& values, const SchemaRecord& schema) {
  const auto parsed = Schema::parse(schema.text);
  if (!parsed) return fail(Code::kInvalidArgument, "the stored schema is invalid: " + parsed.error().message);
  if (auto describes = schema.document.empty() ? check_describes_keys(*parsed, values) : Status(); !describes)
    return describes;
  const auto check = [&](const Values& visible, const HiddenMembers& hidden) {
    return schema.document.empty() ? check_keys(*parsed, schema.typed, visible, hidden)
                                   : check_file(*parsed, schema.typed, schema.document, visible, hidden);
  };
  // A schema may describe NAME.age itself, so the values are first checked as they are stored.
  Status checked = check(values, nullptr);
  if (checked) return {};
  Values visible;
  std::vector<std::string> secrets;
  for (const auto& [name, value] : values) {
    if (!is_encrypted(name, value)) {
      visible.emplace(name, value);
    } else if (const std::string secret(name_without_age(name).value_or(""));
               schema.document.empty() || secret == schema.document) {
      secrets.push_back(secret + ".");
    }
  }
  const auto is_hidden = [&](const std::string& path) {
    const auto is_within = [&](const std::string& secret) { return path.empty() || secret.starts_with(path + "."); };
    return !schema.document.empty() || std::ranges::any_of(secrets, is_within);
  };
  return secrets.empty() ? checked : check(visible, is_hidden);
}

}  // namespace

Result<SchemaRecord> schema_record(const ReleaseSchema& schema, const std::string& prefix) {
  auto text = config::decode_document(schema.text, kReleaseBytesMax);
  if (!text) return fail(Code::kInvalidArgument, "Schema: " + text.error().message);
  if (auto valid = check_text("the schema", *text, kReleaseBytesMax); !valid) return fail(valid.error());
  if (!schema.document.empty() && (name_problem(schema.document, true) || format_of(schema.document) == nullptr)) {
    return fail(Code::kInvalidArgument,
                "the schema's document " + config::quote(schema.document) +
                    " must be a name that ends in .json, .yaml, .yml, .toml, .properties or .env");
  }
  if (const auto parsed = Schema::parse(*text); !parsed) return fail(parsed.error());
  if (schema.inherits.size() > kSchemaLayersMax)
    return fail(Code::kInvalidArgument, "a schema names at most " + std::to_string(kSchemaLayersMax) + " layers");
  SchemaRecord record{.document = schema.document, .text = std::move(*text), .typed = !schema.coerce};
  for (const std::string& given : schema.inherits) {
    const auto layer = managed_prefix(given);
    if (!layer) return fail(layer.error());
    if (auto valid = check_text("a layer's prefix", *layer, kPrefixBytesMax); !valid) return fail(valid.error());
    if (*layer == prefix || std::ranges::count(record.inherits, *layer) != 0)
      return fail(Code::kInvalidArgument, config::quote(given) + " would be a layer twice");
    record.inherits.push_back(*layer);
  }
  return record;
}

std::optional<ConfigProblem> find_violation(std::vector<ConfigLayer> layers, const SchemaRecord& schema,
                                            const std::vector<AgeIdentity>& identities) {
  Values values;
  for (ConfigLayer& layer : layers) {
    std::erase_if(layer.values, [&](const auto& value) {
      const auto& [name, text] = value;
      if (!schema.document.empty() && name_without_age(name).value_or(name) != schema.document) return true;
      if (!identities.empty() || !is_encrypted(name, text)) return false;
      values[name] = text;
      return true;
    });
  }
  const auto merged = merge_layers(layers, {}, identities);
  if (!merged) return ConfigProblem{.message = merged.error().message};
  const config::SetContent& content = config::SetAccess::content(*merged);
  values.insert(content.values.begin(), content.values.end());
  const Status checked = check_conformance(values, schema);
  if (checked) return std::nullopt;
  ConfigProblem problem = problem_from(schema.document, config::without_secrets(checked.error(), content));
  if (const auto sources = content.sources.find(schema.document);
      sources != content.sources.end() &&
      (sources->second.size() > 1 || sources->second.front().origin.layer != layers.back().prefix)) {
    problem.line.reset();  // it is not one of the given file
    problem.message += ", in the merged document";
  }
  return problem;
}

Result<std::optional<ConfigProblem>> find_violation(const Store& store, const Values& values,
                                                    const SchemaRecord& schema) {
  std::vector<ConfigLayer> layers;
  for (const std::string& prefix : schema.inherits) {
    const auto found = store.client().range({.key = prefix + schema.document, .prefix = true, .call = store.call()});
    if (!found) {
      return store.refuse(found.error().code, "cannot read the layer " + config::printable(prefix, kPrefixBytesMax) +
                                                  ", which the schema names: " + found.error().message);
    }
    layers.push_back({prefix});
    for (const KeyValue& kv : found->kvs) layers.back().values.emplace(kv.key.substr(prefix.size()), kv.value);
  }
  layers.push_back({store.prefix(), values});
  return find_violation(std::move(layers), schema);
}

}  // namespace conclave::inline v1::internal::releases
