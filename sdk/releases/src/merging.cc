#include "merging.h"

#include <vector>

#include "conclave/fields.h"
#include "document/merge.h"
#include "formats.h"
#include "validation.h"

namespace conclave::inline v1::internal::releases {

std::optional<ConfigProblem> budget_problem(const Values& values) {
  config::SetBudget budget;
  for (const auto& [name, value] : values) {
    const Format* const format = format_of(name);
    if (format == nullptr) continue;
    config::Warnings ignored;
    const auto charged = budget.charge(read_documents(*format, name, value, ignored).value_or(config::Documents()));
    if (!charged) return problem_from(name, charged.error());
  }
  return std::nullopt;
}

std::optional<ConfigProblem> secret_problem(const std::string& name, const std::string& plain,
                                            const std::string* secret) {
  const Format* const format = format_of(name);
  if (format == nullptr) {
    const std::string_view value = trim_value(plain);
    if (value.substr(0, value.find_last_not_of('=') + 1).find_first_of("\r\n=") == value.npos) return std::nullopt;
    return ConfigProblem{.name = name,
                         .message =
                             "its secret would hide these plain settings, because this format does not merge; "
                             "encrypt the whole file and remove the plain key, or give the secret another name"};
  }
  if (format->syntax == nullptr) return std::nullopt;
  const bool assigns = format->layout == config::Layout::kFlat || format->id == config::FormatId::kToml;
  const std::string any_secret = assigns ? "a=1" : R"({"a": 1})";
  const std::vector<config::Source> sources{{.origin = {.name = name}, .text = plain},
                                            {.origin = {.name = name + ".age"}, .text = secret ? *secret : any_secret}};
  config::SetBudget budget;
  const auto merged = config::merge_texts(*format, name, sources, budget);
  if (merged) return std::nullopt;
  const config::Origin* const origin = config::origin_of(merged.error());
  if (origin == nullptr || origin->name != name) {
    ConfigProblem problem = problem_from(name + ".age", merged.error());
    problem.message = "cannot be merged with the plain document; it needs one document of names and values";
    return problem;
  }
  ConfigProblem problem = problem_from(name, merged.error());
  problem.message += "; readers could not lay the secret over it";
  return problem;
}

}  // namespace conclave::inline v1::internal::releases
