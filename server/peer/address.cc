#include "peer/address.h"

#include "base/url.h"

namespace peer {

Result<Address> parse_url(std::string_view url) {
  const auto parsed = ::parse_url(url.ends_with('/') ? url.substr(0, url.size() - 1) : url);
  if (!parsed) return fail(Code::kInvalidArgument, "invalid peer URL: " + parsed.error().message);
  return Address{.host = parsed->host,
                 .port = parsed->is_socket() ? "" : std::to_string(parsed->port),
                 .path = parsed->path,
                 .secure = parsed->is_secure()};
}

std::string address_bytes(const sockaddr* address) {
  if (address->sa_family == AF_INET) {
    const in_addr& v4 = reinterpret_cast<const sockaddr_in*>(address)->sin_addr;
    return {reinterpret_cast<const char*>(&v4), sizeof(v4)};
  }
  if (address->sa_family != AF_INET6) return {};
  const in6_addr& v6 = reinterpret_cast<const sockaddr_in6*>(address)->sin6_addr;
  const std::string bytes(reinterpret_cast<const char*>(&v6), sizeof(v6));
  return IN6_IS_ADDR_V4MAPPED(&v6) ? bytes.substr(sizeof(v6) - sizeof(in_addr)) : bytes;
}

}  // namespace peer
