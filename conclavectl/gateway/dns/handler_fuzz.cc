// The input is a DNS packet. It is sent over both transports, and ldns parses the responses.
#include <netdb.h>

#include <cstdio>
#include <cstdlib>
#include <set>

#include "gateway/dns/handler.h"

namespace gateway::dns {
namespace {

using Packet = std::unique_ptr<ldns_pkt, decltype(&ldns_pkt_free)>;

constexpr std::string_view kDrainedAddress = "\xc6\x33\x64\x01";  // 198.51.100.1

void require(bool condition, const char* invariant) {
  if (condition) return;
  std::fprintf(stderr, "violated: %s\n", invariant);
  std::abort();
}

std::shared_ptr<const Catalog> sample_catalog() {
  conclave::InstanceList web{{{.address = "fd00::1", .tags = {"v1.2"}},
                              {.address = "host.example"},
                              {.address = "198.51.100.1", .draining = true}}};
  for (int i = 0; i < 40; ++i) web.instances.push_back({.address = "10.0.0." + std::to_string(i % 35), .weight = i});
  const conclave::InstanceList aliases{{{.address = "a.example"}, {.address = "b.example"}}};
  const conclave::CatalogSnapshot snapshot{{{"web", std::make_shared<conclave::InstanceList>(web)},
                                            {"A.b", std::make_shared<conclave::InstanceList>(aliases)}}};
  return std::make_shared<Catalog>(snapshot, nullptr);
}

void check_answers(const ldns_pkt* response, const Query& query) {
  const ldns_rr* question = ldns_rr_list_rr(ldns_pkt_question(response), 0);
  std::set<std::string_view> hosts;
  for (std::size_t i = 0; i < ldns_pkt_ancount(response); ++i) {
    const ldns_rr* record = ldns_rr_list_rr(ldns_pkt_answer(response), i);
    const ldns_rdf* last = ldns_rr_rdf(record, ldns_rr_rd_count(record) - 1);
    require(ldns_rdf_compare(ldns_rr_owner(record), ldns_rr_owner(question)) == 0,
            "answers have the name of the question");
    require(hosts.emplace(reinterpret_cast<const char*>(ldns_rdf_data(last)), ldns_rdf_size(last)).second,
            "answers are distinct");
  }
  require(!hosts.contains(kDrainedAddress) || query.name.ends_with(".addr.conclave"), "drained instances are hidden");
  require(hosts.empty() || ldns_pkt_get_rcode(response) == LDNS_RCODE_NOERROR, "errors have no answers");
  require(ldns_pkt_nscount(response) == (hosts.empty() && ldns_pkt_aa(response) ? 1 : 0),
          "negative responses have an SOA");
}

Packet checked_response(Handler& handler, std::string_view input, const Query& query, Transport transport) {
  const std::string bytes(handler.respond(input, transport));
  ldns_pkt* response = nullptr;
  require(ldns_wire2pkt(&response, reinterpret_cast<const std::uint8_t*>(bytes.data()), bytes.size()) == LDNS_STATUS_OK,
          "the response is well-formed");
  require(bytes.starts_with(input.substr(0, 2)) &&
              bytes.substr(LDNS_HEADER_SIZE).starts_with(query.echo.substr(LDNS_HEADER_SIZE)),
          "the ID and question are echoed");
  require(!ldns_pkt_ra(response) && !ldns_pkt_ad(response), "neither recursion nor validation is claimed");
  require(ldns_pkt_aa(response) || bytes.size() <= input.size(), "a rejection is no larger than its query");
  require(handler.respond(bytes, transport).empty(), "a response gets no response");
  check_answers(response, query);
  return {response, ldns_pkt_free};
}

void check_packet(std::string_view input) {
  static const auto catalog = sample_catalog();
  // Lookups fail, so that responses do not depend on when they finish.
  static HostCache hosts({.domain = "conclave"},
                         [](const std::string&) { return serve::Resolver::Result{.error = EAI_AGAIN}; });
  static Handler handler({.domain = "conclave", .catalog = [] { return catalog; }, .refused = [] { return false; }},
                         hosts);
  const std::optional<Query> query = parse_query(input);
  if (!query) return require(handler.respond(input, Transport::kUdp).empty(), "garbage is dropped");
  const Packet udp = checked_response(handler, input, *query, Transport::kUdp);
  const Packet tcp = checked_response(handler, input, *query, Transport::kTcp);
  require(ldns_pkt_size(udp.get()) <= query->udp_limit, "the response fits the client's buffer");
  require(ldns_pkt_get_rcode(udp.get()) == ldns_pkt_get_rcode(tcp.get()), "the transports agree");
  require(ldns_pkt_tc(udp.get()) == (ldns_pkt_ancount(udp.get()) < ldns_pkt_ancount(tcp.get())),
          "TC means that answers are missing");
}

}  // namespace
}  // namespace gateway::dns

// NOLINTNEXTLINE(readability-identifier-naming): libFuzzer's entry point
extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  gateway::dns::check_packet({reinterpret_cast<const char*>(data), size});
  return 0;
}
