// Turns a DNS query into its response, without sockets.
#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <map>
#include <random>
#include <string>
#include <string_view>

#include "gateway/dns/dns_server.h"
#include "gateway/dns/message.h"
#include "gateway/dns/service_names.h"

namespace gateway::dns {

enum class Transport : std::uint8_t { kUdp, kTcp };

// For one thread; only add_counts() may be called from others.
class Handler {
 public:
  Handler(DnsOptions options, HostCache& hosts);  // throws std::invalid_argument for a bad domain or TTL

  // The response is valid until the next call. It is empty if the packet is dropped.
  // With `may_wait`, it is also empty if the query needs a lookup in flight. waiting() is then true: call again later.
  std::string_view respond(std::string_view packet, Transport transport, bool may_wait = false);
  bool waiting() const { return waiting_; }
  void add_counts(std::map<std::string, std::uint64_t>& by_result) const;

 private:
  Rcode resolve(const Query& query, bool may_wait);
  Rcode answer_address(std::string_view hex, ldns_rr_type type);
  void add_records(const Pool& pool, const Query& query);
  void add_srv_records(const Pool& pool, const Query& query);
  void add_own_address(ldns_rr_type type);
  void add_soa(ResponseWriter::Section section, const Query& query, const Catalog& catalog);
  std::size_t pick_first(const Pool& pool);

  DnsOptions options_;
  std::string domain_;  // in the form of Query::name
  std::string encoded_domain_;
  ServiceNames names_;
  ServiceNames address_names_;  // below _tcp.addr.DOMAIN
  ResponseWriter writer_;
  bool waiting_ = false;
  std::mt19937_64 random_;
  std::array<std::atomic<std::uint64_t>, static_cast<std::size_t>(Rcode::kBadVers) + 1> responses_{};  // by Rcode
  std::atomic<std::uint64_t> dropped_ = 0;
};

}  // namespace gateway::dns
