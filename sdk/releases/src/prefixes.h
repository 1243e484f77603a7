// Finds the prefixes that have release data, within the user's permissions.
#pragma once

#include <set>
#include <string>

#include "store.h"

namespace conclave::inline v1::internal::releases {

struct Prefixes {
  std::set<std::string> names = {};
  bool complete = true;  // false: there may be others, which the user may not read
};

// The prefixes that begin with that of `store`, or equal it.
Result<Prefixes> find_prefixes(const Store& store);

}  // namespace conclave::inline v1::internal::releases
