// Keeps fencing tokens rising after a restore or a forced start. The lost cluster's last revision is unknown, so the
// revision jumps to a floor that follows the clock and rises faster than a cluster writes.
#pragma once

#include <chrono>
#include <cstdint>

#include "api/entry.pb.h"

namespace member {

// Returns the entry that makes the jump at the time `wall` since 1970, and logs it. If that time is implausible or its
// floor is not above `revision`, the log line is a warning, and the entry will add a fixed distance.
conclavepb::Entry revision_jump(std::chrono::nanoseconds wall, int64_t revision);

}  // namespace member
