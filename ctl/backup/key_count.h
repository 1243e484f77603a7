#pragma once

#include <cstdint>
#include <stop_token>

#include "conclave/client.h"

namespace ctl::backup {

// Counts the keys whose loss a backup protects against: those without a lease, and outside the bookkeeping prefix "__".
// Leases are visible only with values, so it inspects a limited number of keys, and counts all the others.
std::int64_t count_durable_keys(const conclave::Client& client, const std::stop_token& stop);

}  // namespace ctl::backup
