// Direct writes to the live keys, and the copies that are kept when a release overwrites them.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "store.h"

namespace conclave::inline v1::internal::releases {

// The names that differ from the live release. Without a readable live release, these are all live keys.
Result<std::set<std::string>> drifted_names(const Store& store, const Snapshot& snapshot);

// Stores the live values of these names, and refers to them in `record`. They would not fit the release's transaction,
// so this precedes it. If that transaction fails, nothing refers to the copies, and retention deletes them.
Status save_overwritten(const Store& store, const Snapshot& snapshot, const std::vector<std::string>& names,
                        ReleaseRecord& record);

Result<Values> read_overwritten(const Store& store, const ReleaseRecord& record);

}  // namespace conclave::inline v1::internal::releases
