#include "validation.h"

#include <algorithm>
#include <utility>

#include "conclave/document.h"
#include "conclave/schema.h"
#include "conclave/text.h"
#include "config/set_content.h"
#include "config/text.h"
#ifdef CONCLAVE_WITH_TOML
#include "conclave/toml.h"
#endif
#ifdef CONCLAVE_WITH_YAML
#include "conclave/yaml.h"
#endif

namespace conclave::inline v1::internal::releases {
namespace {

constexpr std::size_t kLabelsMax = 16;
constexpr std::size_t kLabelBytesMax = 256;

#ifdef CONCLAVE_WITH_YAML
constexpr DocumentReader kYamlReader = read_yaml;
#else
constexpr DocumentReader kYamlReader = [](std::string_view, Revision, const DocumentLimits&) -> Result<ConfigSet> {
  return fail(Code::kUnimplemented, "cannot be checked, because this program was built without YAML support");
};
#endif
#ifdef CONCLAVE_WITH_TOML
constexpr DocumentReader kTomlReader = read_toml;
#else
constexpr DocumentReader kTomlReader = [](std::string_view, Revision, const DocumentLimits&) -> Result<ConfigSet> {
  return fail(Code::kUnimplemented, "cannot be checked, because this program was built without TOML support");
};
#endif

// Null if the name has no known extension.
DocumentReader reader_for(std::string_view name) {
  constexpr std::pair<std::string_view, DocumentReader> kReaders[] = {
      {".json", read_json},   {".yaml", kYamlReader},           {".yml", kYamlReader},
      {".toml", kTomlReader}, {".properties", read_properties}, {".env", read_env}};
  const std::string_view extension = name.substr(std::min(name.rfind('.'), name.size()));
  for (const auto& [known, reader] : kReaders) {
    if (config::equals_ignoring_case(extension, known)) return reader;
  }
  return nullptr;
}

ConfigProblem problem_from(std::string name, const Error& error) {
  const std::uint32_t line = error.detail.line;
  if (line == 0) return {.name = std::move(name), .message = error.message};
  // Drops "line 3: ", or "line 3, " before a column.
  return {.name = std::move(name),
          .line = static_cast<int>(line),
          .message = error.message.substr(config::line_prefix(line).size())};
}

std::optional<std::string> name_problem(const std::string& name) {
  if (name.empty()) return "a key has an empty name";
  if (name.size() > kReleaseNameBytesMax)
    return "the name is longer than " + std::to_string(kReleaseNameBytesMax) + " bytes";
  const auto is_control = [](unsigned char c) { return c < 0x20 || c == 0x7f; };
  if (!is_utf8(name) || std::ranges::any_of(name, is_control))
    return "the name is not UTF-8, or contains a control character";
  return std::nullopt;
}

std::optional<std::string> size_problem(const Values& values) {
  if (values.empty()) return "the release would have no keys";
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

}  // namespace

std::optional<ConfigProblem> find_violation(const std::string& prefix, const Values& values,
                                            const SchemaRecord& schema) {
  const auto parsed = Schema::parse(schema.text);
  if (!parsed) return ConfigProblem{.message = "the stored schema is invalid: " + parsed.error().message};
  Result<ConfigSet> set = config::set_below(prefix, values, {});
  if (!schema.document.empty()) {
    const std::string* text = set->find(schema.document);
    if (text == nullptr)
      return ConfigProblem{.name = schema.document, .message = "missing, but the schema requires it"};
    const DocumentReader read = reader_for(schema.document);
    if (read == nullptr) return ConfigProblem{.name = schema.document, .message = "the format is unknown"};
    set = read(*text, {}, {});
  }
  const Status checked = set ? parsed->check(*set) : Status(fail(set.error()));
  if (checked) return std::nullopt;
  return problem_from(schema.document, checked.error());
}

std::vector<ConfigProblem> find_problems(const std::string& prefix, const Values& values,
                                         const std::optional<SchemaRecord>& schema) {
  if (auto problem = size_problem(values)) return {{.message = std::move(*problem)}};
  std::vector<ConfigProblem> problems;
  for (const auto& [name, value] : values) {
    if (auto problem = name_problem(name)) {
      problems.push_back({.name = name, .message = std::move(*problem)});
    } else if (const DocumentReader read = reader_for(name)) {
      if (const auto set = read(value, {}, {}); !set) problems.push_back(problem_from(name, set.error()));
    }
  }
  if (!schema || std::ranges::count(problems, schema->document, &ConfigProblem::name) != 0) return problems;
  if (auto violation = find_violation(prefix, values, *schema)) problems.push_back(std::move(*violation));
  return problems;
}

Status check_schema(const SchemaRecord& schema) {
  if (auto valid = check_text("the schema", schema.text, kReleaseBytesMax); !valid) return valid;
  if (!schema.document.empty() && (name_problem(schema.document) || reader_for(schema.document) == nullptr)) {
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
