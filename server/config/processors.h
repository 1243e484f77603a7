// The number of processors that default thread counts are based on.
#pragma once

#include <string>

namespace config {

// Limits `processors` to the smallest CPU quota (cgroup v1 or v2, rounded up) of this process's cgroup and its visible
// ancestors. Missing or malformed files impose no limit. `root` is prepended to every path that is read.
unsigned limit_to_cpu_quota(unsigned processors, const std::string& root = {});

}  // namespace config
