#pragma once

#include <cstdint>
#include <stop_token>

#include "conclave/client.h"

namespace ctl::backup {

// Counts the keys whose loss a backup protects against: those without a lease, and outside the bookkeeping prefix "__".
// Leases are visible only with values. To spare a large cluster, it stops reading values once it has found many keys
// without a lease, and counts all the remaining keys.
std::int64_t count_durable_keys(const conclave::Client& client, const std::stop_token& stop);

}  // namespace ctl::backup
