// The checks of a publisher, without a cluster.
#include <utility>

#include "conformance.h"
#include "secrets.h"
#include "validation.h"

namespace conclave {
inline namespace v1 {

Result<EditCheck> check_config(const std::vector<ConfigLayer>& layers, const std::optional<ReleaseSchema>& schema,
                               const std::vector<AgeIdentity>& identities) {
  using namespace internal::releases;
  if (layers.empty()) return fail(Code::kInvalidArgument, "there is no layer to check");
  EditCheck all;
  const auto add = [](std::vector<ConfigProblem>& to, const ConfigLayer& layer, std::vector<ConfigProblem> found) {
    for (ConfigProblem& problem : found) to.emplace_back(std::move(problem)).name.insert(0, layer.prefix);
  };
  for (const ConfigLayer& layer : layers) {
    const auto stored = encrypt_edit({.set = layer.values});
    if (!stored) return fail(stored.error());
    EditCheck check = check_values({}, layer.values, {}, {.new_names = true, .syntax = true});
    add(all.problems, layer, stored->problems);
    add(all.problems, layer, std::move(check.problems));
    add(all.warnings, layer, std::move(check.warnings));
  }
  if (!schema || !all.problems.empty()) return all;
  const auto record = schema_record(*schema, layers.back().prefix);
  if (!record) return fail(record.error());
  auto violation = find_violation(layers, *record);
  if (!violation && !identities.empty()) violation = find_violation(layers, *record, identities);
  if (violation) add(all.problems, layers.back(), {std::move(*violation)});
  return all;
}

}  // namespace v1
}  // namespace conclave
