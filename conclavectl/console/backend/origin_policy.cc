#include "console/backend/origin_policy.h"

#include <absl/strings/match.h>

#include "console/backend/api.h"

namespace console {

void check_host(const HttpRequest& request, const std::vector<std::string>& allowed_hosts) {
  if (request.has_allowed_host(allowed_hosts)) return;
  throw ApiError(HttpStatus::kForbidden, "the host name \"" + request.host_name() +
                                             "\" is not allowed; if it is yours, start the console with --allow-host");
}

void check_origin(const HttpRequest& request, bool uses_tls) {
  const std::string origin = request.header("origin");
  const std::string host = request.header("host");
  const std::string site = request.header("sec-fetch-site");
  const bool is_post = request.method == "POST";
  // A console without TLS may be behind a proxy that has it.
  const bool is_own = absl::EqualsIgnoreCase(origin, "https://" + host) ||
                      (!uses_tls && absl::EqualsIgnoreCase(origin, "http://" + host));
  if (((is_post || !origin.empty()) && !is_own) || site == "cross-site" || site == "same-site") {
    throw ApiError(HttpStatus::kForbidden,
                   "the request does not come from a page of this console; a proxy must pass on the Host header");
  }
  if (is_post && !absl::StartsWithIgnoreCase(request.header("content-type"), "application/json"))
    throw ApiError(HttpStatus::kBadRequest, "the Content-Type must be application/json");
}

}  // namespace console
