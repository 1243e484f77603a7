#include "probe/networks.h"

#include <absl/strings/ascii.h>
#include <absl/strings/numbers.h>
#include <absl/strings/str_join.h>
#include <absl/strings/str_split.h>

#include <algorithm>
#include <set>

#include "probe/ip_address.h"

namespace probe {
namespace {

constexpr int kMappedBits = 96;

IpAddress masked(IpAddress address, int bits) {
  for (std::uint8_t& byte : address) {
    byte &= 0xff00 >> std::clamp(bits, 0, 8);
    bits -= 8;
  }
  return address;
}

// Whether the whole network is in a range that no probe may connect to.
bool is_forbidden(const IpAddress& address, int bits) {
  static constexpr std::pair<const char*, int> kRanges[] = {
      {"0.0.0.0", kMappedBits + 8},
      {"169.254.0.0", kMappedBits + 16},
      {"224.0.0.0", kMappedBits + 4},
      {"255.255.255.255", 128},
      {"::", 128},
      {"::169.254.0.0", 112},         // IPv4-compatible
      {"64:ff9b::169.254.0.0", 112},  // NAT64
      {"fd00:ec2::", 112},            // the IPv6 counterparts of EC2's link-local services
      {"fe80::", 10},
      {"ff00::", 8}};
  return std::ranges::any_of(kRanges, [&](const auto& range) {
    return bits >= range.second && masked(address, range.second) == parse_ip(range.first);
  });
}

std::string canonical_host(std::string host) {
  if (const auto address = parse_ip(host)) return format_ip(*address);
  if (host.ends_with('.')) host.pop_back();
  return absl::AsciiStrToLower(host);
}

}  // namespace

bool is_ip_address(const std::string& host) { return parse_ip(host).has_value(); }

bool is_local_host(const std::string& host) {
  const std::string name = canonical_host(host);
  if (!is_ip_address(host)) return name == "localhost" || name.ends_with(".localhost");
  return name.starts_with("127.") || name == "0.0.0.0" || name == "::1" || name == "::";
}

bool is_same_host(const std::string& a, const std::string& b) { return canonical_host(a) == canonical_host(b); }

conclave::Result<Networks> Networks::parse(std::string_view text) {
  Networks result;
  if (text.empty()) return result;
  for (const auto part : absl::StrSplit(std::string(text), ',')) {
    const std::string entry(absl::StripAsciiWhitespace(part));
    const auto refuse = [&](const char* why) {
      return conclave::fail(conclave::Code::kInvalidArgument, "\"" + entry + "\" " + why);
    };
    const std::pair<std::string, std::string> fields = absl::StrSplit(entry, absl::MaxSplits('/', 1));
    const auto& [host, length] = fields;
    const auto address = parse_ip(host);
    const int offset = host.find(':') == std::string::npos ? kMappedBits : 0;
    int bits = 0;
    // "10/8" and "010.0.0.0/8" would not mean what they appear to.
    if (!address || (offset != 0 && format_ip(*address) != host) || host.find('%') != std::string::npos ||
        !std::ranges::all_of(length, absl::ascii_isdigit) || !absl::SimpleAtoi(length, &bits) || bits > 128 - offset)
      return refuse("is not a network in CIDR notation, such as 10.0.0.0/8 or fd00::/64");
    bits += offset;
    if (is_forbidden(*address, bits)) return refuse("is link-local, multicast or unspecified, and is never probed");
    result.networks_.push_back({masked(*address, bits), bits});
  }
  return result;
}

std::string Networks::text() const {
  std::set<std::string> entries;
  for (const auto& [address, bits] : networks_)
    entries.insert(format_ip(address) + "/" + std::to_string(is_ipv4(address) ? bits - kMappedBits : bits));
  return absl::StrJoin(entries, ",");
}

bool Networks::allows(const std::string& address) const {
  const auto parsed = parse_ip(address);
  if (!parsed || is_forbidden(*parsed, 128)) return false;
  return std::ranges::any_of(networks_, [ip = *parsed](const Network& network) {
    return is_ipv4(ip) == is_ipv4(network.address) && masked(ip, network.bits) == network.address;
  });
}

}  // namespace probe
