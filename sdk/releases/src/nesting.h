// Keeps a prefix from changing the keys of another one inside it, such as team/a/ inside team/.
//
// Nesting is refused where the publisher can see it. Two teams whose roles hide each other's release data can still
// create it, and the inner team's keys then look like direct writes to the outer one.
#pragma once

#include <set>
#include <string>

#include "store.h"

namespace conclave::inline v1::internal::releases {

// For a first release: fails if a prefix that the user may read has releases, and contains this one or lies inside it.
Status check_overlap(const Store& store);

// Fails if the step from the live keys to `values` changes a key of a nested prefix. If the user cannot see the nested
// prefixes, it also fails for a key that may belong to one, unless the caller has `named` it.
Status check_nested_keys(const Store& store, const Snapshot& snapshot, const std::set<std::string>& named,
                         const Values& values);

std::string quoted_names(const std::set<std::string>& names);  // for a message

}  // namespace conclave::inline v1::internal::releases
