#include "gateway/dns/handler.h"

#include <absl/container/inlined_vector.h>
#include <absl/strings/ascii.h>
#include <absl/strings/escaping.h>
#include <netinet/in.h>

#include <algorithm>
#include <stdexcept>
#include <utility>

namespace gateway::dns {
namespace {

using Section = ResponseWriter::Section;

constexpr std::size_t kSrvFieldsSize = 6;

bool remove_suffix(std::string_view& name, std::string_view suffix) {
  if (!name.ends_with(suffix)) return false;
  name.remove_suffix(suffix.size());
  return true;
}

// The target for an IP address is HEX.addr.DOMAIN, which every gateway resolves, even after the instance has left.
void encode_srv(const Endpoint& endpoint, int weight, const std::string& encoded_domain, std::string& data) {
  data.resize(kSrvFieldsSize);
  ldns_write_uint16(&data[0], 1);  // the priority
  ldns_write_uint16(&data[2], weight);
  ldns_write_uint16(&data[4], endpoint.port);
  if (!endpoint.name.empty()) {
    data += endpoint.name;
    return;
  }
  data += static_cast<char>(2 * endpoint.host.size());
  data.append(absl::BytesToHexString(endpoint.host)).append("\4addr").append(encoded_domain);
}

// nginx needs small weights: each unit costs 160 hash points, and one request to recover from a failure. HAProxy needs
// large ones. Both query the same name, but nginx never uses EDNS and HAProxy always does, with the largest buffer if
// it follows the manual. Other EDNS queries may be forwarded for either, and get the least that HAProxy can tell apart.
int srv_weight(const Endpoint& endpoint, const Pool& pool, const Query& query) {
  if (query.udp_limit == kMaxUdpResponse) return endpoint.haproxy_weight;
  if (!query.edns || pool.largest_reduced_weight == 1) return endpoint.reduced_weight;
  return endpoint.reduced_weight * std::min(kHaproxyWeightUnit, UINT16_MAX / pool.largest_reduced_weight);
}

}  // namespace

Handler::Handler(DnsOptions options, HostCache& hosts)
    : options_(std::move(options)),
      domain_(normalize_domain(options_.domain)),
      encoded_domain_(encode_host_name(domain_.substr(1)).value_or("")),
      names_(hosts, ServiceNames::Targets::kHostNames),
      address_names_(hosts, ServiceNames::Targets::kAddresses),
      writer_(options_.ttl.count()) {
  if (options_.ttl.count() < 0 || options_.ttl.count() > INT32_MAX)
    throw std::invalid_argument("invalid DNS TTL: expected 0 to " + std::to_string(INT32_MAX) + " seconds");
}

std::string_view Handler::respond(std::string_view packet, Transport transport, bool may_wait) {
  waiting_ = false;
  const std::optional<Query> query = parse_query(packet);
  if (!query) {
    ++dropped_;
    return {};
  }
  writer_.start(*query, transport == Transport::kUdp ? query->udp_limit : LDNS_MAX_PACKETLEN);
  const Rcode rcode = query->error == Rcode::kNoError ? resolve(*query, may_wait) : query->error;
  if (waiting_) return {};
  ++responses_[static_cast<std::size_t>(rcode)];
  return writer_.finish(*query, rcode);
}

void Handler::add_counts(std::map<std::string, std::uint64_t>& by_result) const {
  using enum Rcode;
  static constexpr std::pair<Rcode, const char*> kNames[] = {
      {kNoError, "NOERROR"}, {kFormErr, "FORMERR"}, {kServFail, "SERVFAIL"}, {kNxDomain, "NXDOMAIN"},
      {kNotImp, "NOTIMP"},   {kRefused, "REFUSED"}, {kBadVers, "BADVERS"}};
  for (const auto& [rcode, name] : kNames) by_result[name] += responses_[static_cast<std::size_t>(rcode)];
  by_result["dropped"] += dropped_;
}

Rcode Handler::resolve(const Query& query, bool may_wait) {
  std::string_view name = query.name;
  if (!remove_suffix(name, domain_)) return Rcode::kRefused;
  const std::shared_ptr<const Catalog> catalog = options_.catalog();
  if (!catalog) return Rcode::kServFail;
  if (options_.refused()) return Rcode::kRefused;

  const ldns_rr_type type = query.type;
  const bool by_address = name.ends_with("._tcp.addr");
  Rcode rcode = Rcode::kNxDomain;
  if (name.empty() || name == ".service" || name == ".addr" || name == ".ns") {
    rcode = Rcode::kNoError;
    if (name.empty() && (type == LDNS_RR_TYPE_ANY || type == LDNS_RR_TYPE_SOA))
      add_soa(Section::kAnswer, query, *catalog);
    if (name.empty() && type == LDNS_RR_TYPE_NS)
      writer_.add(Section::kAnswer, ResponseWriter::kQuestionName, type, "\2ns" + encoded_domain_);
    if (name == ".ns") add_own_address(type);
  } else if (remove_suffix(name, by_address ? ".addr" : ".service")) {
    if (const Pool* pool = (by_address ? address_names_ : names_).find(*catalog, std::string(name.substr(1)), type)) {
      waiting_ = may_wait && pool->waiting;
      if (waiting_ || (by_address && pool->failed)) return Rcode::kServFail;  // proxies keep their servers
      rcode = Rcode::kNoError;
      add_records(*pool, query);
    }
  } else if (remove_suffix(name, ".addr")) {
    rcode = answer_address(name.substr(1), type);
  }
  if (writer_.size() == query.echo.size()) add_soa(Section::kAuthority, query, *catalog);
  return rcode;
}

void Handler::add_records(const Pool& pool, const Query& query) {
  if (pool.type == LDNS_RR_TYPE_SRV) return add_srv_records(pool, query);
  const bool alias = pool.type == LDNS_RR_TYPE_CNAME && !pool.endpoints.empty();
  if (alias) writer_.forbid_caching();  // it would hide the SRV records
  for (std::size_t i = 0, first = pick_first(pool); i < (alias ? 1 : pool.endpoints.size()); ++i) {
    const Endpoint& endpoint = pool.endpoints[(first + i) % pool.endpoints.size()];
    if (!writer_.add(Section::kAnswer, ResponseWriter::kQuestionName, endpoint.type, endpoint.host)) break;
  }
}

void Handler::add_own_address(ldns_rr_type type) {
  const std::optional<Endpoint> own = endpoint_of(options_.listen.host);
  if (!own || own->type == LDNS_RR_TYPE_CNAME || own->host == std::string(own->host.size(), '\0')) return;
  if (type == own->type || type == LDNS_RR_TYPE_ANY)
    writer_.add(Section::kAnswer, ResponseWriter::kQuestionName, own->type, own->host);
}

Rcode Handler::answer_address(std::string_view hex, ldns_rr_type type) {
  const bool ipv4 = hex.size() == 2 * sizeof(in_addr);
  if ((!ipv4 && hex.size() != 2 * sizeof(in6_addr)) || !std::ranges::all_of(hex, absl::ascii_isxdigit))
    return Rcode::kNxDomain;
  const ldns_rr_type family = ipv4 ? LDNS_RR_TYPE_A : LDNS_RR_TYPE_AAAA;
  if (type != family && type != LDNS_RR_TYPE_ANY) return Rcode::kNoError;
  std::string address;
  for (std::size_t i = 0; i < hex.size(); i += 2)
    address += static_cast<char>(ldns_hexdigit_to_int(hex[i]) * 16 + ldns_hexdigit_to_int(hex[i + 1]));
  writer_.add(Section::kAnswer, ResponseWriter::kQuestionName, family, address);
  return Rcode::kNoError;
}

// Addresses get only the space that the answers leave, because a client can query a target but not a missing answer.
void Handler::add_srv_records(const Pool& pool, const Query& query) {
  if (!query.edns && pool.largest_reduced_weight > 1) writer_.forbid_caching();  // a cache could pass them to HAProxy
  absl::InlinedVector<std::pair<const Endpoint*, std::size_t>, 32> target_offsets;
  std::string data;
  for (std::size_t i = 0, first = pick_first(pool); i < pool.endpoints.size(); ++i) {
    const Endpoint& endpoint = pool.endpoints[(first + i) % pool.endpoints.size()];
    encode_srv(endpoint, srv_weight(endpoint, pool, query), encoded_domain_, data);
    if (!writer_.add(Section::kAnswer, ResponseWriter::kQuestionName, LDNS_RR_TYPE_SRV, data)) break;
    if (endpoint.type != LDNS_RR_TYPE_CNAME && endpoint.same_host_distance > i)
      target_offsets.emplace_back(&endpoint, writer_.size() - data.size() + kSrvFieldsSize);
  }
  for (const auto& [target, offset] : target_offsets)
    if (!writer_.add(Section::kAdditional, offset, target->type, target->host)) break;
}

void Handler::add_soa(Section section, const Query& query, const Catalog& catalog) {
  const std::size_t domain_offset = ResponseWriter::kQuestionName + query.name.size() - domain_.size();
  writer_.add(section, domain_offset, LDNS_RR_TYPE_SOA,
              encode_soa(encoded_domain_, number(catalog.revision()), options_.ttl.count()));
}

// Most clients use the first record, so it is drawn by weight.
std::size_t Handler::pick_first(const Pool& pool) {
  const auto& weights = pool.cumulative_weights;
  return weights.empty() ? 0 : std::ranges::upper_bound(weights, random_() % weights.back()) - weights.begin();
}

}  // namespace gateway::dns
