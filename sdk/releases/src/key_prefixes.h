// Keeps the same keys from getting a second history. The prefix config/ under the key prefix prod/ has the same live
// keys as prod/config/ without one, but its schema, canary and releases are stored elsewhere.
#pragma once

#include "store.h"

namespace conclave::inline v1::internal::releases {

// Fails if a prefix under another key prefix overlaps this one, and has a state or a schema that the user may read.
Status check_other_key_prefixes(const Store& store);

}  // namespace conclave::inline v1::internal::releases
