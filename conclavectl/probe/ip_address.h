// One representation for every spelling of an IP address.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>

namespace probe {

using IpAddress = std::array<std::uint8_t, 16>;  // IPv4 is mapped to ::ffff:0:0/96

// Accepts what getaddrinfo() treats as a number, such as "0x7f.1". Ignores IPv6 brackets and zones.
std::optional<IpAddress> parse_ip(std::string text);
bool is_ipv4(const IpAddress& address);
std::string format_ip(const IpAddress& address);

}  // namespace probe
