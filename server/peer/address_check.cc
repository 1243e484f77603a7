#include "peer/address_check.h"

#include <netdb.h>

#include <algorithm>
#include <array>
#include <boost/asio/steady_timer.hpp>
#include <cstring>
#include <utility>

#include "base/text.h"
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

enum class Match : uint8_t { kNo, kLookupFailed, kYes };  // of several lookups, the highest result counts

bool is_wildcard(const std::string& name) { return name.starts_with("*."); }

Match match_of_error(int error) { return error == EAI_AGAIN ? Match::kLookupFailed : Match::kNo; }

Match resolves_to(const std::string& name, const std::string& address) {
  if (is_wildcard(name) || name.find('\0') != std::string::npos) return Match::kNo;
  addrinfo hints{};
  hints.ai_socktype = SOCK_STREAM;
  addrinfo* found = nullptr;
  if (const int error = ::getaddrinfo(name.c_str(), nullptr, &hints, &found); error != 0) return match_of_error(error);
  const std::unique_ptr<addrinfo, void (*)(addrinfo*)> owner(found, ::freeaddrinfo);
  for (const addrinfo* info = found; info != nullptr; info = info->ai_next) {
    if (address_bytes(info->ai_addr) == address) return Match::kYes;
  }
  return Match::kNo;
}

Match has_reverse_name(const std::vector<std::string>& names, const std::string& address) {
  const Tcp::endpoint endpoint = endpoint_of(address);
  std::array<char, NI_MAXHOST> host{};
  const int error = ::getnameinfo(endpoint.data(), static_cast<socklen_t>(endpoint.size()), host.data(), host.size(),
                                  nullptr, 0, NI_NAMEREQD);
  // Many networks have no working reverse zone. That must not outweigh a name that resolves to another address.
  if (error != 0) return std::ranges::any_of(names, is_wildcard) ? match_of_error(error) : Match::kNo;
  const auto is_listed = [&](const std::string& found) {
    const std::string reverse = lower_case(found);
    return std::any_of(names.begin(), names.end(), [&](const std::string& name) {
      return is_wildcard(name) ? reverse.ends_with(lower_case(name.substr(1))) : reverse == lower_case(name);
    });
  };
  return is_listed(host.data()) || std::ranges::any_of(reverse_names(address), is_listed) ? Match::kYes : Match::kNo;
}

// Blocks on the name servers.
Match match_in_dns(const std::vector<std::string>& names, const std::string& address) {
  Match best = has_reverse_name(names, address);
  for (const std::string& name : names) {
    if (best != Match::kYes) best = std::max(best, resolves_to(name, address));
  }
  return best;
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
  if (matched != matched_.end() && std::chrono::steady_clock::now() - matched->second < lifetime_) return done({});

  const auto finish = [pending = std::make_shared<decltype(done)>(std::move(done))](const Status& status) {
    if (const auto first = std::exchange(*pending, nullptr)) first(status);
  };
  if (matched != matched_.end()) {
    const auto overdue = std::make_shared<boost::asio::steady_timer>(io_, kResolveAgainTimeout);
    overdue->async_wait([overdue, finish](const boost::system::error_code&) { finish({}); });
  }
  const auto look_up = [dns = names.dns, address, mismatch]() -> Result<Resolver::Endpoints> {
    const Match match = match_in_dns(dns, address);
    if (match == Match::kYes) return Resolver::Endpoints{endpoint_of(address)};
    if (match == Match::kNo) return fail(mismatch);
    return fail(Code::kUnavailable, "a DNS lookup failed, and without it " + mismatch.message);
  };
  resolver_.run(key, look_up, [this, key, finish](const Result<Resolver::Endpoints>& result) {
    if (result) {
      if (matched_.size() >= kAddressMatchesMax) matched_.clear();
      matched_[key] = std::chrono::steady_clock::now();
    } else if (result.error().code == Code::kPermissionDenied) {
      matched_.erase(key);
    }
    finish(matched_.contains(key) ? Status{} : fail(result.error()));
  });
}

}  // namespace peer
