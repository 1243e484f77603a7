// Maps the names below service.DOMAIN to endpoints. A cache keeps the cost of a query independent of a service's size.
#pragma once

#include <absl/container/flat_hash_map.h>
#include <absl/container/flat_hash_set.h>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "gateway/dns/host_cache.h"
#include "gateway/dns/ldns_library.h"
#include "gateway/view/catalog.h"

namespace gateway::dns {

constexpr int kHaproxyWeightUnit = 256;  // HAProxy divides SRV weights by this, rounding up
// Limits the time spent on rebuilding a large pool. A measured duration would also multiply any stall of the thread.
constexpr std::chrono::microseconds kRebuildDelayPerItem{10};  // for each instance and each endpoint

struct Endpoint {
  std::string host = {};  // the data of a record of `type`
  ldns_rr_type type{};    // A or AAAA, or CNAME for a host name without addresses
  std::uint16_t port = 0;
  std::uint16_t reduced_weight = 0;  // in lowest terms
  std::uint16_t haproxy_weight = 0;
  std::uint32_t same_host_distance = 0;  // back to the previous endpoint with this host, wrapping around the pool
  std::string name = {};                 // the encoded host name, if that is the SRV target
};

std::optional<Endpoint> endpoint_of(const std::string& address);  // nothing unless it is an IP address or a host name

// Distinct endpoints. Instances that share one add up their weights.
struct Pool {
  std::vector<Endpoint> endpoints = {};
  std::vector<std::uint64_t> cumulative_weights = {};
  ldns_rr_type type{};
  int largest_reduced_weight = 1;
  // These apply if an instance has a host name.
  bool waiting = false;  // for a lookup
  bool failed = false;   // no instance has an IP address, and a lookup is late or has failed
  std::optional<Clock::time_point> expiry = std::nullopt;
};

class ServiceNames {
 public:
  // The SRV targets of instances with a host name. A client may need the name to verify a certificate, while a proxy
  // that asks only the gateway could not resolve it.
  enum class Targets : std::uint8_t { kHostNames, kAddresses };

  ServiceNames(HostCache& hosts, Targets targets) : hosts_(hosts), targets_(targets) {}

  // `name` is NAME, TAG.NAME or _NAME._tcp, in lower case. Returns null if neither it nor a name below it exists.
  // The result is valid until the next call.
  const Pool* find(const Catalog& catalog, const std::string& name, ldns_rr_type type);

 private:
  using NameSet = absl::flat_hash_set<std::string>;
  struct Tags {
    NameSet exact;
    NameSet parents;  // "b" for the tag "a.b"
  };
  struct Entry {
    Index index = 0;
    std::optional<Tags> tags;
    absl::flat_hash_map<std::pair<std::string, ldns_rr_type>, Pool> pools;  // by tag and query type
  };

  std::vector<Endpoint> endpoints_of(const std::string& address, Clock::time_point now, Pool& pool);
  Pool build_pool(const Service& service, const std::string& tag, ldns_rr_type type);
  Entry& entry_of(const Service& service);
  const Pool& pool_of(const Service& service, const std::string& tag, ldns_rr_type type);
  const Tags& tags_of(const Service& service);
  const NameSet& parents_of_services(const Catalog& catalog);

  HostCache& hosts_;
  const Targets targets_;
  absl::flat_hash_map<std::string, Entry> entries_;  // by service
  std::size_t cached_items_ = 0;                     // added since entries_ was last cleared
  NameSet parents_;
  Index parents_index_ = 0;
  const Pool empty_{};
};

}  // namespace gateway::dns
