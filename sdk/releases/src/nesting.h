// Keeps a prefix from changing the keys of another one inside it, such as team/a/ inside team/.
//
// Nesting is refused where the publisher can see it. Two teams whose roles hide each other's release data can still
// create it, and the inner team's keys then look like direct writes to the outer one.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "store.h"

namespace conclave::inline v1::internal::releases {

// For a first release: fails if a prefix that the user may read has releases, and contains this one or lies inside it.
Status check_overlap(const Store& store);

// Takes back those changes from the live keys to `values` that may concern a nested prefix, and returns their names.
// A change that the caller has `named` stays, or is refused if the key is known to belong to a nested prefix.
Result<std::vector<std::string>> leave_nested_keys(const Store& store, const Snapshot& snapshot,
                                                   const std::set<std::string>& named, Values& values);

}  // namespace conclave::inline v1::internal::releases
