// One run of the SDK simulation: load under faults, healing, and the final checks.
#pragma once

#include "sim/sdk/clients/report.h"
#include "sim/sdk/plan.h"

namespace sim::sdk {

Report run(const Plan& plan);

}  // namespace sim::sdk
