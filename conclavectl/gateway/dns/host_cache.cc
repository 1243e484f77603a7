#include "gateway/dns/host_cache.h"

#include <netdb.h>

#include <algorithm>

#include "gateway/dns/message.h"
#include "probe/networks.h"
#include "serve/mutex_lock.h"

namespace gateway::dns {
namespace {

constexpr int kLookupThreads = 16;
constexpr std::size_t kMaxHosts = 100'000, kMaxHostAddresses = 16;
constexpr std::chrono::seconds kRefreshInterval{10}, kRetryInterval{2}, kUnusedLifetime{600};
constexpr const char* kOwnHostPlaceholder = "127.0.1.1";  // for the host's own name, in /etc/hosts of Debian and Ubuntu

}  // namespace

HostCache::HostCache(const DnsOptions& options, serve::Resolver::Lookup lookup)
    : domain_(normalize_domain(options.domain)),
      serves_other_hosts_(!probe::is_local_host(options.listen.host)),
      warnings_(options),
      resolver_(kLookupThreads, std::move(lookup)) {}

HostCache::Host HostCache::find(const std::string& name, Clock::time_point now) {
  if (in_domain(name, domain_)) return {.known = true};
  const serve::MutexLock lock(mutex_);
  if (now >= next_sweep_) {
    absl::erase_if(entries_, [&](const auto& entry) { return entry.second.next_lookup < now - kUnusedLifetime; });
    next_sweep_ = now + kRefreshInterval;
  }
  if (entries_.size() >= kMaxHosts && !entries_.contains(name)) return {};
  auto& [host, next_lookup] = entries_.try_emplace(name, Entry{{}, Clock::time_point::min()}).first->second;
  if (now >= next_lookup && resolver_.resolve(name, [this, name](const auto& result) { store(name, result); })) {
    // A name in regular use is refreshed in the background.
    if (next_lookup < now - kRefreshInterval) host.wait_until = now + kMaxLookupWait;
    next_lookup = Clock::time_point::max();
  }
  return host;
}

void HostCache::store(const std::string& name, serve::Resolver::Result result) {
  auto& found = result.addresses;
  std::string problem = ::gai_strerror(result.error);
  if (in_domain(result.canonical_name, domain_)) {
    found.clear();
    problem = "it leads to a name within --domain";
  } else if (serves_other_hosts_ && std::erase(found, kOwnHostPlaceholder) != 0) {
    problem = std::string("other hosts cannot reach ") + kOwnHostPlaceholder + "; correct /etc/hosts";
  }
  if (found.empty()) warnings_.add("DNS cannot resolve the instance address \"" + name + "\": " + problem);
  std::ranges::sort(found, {}, [](const std::string& ip) { return std::pair(ip.find(':') != std::string::npos, ip); });
  found.resize(std::min(found.size(), kMaxHostAddresses));
  const serve::MutexLock lock(mutex_);
  auto& [host, next_lookup] = entries_[name];
  // After any other error, the last addresses stay in use.
  if (result.error == 0 || result.error == EAI_NONAME || result.error == EAI_NODATA)
    host = {.addresses = found, .known = true};
  host.wait_until = {};
  next_lookup = Clock::now() + (result.error == 0 ? kRefreshInterval : kRetryInterval);
}

}  // namespace gateway::dns
