// Parses network addresses as they appear in endpoint lists, member lists and service records.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "conclave/result.h"

namespace conclave::inline v1::internal {

struct NetworkAddress {
  std::string scheme = {};  // in lower case; empty if absent
  std::string host = {};    // without brackets
  std::uint16_t port = 0;   // 0 if absent
};

// Parses `[scheme://]host[:port][/]`, ignoring surrounding white space. An IPv6 address needs brackets if it has a
// port. The error message gives the cause and does not quote the text.
Result<NetworkAddress> parse_network_address(std::string_view text);

bool is_valid_host(std::string_view host);     // an ASCII host name, or an IP address without brackets
bool is_wildcard_host(std::string_view host);  // 0.0.0.0 or ::, in any spelling
bool is_loopback_host(std::string_view host);

// Removes a leading byte order mark and surrounding white space, including no-break spaces.
std::string_view strip_padding(std::string_view text);

}  // namespace conclave::inline v1::internal
