#include "serve/route_finder.h"

#include <absl/strings/str_join.h>
#include <absl/strings/str_split.h>
#include <absl/strings/strip.h>
#include <netdb.h>
#include <netinet/in.h>
#include <sys/socket.h>

// After <netinet/in.h>, which lacks IPV6_PREFER_SRC_PUBLIC.
#include <linux/in6.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <future>
#include <memory>

#include "serve/descriptor.h"
#include "serve/mutex_lock.h"

namespace serve {
namespace {

constexpr std::chrono::milliseconds kLookupTimeout{3000};  // for all hosts together
constexpr std::chrono::milliseconds kStopPoll{20};

std::string host_of(std::string url) {
  if (const std::size_t scheme = url.find("://"); scheme != std::string::npos) url.erase(0, scheme + 3);
  return url.starts_with('[') ? url.substr(1, url.find(']') - 1) : url.substr(0, url.find_first_of(":/"));
}

// Connecting a UDP socket only selects a route. Empty if there is none, or other hosts cannot use its source address.
std::string source_address_for(const std::string& destination) {
  addrinfo hints{};
  hints.ai_socktype = SOCK_DGRAM;
  hints.ai_flags = AI_NUMERICHOST;
  addrinfo* found = nullptr;
  if (::getaddrinfo(destination.c_str(), "9", &hints, &found) != 0) return {};
  const std::unique_ptr<addrinfo, decltype(&::freeaddrinfo)> owner(found, ::freeaddrinfo);
  const Descriptor socket(::socket(found->ai_family, SOCK_DGRAM | SOCK_CLOEXEC, 0));
  const int stable = IPV6_PREFER_SRC_PUBLIC;  // a temporary address would expire while it is published
  if (found->ai_family == AF_INET6)
    ::setsockopt(socket.get(), IPPROTO_IPV6, IPV6_ADDR_PREFERENCES, &stable, sizeof stable);
  std::array<char, NI_MAXHOST> text{};
  if (::connect(socket.get(), found->ai_addr, found->ai_addrlen) != 0 ||
      ::getsockname(socket.get(), found->ai_addr, &found->ai_addrlen) != 0 ||
      ::getnameinfo(found->ai_addr, found->ai_addrlen, text.data(), text.size(), nullptr, 0, NI_NUMERICHOST) != 0)
    return {};
  const std::string source(absl::StripPrefix(text.data(), "::ffff:"));
  return source.starts_with("127.") || source == "::1" || source.starts_with("fe80:") ? "" : source;
}

}  // namespace

bool RouteFinder::choose(const std::vector<std::string>& urls, const std::stop_token& stop) {
  std::vector<std::future<Resolver::Result>> lookups;
  for (const auto& url : absl::StrSplit(absl::StrJoin(urls, ","), absl::ByAnyChar(", \t\r\n"), absl::SkipEmpty())) {
    const auto result = std::make_shared<std::promise<Resolver::Result>>();
    lookups.push_back(result->get_future());
    if (!resolver_.resolve(host_of(std::string(url)), [result](const auto& found) { result->set_value(found); }))
      result->set_value({.error = EAI_AGAIN});
  }
  bool conclusive = true;
  auto time_left = kLookupTimeout;
  for (auto& lookup : lookups) {
    const auto is_ready = [&] { return lookup.wait_for(kStopPoll) == std::future_status::ready; };
    bool ready = is_ready();
    for (; !ready && !stop.stop_requested() && time_left.count() > 0; time_left -= kStopPoll) ready = is_ready();
    Resolver::Result result = ready ? lookup.get() : Resolver::Result{.error = EAI_AGAIN};
    if (result.error != 0 && result.error != EAI_NONAME && result.error != EAI_NODATA) conclusive = false;
    std::ranges::stable_partition(result.addresses, [](const auto& one) { return one.find(':') == std::string::npos; });
    for (const std::string& address : result.addresses) {
      if (source_address_for(address).empty()) continue;
      const MutexLock lock(mutex_);
      destination_ = address;
      return true;
    }
  }
  return conclusive;
}

std::string RouteFinder::source_address() const {
  const MutexLock lock(mutex_);
  return destination_.empty() ? "" : source_address_for(destination_);
}

}  // namespace serve
