#include "validation.h"

#include <algorithm>
#include <utility>

#include "conclave/document.h"
#include "conclave/schema.h"
#include "conclave/text.h"
#include "document/merge.h"
#include "document/set_content.h"
#include "document/text.h"
#include "drift.h"
#include "formats.h"
#include "secrets.h"
#include "steps.h"
#include "typed_check.h"

namespace conclave::inline v1::internal::releases {
namespace {

constexpr std::size_t kSchemaDocumentsMax = 100;  // each has its own limit of work
constexpr std::size_t kLabelsMax = 16;
constexpr std::size_t kLabelBytesMax = 256;

ConfigProblem problem_from(std::string name, const Error& error) {
  const std::uint32_t line = error.detail.line;
  if (line == 0) return {.name = std::move(name), .message = error.message};
  // Drops "line 3: ", or "line 3, " before a column.
  return {.name = std::move(name),
          .line = static_cast<int>(line),
          .message = error.message.substr(config::line_prefix(line).size())};
}

// Why a reader could take the text for another one.
std::optional<std::string> look_alike_problem(const std::string& text) {
  if (std::ranges::any_of(text, [](unsigned char c) { return c < 0x20 || c == 0x7f; }))
    return "contains a control character";
  const std::string path = "/" + text + "/";
  // Also the no-break, zero-width and ideographic spaces and the byte order mark, which come with pasted text.
  for (const std::string space : {" ", "\xC2\xA0", "\xE2\x80\xAF", "\xE2\x80\x8B", "\xE3\x80\x80", "\xEF\xBB\xBF"}) {
    if (path.find(space + "/") != path.npos) return "has a trailing space";
    if (path.find("/" + space) != path.npos) return "has a leading space";
  }
  return std::nullopt;
}

std::optional<std::string> size_problem(const Values& values) {
  if (values.empty()) return "the release would have no keys; for no settings, publish a document with {}";
  if (values.size() > kReleaseKeysMax) {
    return "the release would have " + std::to_string(values.size()) + " keys; the limit is " +
           std::to_string(kReleaseKeysMax);
  }
  std::size_t bytes = 0;
  for (const auto& [name, value] : values) bytes += name.size() + value.size();
  if (bytes <= kReleaseBytesMax) return std::nullopt;
  return "the release would have " + std::to_string(bytes) + " bytes of names and values; the limit is " +
         std::to_string(kReleaseBytesMax);
}

Status check_keys(const Schema& schema, bool typed, const Values& values, const HiddenMembers& hidden) {
  if (!typed) return check_coercing(schema, ConfigSet(values, {}), hidden);
  config::Value mapping{.kind = config::Value::Kind::kMapping};
  for (const auto& [name, text] : values)
    mapping.members.emplace_back(name, config::Value{.kind = config::Value::Kind::kUntyped, .text = text});
  return check_typed(schema, mapping, config::Layout::kFlat, hidden);
}

Status check_file(const Schema& schema, bool typed, const std::string& name, const Values& values,
                  const HiddenMembers& hidden) {
  const auto file = values.find(name);
  if (file == values.end() && hidden) return {};
  if (file == values.end()) return fail(Code::kInvalidArgument, "missing, but the schema requires it");
  const Format* format = format_of(name);
  if (format == nullptr) return fail(Code::kInvalidArgument, "the format is unknown");
  if (!typed && format->read_as_reloader != nullptr) {
    // Coercion is defined only for the files that a reloader reads.
    if (const auto set = format->read_as_reloader(file->second, {}, {})) return check_coercing(schema, *set, hidden);
  }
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
  for (const config::Value& document : *documents) {
    if (auto checked = check_typed(schema, document, format->layout, hidden); !checked) return checked;
  }
  return {};
}

// A new file may be blank. One that replaces settings is more often what a failed export has left.
void refuse_emptied_files(EditCheck& check) {
  for (const ConfigChange& change : check.changes) {
    if (!change.before || !change.after || !is_blank_file(*change.after) || is_blank_file(*change.before)) continue;
    if (format_of(change.name) == nullptr) {
      check.warnings.push_back({.name = change.name, .message = "the new value is empty"});
    } else if (std::ranges::count(check.problems, change.name, &ConfigProblem::name) == 0) {
      const bool is_yaml = config::format_id_of(change.name) == config::FormatId::kYaml;  // JSON has a syntax error
      const std::string remedy = is_yaml ? "write {}" : "put a comment in it";
      check.problems.push_back(
          {.name = change.name,
           .message = "the document is empty, but the live one is not; if that is intended, " + remedy});
    }
  }
}

// Other programs read more than a reloader does. A live file that loads suggests that the prefix has reloaders.
void warn_of_unloadable_files(EditCheck& check) {
  for (const ConfigChange& change : check.changes) {
    if (!change.before || !change.after || std::ranges::count(check.problems, change.name, &ConfigProblem::name) != 0)
      continue;
    const auto loads = load_as_reloader(change.name, *change.after);
    if (loads || !load_as_reloader(change.name, *change.before)) continue;
    check.warnings.push_back(problem_from(change.name, loads.error()));
    check.warnings.back().message += "; a C++ reloader loads the live document, but would reject this one";
  }
}

}  // namespace

std::optional<std::string> name_problem(const std::string& name, bool is_new) {
  if (name.size() > kReleaseNameBytesMax)
    return "the name is longer than " + std::to_string(kReleaseNameBytesMax) + " bytes";
  if (!is_utf8(name)) return "the name is not UTF-8";
  if (!is_new) return std::nullopt;
  if (name.empty()) return "a key has an empty name";
  if (const auto problem = look_alike_problem(name)) return "the name " + config::quote(name) + " " + *problem;
  return std::nullopt;
}

std::optional<ConfigProblem> check_syntax(const std::string& name, const std::string& bytes,
                                          std::vector<ConfigProblem>& warnings) {
  if (const auto problem = name_without_age(name) ? age_file_problem(bytes) : std::nullopt) {
    if (is_age_file(bytes)) return ConfigProblem{.name = name, .message = *problem};
    if (!config::is_ordinary_age(bytes))
      warnings.push_back(
          {.name = name, .message = "is stored in plain text, which a reloader with an identity rejects"});
  }
  const std::size_t conflict = ("\n" + bytes).find("\n<<<<<<< ");
  if (bytes.find("\n>>>>>>> ", conflict) != bytes.npos)
    warnings.push_back(problem_from(
        name, config::error_at(config::PositionFinder(bytes).at(conflict), "an unresolved merge conflict").value()));
  const Format* format = format_of(name);
  if (format == nullptr) return std::nullopt;
  config::Warnings found;
  if (const auto documents = read_documents(*format, name, bytes, found); !documents)
    return problem_from(name, documents.error());
  for (const Error& warning : found.items()) warnings.push_back(problem_from(name, warning));
  return std::nullopt;
}

std::optional<ConfigProblem> find_violation(const std::string& /*prefix*/, const Values& values,
                                            const SchemaRecord& schema) {
  const auto parsed = Schema::parse(schema.text);
  if (!parsed) return ConfigProblem{.message = "the stored schema is invalid: " + parsed.error().message};
  const auto check = [&](const Values& visible, const HiddenMembers& hidden) {
    return schema.document.empty() ? check_keys(*parsed, schema.typed, visible, hidden)
                                   : check_file(*parsed, schema.typed, schema.document, visible, hidden);
  };
  // A schema may describe NAME.age itself, so the values are first checked as they are stored.
  Status checked = check(values, nullptr);
  if (checked) return std::nullopt;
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
  if (!secrets.empty()) checked = check(visible, is_hidden);
  if (checked) return std::nullopt;
  return problem_from(schema.document, checked.error());
}

Result<EditCheck> check_step(const Store& store, const Snapshot& snapshot, const Values& values, Checks checks) {
  const auto drifted = drifted_names(store, snapshot);
  if (!drifted) return fail(drifted.error());
  EditCheck check{.changes = diff_config(snapshot.values, values)};
  std::set<std::string> changed;
  for (const ConfigChange& change : check.changes) {
    changed.insert(change.name);
    if (drifted->contains(change.name)) check.overwritten.push_back(change.name);
  }
  if (auto problem = size_problem(values)) {
    check.problems.push_back({.message = std::move(*problem)});
    return check;
  }
  for (const auto& [name, value] : values) {
    if (auto problem = name_problem(name, checks.new_names && !snapshot.values.contains(name))) {
      check.problems.push_back({.name = name, .message = std::move(*problem)});
    } else if (checks.syntax && (changed.contains(name) || drifted->contains(name))) {
      if (auto error = check_syntax(name, value, check.warnings))
        (changed.contains(name) ? check.problems : check.warnings).push_back(std::move(*error));
    }
  }
  if (checks.syntax) {
    refuse_emptied_files(check);
    warn_of_unloadable_files(check);
  }
  if (const auto& schema = snapshot.schema;
      schema && std::ranges::count(check.problems, schema->document, &ConfigProblem::name) == 0) {
    const bool loses_secret = std::ranges::any_of(check.changes, [&](const ConfigChange& change) {
      return !change.after && is_encrypted(change) && name_without_age(change.name) == schema->document;
    });
    const bool unchanged = schema->document.empty() ? changed.empty()
                                                    : values.contains(schema->document) &&
                                                          !changed.contains(schema->document) && !loses_secret;
    if (auto violation = find_violation(store.prefix(), values, *schema))
      (unchanged ? check.warnings : check.problems).push_back(std::move(*violation));
  }
  if (auto problem = change_count_problem(store, snapshot, values); problem && check.problems.empty())
    check.problems.push_back(std::move(*problem));
  return check;
}

Status check_new_prefix(const Store& store, const StateRecord& state) {
  const auto problem = look_alike_problem(store.prefix());
  if (!problem || state.last != 0) return {};
  return fail(Code::kInvalidArgument,
              "the prefix " + config::quote(store.prefix()) + " " + *problem + "; nothing was written");
}

Status check_schema(const SchemaRecord& schema) {
  if (auto valid = check_text("the schema", schema.text, kReleaseBytesMax); !valid) return valid;
  if (!schema.document.empty() && (name_problem(schema.document, true) || format_of(schema.document) == nullptr)) {
    return fail(Code::kInvalidArgument,
                "the schema's document " + config::quote(schema.document) +
                    " must be a name that ends in .json, .yaml, .yml, .toml, .properties or .env");
  }
  if (const auto parsed = Schema::parse(schema.text); !parsed) return fail(parsed.error());
  return {};
}

Status check_text(const std::string& what, std::string_view text, std::size_t bytes_max) {
  if (text.size() > bytes_max)
    return fail(Code::kInvalidArgument, what + " is longer than " + std::to_string(bytes_max) + " bytes");
  if (!is_utf8(text)) return fail(Code::kInvalidArgument, what + " is not UTF-8");
  return {};
}

Result<Selector> selector_from(const CanarySelector& selector) {
  if (!selector.percent && selector.labels.empty())
    return fail(Code::kInvalidArgument, "a canary needs a percentage or a label");
  const int percent = selector.percent.value_or(100);
  if (percent < 1 || percent > 100) return fail(Code::kInvalidArgument, "the canary percentage must be from 1 to 100");
  if (selector.labels.size() > kLabelsMax)
    return fail(Code::kInvalidArgument, "a canary has at most " + std::to_string(kLabelsMax) + " labels");
  for (const auto& [name, value] : selector.labels) {
    if (name.empty()) return fail(Code::kInvalidArgument, "a canary label has an empty name");
    for (const std::string& text : {name, value}) {
      if (auto valid = check_text("canary label " + config::quote(name), text, kLabelBytesMax); !valid)
        return fail(valid.error());
    }
  }
  return Selector{.percent = percent, .labels = selector.labels};
}

std::string join_problems(const std::vector<ConfigProblem>& problems) {
  std::string text;
  for (const ConfigProblem& problem : problems) text.append(text.empty() ? "" : "; ").append(to_string(problem));
  return text;
}

}  // namespace conclave::inline v1::internal::releases
