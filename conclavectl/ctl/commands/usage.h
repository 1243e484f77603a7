// The finding of doctor that names the prefixes that fill the quota.
#pragma once

#include <optional>

#include "ctl/cli/context.h"
#include "ctl/doctor/checks.h"

namespace ctl {

// Returns nothing unless the quota is nearly full. It scans the keys, so it is not among the checks of run_checks(),
// which the console polls.
std::optional<Finding> check_usage(Context& context, const Survey& survey);

}  // namespace ctl
