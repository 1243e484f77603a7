#include "probe/ip_address.h"

#include <absl/strings/ascii.h>
#include <arpa/inet.h>

#include <algorithm>
#include <cstring>

namespace probe {
namespace {

constexpr IpAddress kMapped = {0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0xff, 0xff};
constexpr std::size_t kIpv4Offset = 12;

}  // namespace

std::optional<IpAddress> parse_ip(std::string text) {
  if (!std::ranges::all_of(text, absl::ascii_isgraph)) return std::nullopt;  // inet_aton() stops at a space
  IpAddress address = kMapped;
  if (in_addr ipv4{}; ::inet_aton(text.c_str(), &ipv4) != 0) {
    std::memcpy(&address[kIpv4Offset], &ipv4, sizeof ipv4);
    return address;
  }
  if (text.starts_with('[') && text.ends_with(']')) text = text.substr(1, text.size() - 2);
  if (::inet_pton(AF_INET6, text.substr(0, text.find('%')).c_str(), address.data()) != 1) return std::nullopt;
  return address;
}

bool is_ipv4(const IpAddress& address) { return std::memcmp(address.data(), kMapped.data(), kIpv4Offset) == 0; }

std::string format_ip(const IpAddress& address) {
  char text[INET6_ADDRSTRLEN];
  return is_ipv4(address) ? ::inet_ntop(AF_INET, &address[kIpv4Offset], text, sizeof text)
                          : ::inet_ntop(AF_INET6, address.data(), text, sizeof text);
}

}  // namespace probe
