#include "validation.h"

#include <algorithm>
#include <utility>

#include "conclave/document.h"
#include "conclave/text.h"
#include "conformance.h"
#include "document/merge.h"
#include "document/set_content.h"
#include "document/text.h"
#include "drift.h"
#include "formats.h"
#include "merging.h"
#include "secrets.h"
#include "steps.h"

namespace conclave::inline v1::internal::releases {
namespace {

constexpr std::size_t kLabelsMax = 16;
constexpr std::size_t kLabelBytesMax = 256;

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

void refuse_unmergeable_secrets(const Values& values, const std::set<std::string>& changed, const Values* secrets,
                                EditCheck& check) {
  for (const auto& [stored, value] : values) {
    const auto plain = is_encrypted(stored, value) ? values.find(name_without_age(stored).value_or("")) : values.end();
    if (plain == values.end() || !(changed.contains(stored) || changed.contains(plain->first))) continue;
    const std::string& name = plain->first;
    if (std::ranges::count(check.problems, name, &ConfigProblem::name) != 0) continue;
    const bool is_known = secrets != nullptr && secrets->contains(name);
    if (auto problem = secret_problem(name, plain->second, is_known ? &secrets->at(name) : nullptr))
      check.problems.push_back(std::move(*problem));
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

ConfigProblem problem_from(std::string name, const Error& error) {
  const std::uint32_t line = error.detail.line;
  if (line == 0) return {.name = std::move(name), .message = error.message};
  // Drops "line 3: ", or "line 3, " before a column.
  return {.name = std::move(name),
          .line = static_cast<int>(line),
          .message = error.message.substr(config::line_prefix(line).size())};
}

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

EditCheck check_values(const Values& live, const Values& values, const std::set<std::string>& drifted, Checks checks) {
  EditCheck check{.changes = diff_config(live, values)};
  std::set<std::string> changed;
  for (const ConfigChange& change : check.changes) {
    changed.insert(change.name);
    if (drifted.contains(change.name)) check.overwritten.push_back(change.name);
  }
  if (auto problem = size_problem(values)) {
    check.problems.push_back({.message = std::move(*problem)});
    return check;
  }
  if (auto problem = checks.syntax ? budget_problem(values) : std::nullopt) {
    check.problems.push_back(std::move(*problem));
    return check;
  }
  const auto file_of = [](const std::string& name, const std::string& value) {
    return is_encrypted(name, value) ? std::string(name_without_age(name).value_or("")) : name;
  };
  Values files;
  for (const auto& [name, value] : values) files.try_emplace(file_of(name, value));
  for (const auto& [name, value] : values) {
    const bool is_new = checks.new_names && !live.contains(name);
    if (auto problem = name_problem(name, is_new)) {
      check.problems.push_back({.name = name, .message = std::move(*problem)});
    } else if (const auto why = is_new ? file_name_problem(file_of(name, value), files) : std::nullopt) {
      check.problems.push_back({.name = name, .message = "the name cannot be that of a file: " + *why});
    } else if (checks.syntax && (changed.contains(name) || drifted.contains(name))) {
      if (auto error = check_syntax(name, value, check.warnings))
        (changed.contains(name) ? check.problems : check.warnings).push_back(std::move(*error));
    }
  }
  if (checks.syntax) {
    refuse_emptied_files(check);
    refuse_unmergeable_secrets(values, changed, checks.secrets, check);
    warn_of_unloadable_files(check);
  }
  return check;
}

Result<EditCheck> check_step(const Store& store, const Snapshot& snapshot, const Values& values, Checks checks) {
  const auto drifted = drifted_names(store, snapshot);
  if (!drifted) return fail(drifted.error());
  EditCheck check = check_values(snapshot.values, values, *drifted, checks);
  if (size_problem(values)) return check;
  if (const auto& schema = snapshot.schema;
      schema && std::ranges::count(check.problems, schema->document, &ConfigProblem::name) == 0) {
    const bool loses_secret = std::ranges::any_of(check.changes, [&](const ConfigChange& change) {
      return !change.after && is_encrypted(change) && name_without_age(change.name) == schema->document;
    });
    const bool unchanged = schema->document.empty()
                               ? check.changes.empty()
                               : values.contains(schema->document) &&
                                     std::ranges::count(check.changes, schema->document, &ConfigChange::name) == 0 &&
                                     !loses_secret;
    const auto violation = find_violation(store, values, *schema);
    if (!violation) return fail(violation.error());
    if (const auto& problem = *violation) (unchanged ? check.warnings : check.problems).push_back(*problem);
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
