// The URL of a member: http or https, a host and an optional port.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace conclave::inline v1::internal {

struct EndpointUrl {
  std::string host = {};  // in lower case, without the brackets of an IPv6 address
  int port = 0;

  std::string authority() const;  // host:port, or [host]:port
};

// Empty if the URL has another scheme, a user, a path other than "/", a query or a fragment.
std::optional<EndpointUrl> parse_endpoint_url(std::string_view text);

}  // namespace conclave::inline v1::internal
