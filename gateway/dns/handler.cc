#include "gateway/dns/handler.h"

#include <absl/container/flat_hash_map.h>
#include <absl/strings/ascii.h>
#include <absl/strings/escaping.h>
#include <netinet/in.h>

#include <algorithm>
#include <stdexcept>
#include <utility>

namespace gateway::dns {
namespace {

using Section = ResponseWriter::Section;

constexpr std::size_t kMaxDomainLength = 200;  // leaves room for the SRV target of an IPv6 address
constexpr std::size_t kSrvFieldsSize = 6;

bool remove_suffix(std::string_view& name, std::string_view suffix) {
  if (!name.ends_with(suffix)) return false;
  name.remove_suffix(suffix.size());
  return true;
}

// The target for an IP address is HEX.addr.DOMAIN, which every gateway resolves, even after the instance has left.
void encode_srv(const Endpoint& endpoint, const std::string& encoded_domain, std::string& data) {
  data.resize(kSrvFieldsSize);
  ldns_write_uint16(&data[0], 1);  // the priority
  ldns_write_uint16(&data[2], endpoint.srv_weight);
  ldns_write_uint16(&data[4], endpoint.port);
  if (endpoint.type == LDNS_RR_TYPE_CNAME) {
    data += endpoint.host;
    return;
  }
  data += static_cast<char>(2 * endpoint.host.size());
  data.append(absl::BytesToHexString(endpoint.host)).append("\4addr").append(encoded_domain);
}

}  // namespace

Handler::Handler(DnsOptions options) : options_(std::move(options)), writer_(options_.ttl.count()) {
  std::string domain = absl::AsciiStrToLower(absl::StripAsciiWhitespace(options_.domain));
  if (domain.starts_with('.')) domain.erase(0, 1);
  const auto encoded = encode_host_name(domain);
  if (!encoded || domain.size() > kMaxDomainLength)
    throw std::invalid_argument(
        "invalid DNS domain \"" + options_.domain +
        "\": expected dot-separated labels of 1 to 63 letters, digits, '-' or '_', and at most " +
        std::to_string(kMaxDomainLength) + " characters");
  if (options_.ttl.count() < 0 || options_.ttl.count() > INT32_MAX)
    throw std::invalid_argument("invalid DNS TTL: expected 0 to " + std::to_string(INT32_MAX) + " seconds");
  if (domain.ends_with('.')) domain.pop_back();
  domain_ = "." + domain;
  encoded_domain_ = *encoded;
}

std::string_view Handler::respond(std::string_view packet, Transport transport) {
  const std::optional<Query> query = parse_query(packet);
  if (!query) {
    ++dropped_;
    return {};
  }
  writer_.start(*query, transport == Transport::kUdp ? query->udp_limit : LDNS_MAX_PACKETLEN);
  const Rcode rcode = query->error == Rcode::kNoError ? resolve(*query) : query->error;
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

Rcode Handler::resolve(const Query& query) {
  std::string_view name = query.name;
  if (!remove_suffix(name, domain_)) return Rcode::kRefused;
  const std::shared_ptr<const Catalog> catalog = options_.catalog();
  if (!catalog) return Rcode::kServFail;
  if (options_.refused()) return Rcode::kRefused;

  const bool any = query.type == LDNS_RR_TYPE_ANY;  // gets one type of record, as RFC 8482 allows
  const ldns_rr_type type = any ? LDNS_RR_TYPE_A : query.type;
  Rcode rcode = Rcode::kNxDomain;
  if (name.empty() || name == ".service" || name == ".addr") {
    rcode = Rcode::kNoError;
    if (name.empty() && (any || type == LDNS_RR_TYPE_SOA)) add_soa(Section::kAnswer, query, *catalog);
  } else if (remove_suffix(name, ".service")) {
    rcode = answer_service(*catalog, name.substr(1), type);
  } else if (remove_suffix(name, ".addr")) {
    rcode = answer_address(name.substr(1), type);
  }
  if (writer_.size() == query.echo.size()) add_soa(Section::kAuthority, query, *catalog);
  return rcode;
}

Rcode Handler::answer_service(const Catalog& catalog, std::string_view name, ldns_rr_type type) {
  const Pool* pool = names_.find(catalog, std::string(name), type);
  if (pool == nullptr) return Rcode::kNxDomain;
  if (type == LDNS_RR_TYPE_SRV) {
    add_srv_records(*pool);
    return Rcode::kNoError;
  }
  for (std::size_t i = 0, first = pick_first(*pool); i < pool->endpoints.size(); ++i) {
    const Endpoint& endpoint = pool->endpoints[(first + i) % pool->endpoints.size()];
    if (!writer_.add(Section::kAnswer, ResponseWriter::kQuestionName, endpoint.type, endpoint.host)) break;
    if (endpoint.type == LDNS_RR_TYPE_CNAME) break;  // a name has at most one
  }
  return Rcode::kNoError;
}

Rcode Handler::answer_address(std::string_view hex, ldns_rr_type type) {
  const bool ipv4 = hex.size() == 2 * sizeof(in_addr);
  if ((!ipv4 && hex.size() != 2 * sizeof(in6_addr)) || !std::ranges::all_of(hex, absl::ascii_isxdigit))
    return Rcode::kNxDomain;
  if (type != (ipv4 ? LDNS_RR_TYPE_A : LDNS_RR_TYPE_AAAA)) return Rcode::kNoError;
  std::string address;
  for (std::size_t i = 0; i < hex.size(); i += 2)
    address += static_cast<char>(ldns_hexdigit_to_int(hex[i]) * 16 + ldns_hexdigit_to_int(hex[i + 1]));
  writer_.add(Section::kAnswer, ResponseWriter::kQuestionName, type, address);
  return Rcode::kNoError;
}

// Addresses get only the space that the answers leave, because a client can query a target but not a missing answer.
void Handler::add_srv_records(const Pool& pool) {
  absl::flat_hash_map<std::pair<std::string_view, ldns_rr_type>, std::size_t> target_offsets;
  target_offsets.reserve(std::min<std::size_t>(pool.endpoints.size(), 32));
  std::string data;
  for (std::size_t i = 0, first = pick_first(pool); i < pool.endpoints.size(); ++i) {
    const Endpoint& endpoint = pool.endpoints[(first + i) % pool.endpoints.size()];
    encode_srv(endpoint, encoded_domain_, data);
    if (!writer_.add(Section::kAnswer, ResponseWriter::kQuestionName, LDNS_RR_TYPE_SRV, data)) break;
    if (endpoint.type != LDNS_RR_TYPE_CNAME)
      target_offsets.try_emplace({endpoint.host, endpoint.type}, writer_.size() - data.size() + kSrvFieldsSize);
  }
  for (const auto& [address, offset] : target_offsets)
    if (!writer_.add(Section::kAdditional, offset, address.second, address.first)) break;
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
