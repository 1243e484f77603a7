// Keeps other web sites from using the console through a user's browser.
#pragma once

#include <string>
#include <vector>

#include "console/backend/api.h"

namespace console {

// Both throw ApiError.

void check_host(const HttpRequest& request, const std::vector<std::string>& allowed_hosts);

// For API requests. A POST must name the console itself as its origin, and carry JSON.
void check_origin(const HttpRequest& request, bool uses_tls);

}  // namespace console
