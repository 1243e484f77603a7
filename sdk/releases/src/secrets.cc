#include "secrets.h"

#include <algorithm>
#include <utility>

#include "conclave/fields.h"
#include "document/text.h"
#include "formats.h"
#include "validation.h"

namespace conclave::inline v1 {
namespace internal::releases {
namespace {

// A parser's message can quote names and values, so only its position is kept.
ConfigProblem position_only(ConfigProblem problem, const std::string& finding) {
  const std::size_t end = problem.message.find_first_not_of("0123456789", std::string_view("column ").size());
  const bool has_column = problem.line && problem.message.starts_with("column ");
  problem.message =
      (has_column ? problem.message.substr(0, end) + ": " : "") + finding + " (the details could reveal the secret)";
  return problem;
}

const config::Value* find_missing_value(const config::Value& value) {
  if (value.is(config::Value::Kind::kNull) && value.text.empty()) return &value;
  for (const config::Value::Member& member : value.members) {
    if (const config::Value* found = find_missing_value(member.second)) return found;
  }
  return nullptr;
}

// Only reloaders decrypt, and they read less than the syntax check accepts. An unset variable leaves "password:".
void warn_unless_usable(const std::string& name, const std::string& plain, std::vector<ConfigProblem>& warnings) {
  const auto warn = [&](std::uint32_t line, const char* message) {
    warnings.push_back({.name = name, .message = message});
    if (line != 0) warnings.back().line = static_cast<int>(line);
  };
  const auto tree = load_as_reloader(name, plain);
  if (!tree) return warn(tree.error().detail.line, "a C++ reloader cannot bind this; does a value need quotes?");
  if (const config::Value* missing = find_missing_value(*tree))
    warn(missing->position.line, "a name has no value, so the plain or inherited one stays in effect");
}

void check_secret(const std::string& name, const std::string& plain, EncryptedEdit& result) {
  if (is_blank_file(plain))
    return result.problems.push_back({.name = name, .message = "the secret is empty, as after a failed export"});
  if (plain.size() > kReleaseBytesMax) return;  // the release is refused for its size
  std::vector<ConfigProblem> warnings;
  if (auto error = check_syntax(name, plain, warnings)) {
    result.problems.push_back(position_only(std::move(*error), "the syntax check failed"));
  } else if (format_of(name) != nullptr) {
    warn_unless_usable(name, plain, result.warnings);
  }
  for (ConfigProblem& warning : warnings)
    result.warnings.push_back(position_only(std::move(warning), "a probable mistake, such as a repeated name"));
}

// Requires the length of a key, so that a comment may mention "AGE-SECRET-KEY-1...".
bool holds_private_key(std::string text) {
  constexpr std::size_t kKeyDigits = 58;
  std::erase(text, '\0');  // PowerShell redirects to UTF-16
  for (char& c : text) c = config::is_letter(c) ? static_cast<char>(c | 0x20) : c;
  for (const std::string_view label : {"age-secret-key-1", "age-secret-key-pq-1"}) {
    for (std::size_t at = text.find(label); at != text.npos; at = text.find(label, at + 1)) {
      const std::string digits = text.substr(at + label.size(), kKeyDigits);
      if (digits.size() == kKeyDigits && std::ranges::all_of(digits, config::is_alphanumeric)) return true;
    }
  }
  return false;
}

}  // namespace

Result<EncryptedEdit> encrypt_edit(const ConfigEdit& edit) {
  EncryptedEdit result;
  if (edit.encrypt_to.empty()) {
    result.set = edit.set;
    for (const auto& [name, value] : edit.set) {
      if (!holds_private_key(value)) continue;
      result.problems.push_back(
          {.name = name,
           .message = "holds an age private key, which would open the secrets to all readers; leave it out"});
    }
    return result;
  }
  for (const auto& [name, value] : edit.set) {
    const std::string stored = stored_name(edit, name);
    const auto refuse = [&](const std::string& why) { result.problems.push_back({.name = stored, .message = why}); };
    if (stored != name && edit.set.contains(stored)) refuse("is given both in plain text and encrypted");
    const auto not_encrypted = age_file_problem(value);
    if (!not_encrypted) {
      result.warnings.push_back({.name = stored, .message = "is already encrypted, so it keeps its recipients"});
      result.set[stored] = value;
      continue;
    }
    if (is_age_file(value)) {
      refuse(*not_encrypted);
    } else if (stored == name) {
      refuse("is not an age file; to encrypt plain text, give it the name without \".age\"");
    } else if (const auto problem = name_problem(name, true); problem || !name_without_age(stored)) {
      refuse(problem.value_or("the name ends in \"/\""));
    } else if (edit.check_syntax) {
      check_secret(name, value, result);
    }
    auto file = age_encrypt(value, edit.encrypt_to);
    if (!file) return fail(file.error());
    result.set[stored] = std::move(*file);
    result.secrets[name] = value;
  }
  return result;
}

std::optional<std::string> age_file_problem(const std::string& value) {
  const auto opened = age_decrypt(value, {});
  if (opened || opened.error().code == Code::kPermissionDenied) return std::nullopt;
  return opened.error().message;
}

}  // namespace internal::releases

std::string stored_name(const ConfigEdit& edit, const std::string& name) {
  return edit.encrypt_to.empty() || name_without_age(name) ? name : name + ".age";
}

bool is_encrypted(std::string_view name, std::string_view value) {
  return name_without_age(name) && is_age_file(value);
}

bool is_encrypted(const ConfigChange& change) {
  return is_encrypted(change.name, change.before.value_or("")) || is_encrypted(change.name, change.after.value_or(""));
}

}  // namespace conclave::inline v1
