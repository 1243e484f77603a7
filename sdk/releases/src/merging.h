// Checks that readers will be able to merge the documents of a release with its secrets and with other layers.
#pragma once

#include <optional>
#include <string>

#include "store.h"

namespace conclave::inline v1::internal::releases {

// Names the document with which the release exceeds the budget of a set.
std::optional<ConfigProblem> budget_problem(const Values& values);

// Why the plain value of `name` cannot lie below its secret. `secret` is null if the publisher cannot read it. The
// message quotes nothing of the secret.
std::optional<ConfigProblem> secret_problem(const std::string& name, const std::string& plain,
                                            const std::string* secret);

}  // namespace conclave::inline v1::internal::releases
