// Searches the live keys and the retained releases for the plain text of secrets.
#pragma once

#include <vector>

#include "store.h"

namespace conclave::inline v1::internal::releases {

// Returns a warning for each secret that is found. `secrets` holds plain text, by its name without ".age".
Result<std::vector<ConfigProblem>> find_exposed_secrets(const Store& store, const Snapshot& snapshot,
                                                        const Values& secrets);

}  // namespace conclave::inline v1::internal::releases
