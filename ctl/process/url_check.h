// The health check of `service register --check`.
#pragma once

#include <chrono>
#include <functional>
#include <string>

#include "conclave/registry.h"
#include "conclave/result.h"

namespace ctl {

// For an http or https URL, the check sends GET: status 200 to 399 passes, 429 is a warning, and anything else is
// critical. It uses no proxy and follows no redirect. For tcp://HOST:PORT, it passes if a connection opens.
// Any other URL is kInvalidArgument.
conclave::Result<std::function<conclave::Health()>> make_url_check(const std::string& url,
                                                                   std::chrono::milliseconds timeout);

}  // namespace ctl
