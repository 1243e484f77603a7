#include "peer/address_check.h"

#include <netdb.h>

#include <algorithm>
#include <array>
#include <cstring>

#include "base/text.h"
#include "peer/limits.h"
#include "peer/reverse_names.h"

namespace peer {
namespace {

Tcp::endpoint endpoint_of(const std::string& address) {
  namespace ip = boost::asio::ip;
  ip::address_v4::bytes_type v4{};
  ip::address_v6::bytes_type v6{};
  if (address.size() == v4.size()) {
    std::memcpy(v4.data(), address.data(), v4.size());
    return {ip::address_v4(v4), 0};
  }
  std::memcpy(v6.data(), address.data(), std::min(v6.size(), address.size()));
  return {ip::address_v6(v6), 0};
}

bool resolves_to(const std::string& name, const std::string& address) {
  if (name.starts_with("*.") || name.find('\0') != std::string::npos) return false;
  addrinfo hints{};
  hints.ai_socktype = SOCK_STREAM;
  addrinfo* found = nullptr;
  if (::getaddrinfo(name.c_str(), nullptr, &hints, &found) != 0) return false;
  const std::unique_ptr<addrinfo, void (*)(addrinfo*)> owner(found, ::freeaddrinfo);
  for (const addrinfo* info = found; info != nullptr; info = info->ai_next) {
    if (address_bytes(info->ai_addr) == address) return true;
  }
  return false;
}

// Blocks on the name servers.
bool is_named_in_dns(const std::vector<std::string>& names, const std::string& address) {
  const Tcp::endpoint endpoint = endpoint_of(address);
  std::array<char, NI_MAXHOST> host{};
  if (::getnameinfo(endpoint.data(), static_cast<socklen_t>(endpoint.size()), host.data(), host.size(), nullptr, 0,
                    NI_NAMEREQD) == 0) {
    const auto is_listed = [&](const std::string& found) {
      const std::string reverse = lower_case(found);
      return std::any_of(names.begin(), names.end(), [&](const std::string& name) {
        return name.starts_with("*.") ? reverse.ends_with(lower_case(name.substr(1))) : reverse == lower_case(name);
      });
    };
    if (is_listed(host.data()) || std::ranges::any_of(reverse_names(address), is_listed)) return true;
  }
  return std::any_of(names.begin(), names.end(), [&](const std::string& name) { return resolves_to(name, address); });
}

}  // namespace

void AddressCheck::check(const http::AlternativeNames& names, const std::string& address,
                         std::function<void(const Status&)> done) {
  if (names.dns.empty() && names.addresses.empty()) return done({});
  if (std::find(names.addresses.begin(), names.addresses.end(), address) != names.addresses.end()) return done({});
  const std::string text = endpoint_of(address).address().to_string();
  const Error mismatch{Code::kPermissionDenied,
                       "no alternative name of the peer's certificate matches its address " + text +
                           "; add the address to the certificate, or set --peer-skip-client-san-verification"};
  if (names.dns.empty()) return done(fail(mismatch));

  std::string key = "names of " + text;
  for (const std::string& name : names.dns) key += " " + std::to_string(name.size()) + ":" + name;
  const auto matched = matched_.find(key);
  if (matched != matched_.end() && std::chrono::steady_clock::now() - matched->second < kAddressMatchLifetime) {
    return done({});
  }
  const auto look_up = [dns = names.dns, address, mismatch]() -> Result<Resolver::Endpoints> {
    if (!is_named_in_dns(dns, address)) return fail(mismatch);
    return Resolver::Endpoints{endpoint_of(address)};
  };
  resolver_.run(key, look_up, [this, key, done = std::move(done)](const Result<Resolver::Endpoints>& result) {
    if (!result) return done(fail(result.error()));
    if (matched_.size() >= kAddressMatchesMax) matched_.clear();
    matched_[key] = std::chrono::steady_clock::now();
    done({});
  });
}

}  // namespace peer
