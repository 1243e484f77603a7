#include "http/wire/access.h"

#include <algorithm>
#include <boost/beast/core/string.hpp>

#include "base/json_string.h"

namespace http {
namespace {

bool equal_ignoring_case(std::string_view a, std::string_view b) {
  return boost::beast::iequals({a.data(), a.size()}, {b.data(), b.size()});
}

// "example.com:2379" gives "example.com"; "[::1]:2379" and "::1" give "::1".
std::string_view host_name(std::string_view host) {
  if (const size_t end = host.find(']'); host.starts_with('[') && end != std::string_view::npos) {
    return host.substr(1, end - 1);
  }
  return std::ranges::count(host, ':') == 1 ? host.substr(0, host.find(':')) : host;
}

}  // namespace

bool allows_all(std::span<const std::string> allowed) { return std::ranges::contains(allowed, "*"); }

bool host_allowed(std::span<const std::string> allowed, std::string_view host) {
  return allowed.empty() || allows_all(allowed) || std::ranges::any_of(allowed, [&](std::string_view entry) {
           return equal_ignoring_case(host_name(entry), host_name(host));
         });
}

std::string host_refusal(std::string_view host) {
  std::string text =
      "\netcd received your request, but the Host header was unrecognized.\n\n"
      "To fix this, choose one of the following options:\n"
      "- Enable TLS, then any HTTPS request will be allowed.\n"
      "- Add the hostname you want to use to the whitelist in settings.\n"
      "  - e.g. etcd --host-whitelist ";
  append_json_string(text, host_name(host));
  return text + "\n\nThis requirement has been added to help prevent \"DNS Rebinding\" attacks (CVE-2018-5702).\n\n";
}

bool origin_listed(std::span<const std::string> allowed, std::string_view origin) {
  return std::ranges::any_of(allowed, [&](std::string_view entry) {
    if (entry.ends_with('/')) entry.remove_suffix(1);
    return entry != "*" && equal_ignoring_case(entry, origin);
  });
}

}  // namespace http
