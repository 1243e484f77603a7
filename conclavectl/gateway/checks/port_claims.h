// An address and port belong to their newest registration.
#pragma once

#include <absl/container/flat_hash_map.h>

#include "gateway/view/catalog.h"

namespace gateway {

// The definitions that need another PortUse. They belong to the catalog.
using PortChanges = absl::flat_hash_map<const StoredDefinition*, PortUse>;

// A pure function. With `users`, a registration affects only the instances of its own user.
PortChanges find_port_changes(const Catalog& catalog, bool users);

}  // namespace gateway
