// An address and port belong to their newest registration.
#pragma once

#include <functional>
#include <thread>
#include <vector>

#include "gateway/view/views.h"

namespace gateway {

// A change that a definition needs. It points into the catalog.
struct PortChange {
  const StoredDefinition* definition = nullptr;
  PortUse use = {};
};

// A pure function. With `users`, a registration affects only the instances of its own user.
std::vector<PortChange> find_port_changes(const Catalog& catalog, bool users);

// Returns a thread that stores those changes. Every gateway runs one, and the first write wins.
std::jthread start_port_review(conclave::Client client, const ServiceView& services, std::function<bool()> users,
                               Log log);

}  // namespace gateway
