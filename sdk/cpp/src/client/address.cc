#include "client/address.h"

#include <arpa/inet.h>
#include <netinet/in.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <optional>

#include "codec/utf8.h"

namespace conclave::inline v1::internal {

namespace {

constexpr std::size_t kHostBytesMax = 254;  // a DNS name with its final dot
constexpr std::string_view kDecimalDigits = "0123456789";
constexpr std::string_view kHostCharacters = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_.";

using IpBytes = std::array<unsigned char, 16>;  // an IPv4 address is mapped to ::ffff:a.b.c.d
constexpr std::size_t kIpv4Offset = 12;
constexpr IpBytes kIpv4Any = {0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0xff, 0xff, 0, 0, 0, 0};
constexpr IpBytes kIpv6Loopback = {0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1};

bool consists_of(std::string_view text, std::string_view characters) {
  return !text.empty() && text.find_first_not_of(characters) == std::string_view::npos;
}

std::optional<IpBytes> parse_ip_literal(std::string_view host) {
  if (host.find('\0') != std::string_view::npos) return std::nullopt;
  IpBytes bytes = kIpv4Any;
  if (::inet_pton(AF_INET, std::string(host).c_str(), bytes.data() + kIpv4Offset) == 1) return bytes;
  const std::size_t zone = host.find('%');
  if (zone != std::string_view::npos && !consists_of(host.substr(zone + 1), kHostCharacters)) return std::nullopt;
  if (::inet_pton(AF_INET6, std::string(host.substr(0, zone)).c_str(), bytes.data()) == 1) return bytes;
  return std::nullopt;
}

Result<std::uint16_t> parse_port_number(std::string_view text) {
  std::uint16_t port = 0;
  if (!consists_of(text, kDecimalDigits) ||
      std::from_chars(text.data(), text.data() + text.size(), port).ec != std::errc() || port == 0)
    return fail(Code::kInvalidArgument, "the port is not a number from 1 to 65535");
  return port;
}

}  // namespace

std::string_view strip_padding(std::string_view text) {
  return strip_any(text, {" ", "\t", "\r", "\n", "\xC2\xA0", "\xEF\xBB\xBF"});
}

bool is_valid_host(std::string_view host) {
  if (host.size() > kHostBytesMax) return false;
  if (parse_ip_literal(host)) return true;
  if (!consists_of(host, kHostCharacters) || host.starts_with('.') || host.find("..") != std::string_view::npos)
    return false;
  if (host.ends_with('.')) host.remove_suffix(1);
  // A name that ends in a number is a mistyped IPv4 address.
  return !consists_of(host.substr(host.rfind('.') + 1), kDecimalDigits);
}

bool is_wildcard_host(std::string_view host) {
  const auto ip = parse_ip_literal(host);
  return ip == kIpv4Any || ip == IpBytes{};
}

bool is_loopback_host(std::string_view host) {
  const auto ip = parse_ip_literal(host);
  if (!ip) return ascii_lowercase(host) == "localhost";
  const bool ipv4 = std::equal(kIpv4Any.begin(), kIpv4Any.begin() + kIpv4Offset, ip->begin());
  return ipv4 ? (*ip)[kIpv4Offset] == IN_LOOPBACKNET : *ip == kIpv6Loopback;
}

Result<NetworkAddress> parse_network_address(std::string_view text) {
  NetworkAddress address;
  text = strip_padding(text);
  if (const std::size_t end = text.find("://"); end != std::string_view::npos) {
    address.scheme = ascii_lowercase(text.substr(0, end));
    if (!consists_of(address.scheme, "abcdefghijklmnopqrstuvwxyz0123456789+-."))
      return fail(Code::kInvalidArgument, "the scheme is invalid");
    text.remove_prefix(end + 3);
  }
  while (text.ends_with('/')) text.remove_suffix(1);
  if (text.find_first_of("/?#") != std::string_view::npos)
    return fail(Code::kInvalidArgument, "a path or query is not allowed");

  std::string_view host = text;
  const std::size_t colon = text.rfind(':');
  const bool bracketed = text.starts_with('[');
  if (colon != std::string_view::npos && (bracketed ? text[colon - 1] == ']' : colon == text.find(':'))) {
    const auto port = parse_port_number(text.substr(colon + 1));
    if (!port) return fail(port.error());
    address.port = *port;
    host = text.substr(0, colon);
  }
  if (bracketed && host.ends_with(']')) host = host.substr(1, host.size() - 2);
  if (host.empty()) return fail(Code::kInvalidArgument, "the host is missing");
  if (!is_valid_host(host)) return fail(Code::kInvalidArgument, "the host is not a host name or an IP address");
  address.host = host;
  return address;
}

}  // namespace conclave::inline v1::internal
