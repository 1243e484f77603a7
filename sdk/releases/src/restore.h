// Aborts a release that is already live.
#pragma once

#include <string>

#include "store.h"

namespace conclave::inline v1::internal::releases {

// The live keys as they were before the changes that led to `values`.
Values values_before(Values values, const std::vector<ConfigChange>& changes);

// Undoes the step: the live keys, including direct writes that it overwrote, and the live release are as before it.
// These values were live, so they are not validated. kAborted if the prefix has changed since the step.
Status restore_previous(const Store& store, const Released& released, const std::string& reason);

}  // namespace conclave::inline v1::internal::releases
