#include "gateway/dns/service_names.h"

#include <absl/strings/ascii.h>
#include <arpa/inet.h>

#include <algorithm>
#include <array>
#include <numeric>
#include <tuple>

#include "gateway/dns/message.h"

namespace gateway::dns {
namespace {

constexpr std::size_t kMaxCachedItems = 500'000;  // endpoints and tags, of about 100 bytes each
constexpr std::size_t kItemsPerContainer = 8;
constexpr std::string_view kTcpSuffix = "._tcp";

// Reduced weights are rounded to a maximum of 100, or up to 1,000 if the smallest share needs that.
void set_srv_weights(Pool& pool, const std::vector<std::uint64_t>& weights) {
  if (weights.empty()) return;
  const auto [smallest, largest] = std::ranges::minmax(weights);
  std::uint64_t divisor = 0;
  for (const std::uint64_t weight : weights) divisor = std::gcd(divisor, weight);
  const std::uint64_t reduced = std::min(largest / divisor, std::clamp<std::uint64_t>(largest / smallest, 100, 1000));
  const std::uint64_t scaled = std::min<std::uint64_t>(largest * kHaproxyWeightUnit, UINT16_MAX);
  pool.largest_reduced_weight = static_cast<int>(reduced);
  for (std::size_t i = 0; i < weights.size(); ++i) {
    pool.endpoints[i].reduced_weight = std::max<std::uint64_t>(1, (weights[i] * reduced + largest / 2) / largest);
    pool.endpoints[i].haproxy_weight = std::max<std::uint64_t>(1, weights[i] * scaled / largest);
  }
}

std::pair<std::string_view, ldns_rr_type> target_of(const Endpoint& endpoint) {
  if (endpoint.name.empty()) return {endpoint.host, endpoint.type};
  return {endpoint.name, LDNS_RR_TYPE_CNAME};
}

// Lets a response that starts at any endpoint attach each address once, without a lookup per record.
void set_same_host_distances(std::vector<Endpoint>& endpoints) {
  absl::flat_hash_map<std::pair<std::string_view, ldns_rr_type>, std::size_t> last_seen;
  for (std::size_t i = 0; i < 2 * endpoints.size(); ++i) {
    Endpoint& endpoint = endpoints[i % endpoints.size()];
    endpoint.same_host_distance = i - std::exchange(last_seen[target_of(endpoint)], i);
  }
}

void insert_parents(absl::flat_hash_set<std::string>& names, const std::string& name) {
  if (name.size() > LDNS_MAX_DOMAINLEN) return;
  for (auto dot = name.find('.'); dot != std::string::npos; dot = name.find('.', dot + 1))
    names.insert(absl::AsciiStrToLower(name.substr(dot + 1)));
}

}  // namespace

std::optional<Endpoint> endpoint_of(const std::string& address) {
  std::array<char, LDNS_IP6ADDRLEN> ip{};
  if (::inet_pton(AF_INET, address.c_str(), ip.data()) == 1)
    return Endpoint{{ip.data(), LDNS_IP4ADDRLEN}, LDNS_RR_TYPE_A};
  if (::inet_pton(AF_INET6, address.c_str(), ip.data()) == 1)
    return Endpoint{{ip.data(), ip.size()}, LDNS_RR_TYPE_AAAA};
  if (auto name = encode_host_name(address)) return Endpoint{std::move(*name), LDNS_RR_TYPE_CNAME};
  return std::nullopt;
}

// A host name becomes its addresses. A CNAME could not coexist with other records, and dnsmasq does not follow one.
std::vector<Endpoint> ServiceNames::endpoints_of(const std::string& address, Clock::time_point now, Pool& pool) {
  const std::optional<Endpoint> endpoint = endpoint_of(address);
  if (!endpoint) return {};
  if (endpoint->type != LDNS_RR_TYPE_CNAME) return {*endpoint};
  const HostCache::Host host = hosts_.find(address, now);
  pool.waiting |= now < host.wait_until;
  pool.failed |= !host.known;
  pool.expiry = now + (pool.waiting ? kLookupPollInterval : std::chrono::seconds(1));
  std::vector<Endpoint> resolved;
  for (const std::string& ip : host.addresses)
    if (auto found = endpoint_of(ip)) resolved.push_back(std::move(*found));
  if (resolved.empty()) resolved.push_back(*endpoint);
  if (pool.type == LDNS_RR_TYPE_SRV) {
    resolved.resize(1);  // more records would multiply the instance's share
    if (targets_ == Targets::kHostNames || resolved[0].type == LDNS_RR_TYPE_CNAME) resolved[0].name = endpoint->host;
  }
  return resolved;
}

Pool ServiceNames::build_pool(const Service& service, const std::string& tag, ldns_rr_type type) {
  const Clock::time_point start = Clock::now();
  Pool pool{.type = type};
  std::vector<std::uint64_t> weights;
  absl::flat_hash_map<std::tuple<std::string, ldns_rr_type, std::uint16_t>, std::size_t> positions;
  bool has_ip_address = false;
  const auto matches = [&](const conclave::Instance& instance) { return tag.empty() || instance.has_tag(tag); };
  const bool needs_standby =
      std::ranges::none_of(service.list->instances, [&](const auto& one) { return one.usable() && matches(one); });
  for (const conclave::Instance& instance : service.list->instances) {
    if (!(needs_standby ? instance.standby : instance.usable()) || !matches(instance)) continue;
    std::vector<Endpoint> endpoints = endpoints_of(instance.address, start, pool);
    has_ip_address |= !endpoints.empty() && endpoints[0].type != LDNS_RR_TYPE_CNAME;
    if (type != LDNS_RR_TYPE_SRV) std::erase_if(endpoints, [&](const Endpoint& each) { return each.type != type; });
    for (Endpoint& endpoint : endpoints) {
      if (type == LDNS_RR_TYPE_SRV) endpoint.port = instance.port;
      const auto [target, target_type] = target_of(endpoint);
      const auto [position, added] =
          positions.try_emplace({std::string(target), target_type, endpoint.port}, weights.size());
      if (added) {
        pool.endpoints.push_back(std::move(endpoint));
        weights.push_back(0);
      }
      weights[position->second] += std::max<std::uint64_t>(1, instance.weight / endpoints.size());
    }
  }
  pool.failed &= !has_ip_address;
  if (has_ip_address && type == LDNS_RR_TYPE_CNAME) {
    pool.endpoints.clear();
    weights.clear();
  }
  // The client's resolver may know names that the gateway's does not.
  if (!has_ip_address && (type == LDNS_RR_TYPE_A || type == LDNS_RR_TYPE_AAAA)) {
    Pool aliases = build_pool(service, tag, LDNS_RR_TYPE_CNAME);
    if (!aliases.endpoints.empty()) return aliases;
  }
  set_srv_weights(pool, weights);
  if (type == LDNS_RR_TYPE_SRV) set_same_host_distances(pool.endpoints);
  std::partial_sum(weights.begin(), weights.end(), std::back_inserter(pool.cumulative_weights));
  if (pool.expiry) *pool.expiry += kRebuildDelayPerItem * (service.list->instances.size() + pool.endpoints.size());
  return pool;
}

const Pool* ServiceNames::find(const Catalog& catalog, const std::string& name, ldns_rr_type type) {
  if (cached_items_ > kMaxCachedItems) {
    entries_.clear();
    cached_items_ = 0;
  }
  const Service* named = catalog.find(name);
  if (named != nullptr && !named->list->instances.empty()) return &pool_of(*named, "", type);

  const bool below_tcp = name.ends_with(kTcpSuffix);
  const std::string stem = below_tcp ? name.substr(0, name.size() - kTcpSuffix.size()) : name;
  // Without usable instances, this name has no records and does not exist. HAProxy would treat an empty success like
  // SERVFAIL, and keep its servers.
  if (const Service* service = below_tcp && stem.starts_with('_') ? catalog.find(stem.substr(1)) : nullptr) {
    const Pool& pool = pool_of(*service, "", LDNS_RR_TYPE_SRV);
    if (!pool.endpoints.empty()) return type == LDNS_RR_TYPE_SRV || type == LDNS_RR_TYPE_ANY ? &pool : &empty_;
  }

  // Any dot can separate the tag from the service. The longest service name that has the tag wins.
  bool exists = named != nullptr || name == kTcpSuffix.substr(1);
  for (auto dot = name.find('.'); dot != std::string::npos; dot = name.find('.', dot + 1)) {
    const Service* service = catalog.find(name.substr(dot + 1));
    const std::string tag = name.substr(0, dot);
    if (service == nullptr) continue;
    const Tags& tags = tags_of(*service);
    if (tags.exact.contains(tag)) return &pool_of(*service, tag, type);
    exists |= tags.parents.contains(tag);
  }
  return exists || parents_of_services(catalog).contains(stem) ? &empty_ : nullptr;
}

ServiceNames::Entry& ServiceNames::entry_of(const Service& service) {
  Entry& entry = entries_[service.name];
  if (entry.index != service.index) entry = {service.index, std::nullopt, {}};
  return entry;
}

const Pool& ServiceNames::pool_of(const Service& service, const std::string& tag, ldns_rr_type type) {
  if (type == LDNS_RR_TYPE_ANY) {  // gets one type of record, as RFC 8482 allows
    const Pool& ipv4 = pool_of(service, tag, LDNS_RR_TYPE_A);
    return ipv4.endpoints.empty() && !ipv4.waiting ? pool_of(service, tag, LDNS_RR_TYPE_AAAA) : ipv4;
  }
  if (type != LDNS_RR_TYPE_A && type != LDNS_RR_TYPE_AAAA && type != LDNS_RR_TYPE_SRV && type != LDNS_RR_TYPE_CNAME)
    return empty_;
  const auto [found, added] = entry_of(service).pools.try_emplace({tag, type});
  Pool& pool = found->second;
  if (added || (pool.expiry && Clock::now() >= *pool.expiry)) {
    pool = build_pool(service, tag, type);
    cached_items_ += kItemsPerContainer + pool.endpoints.size();
  }
  return pool;
}

const ServiceNames::Tags& ServiceNames::tags_of(const Service& service) {
  std::optional<Tags>& cached = entry_of(service).tags;
  if (cached) return *cached;
  Tags& tags = cached.emplace();
  for (const std::string& tag : *service.tags)
    if (tag.size() <= LDNS_MAX_DOMAINLEN && tags.exact.insert(absl::AsciiStrToLower(tag)).second)
      insert_parents(tags.parents, tag);
  cached_items_ += kItemsPerContainer + tags.exact.size() + tags.parents.size();
  return tags;
}

const ServiceNames::NameSet& ServiceNames::parents_of_services(const Catalog& catalog) {
  if (std::exchange(parents_index_, catalog.index()) != catalog.index()) {
    parents_.clear();
    for (const Service& service : catalog.services()) insert_parents(parents_, service.name);
  }
  return parents_;
}

}  // namespace gateway::dns
