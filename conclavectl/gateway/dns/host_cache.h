// The IP addresses of instances that register by host name. Only queries cause lookups.
#pragma once

#include <absl/container/flat_hash_map.h>

#include "gateway/dns/warnings.h"
#include "serve/resolver.h"

namespace gateway::dns {

using Clock = std::chrono::steady_clock;

constexpr std::chrono::milliseconds kMaxLookupWait{500};  // less than the timeouts of the manual's proxies
constexpr std::chrono::milliseconds kLookupPollInterval{5};

// Thread-safe, and never waits for a lookup.
class HostCache {
 public:
  struct Host {
    std::vector<std::string> addresses = {};  // sorted, with IPv4 first
    bool known = false;                       // a lookup has found the addresses, or that there are none
    Clock::time_point wait_until = {};        // if in the future, queries wait for the lookup in flight
  };

  explicit HostCache(const DnsOptions& options, serve::Resolver::Lookup lookup = nullptr);
  // Starts a lookup if one is due. A name that leads into the gateway's domain has no addresses, because a service
  // that resolved to itself would keep its old ones forever.
  Host find(const std::string& name, Clock::time_point now);

 private:
  struct Entry {
    Host host;
    Clock::time_point next_lookup;  // the maximum while one is in flight
  };
  void store(const std::string& name, serve::Resolver::Result result);

  const std::string domain_;
  const bool serves_other_hosts_;
  Warnings warnings_;
  absl::Mutex mutex_;
  absl::flat_hash_map<std::string, Entry> entries_ ABSL_GUARDED_BY(mutex_);
  Clock::time_point next_sweep_ ABSL_GUARDED_BY(mutex_);
  serve::Resolver resolver_;  // last, because its callbacks use the other members
};

}  // namespace gateway::dns
