// An address and port belong to their newest registration.
#pragma once

#include <vector>

#include "gateway/view/catalog.h"

namespace gateway {

// A change that a definition needs. It points into the catalog.
struct PortChange {
  const StoredDefinition* definition = nullptr;
  PortUse use = {};
};

// A pure function. With `users`, a registration affects only the instances of its own user.
std::vector<PortChange> find_port_changes(const Catalog& catalog, bool users);

}  // namespace gateway
