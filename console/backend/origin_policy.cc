#include "console/backend/origin_policy.h"

#include <absl/strings/match.h>
#include <arpa/inet.h>

#include <algorithm>

#include "console/backend/api.h"

namespace console {
namespace {

std::string without_port(const std::string& host) {
  const std::size_t colon = host.find_last_not_of("0123456789");
  return colon != std::string::npos && host[colon] == ':' ? host.substr(0, colon) : host;
}

bool is_ip_address(const std::string& name) {
  in6_addr parsed{};
  if (name.starts_with('[') && name.ends_with(']'))
    return ::inet_pton(AF_INET6, name.substr(1, name.size() - 2).c_str(), &parsed) == 1;
  return ::inet_pton(AF_INET, name.c_str(), &parsed) == 1;
}

}  // namespace

void check_host(const HttpRequest& request, const std::vector<std::string>& allowed_hosts) {
  const std::string name = without_port(request.header("host"));
  const auto matches = [&](const std::string& allowed) { return absl::EqualsIgnoreCase(name, without_port(allowed)); };
  if (is_ip_address(name) || matches("localhost") || std::ranges::any_of(allowed_hosts, matches)) return;
  throw ApiError(HttpStatus::kForbidden,
                 "the host name \"" + name + "\" is not allowed; if it is yours, start the console with --allow-host");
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
