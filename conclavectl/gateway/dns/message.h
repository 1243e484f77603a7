// The DNS wire format: parses queries and writes responses within a size limit.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "gateway/dns/ldns_library.h"

namespace gateway::dns {

constexpr std::size_t kMaxUdpResponse = 8192;  // the most that HAProxy accepts; it does not retry over TCP

enum class Rcode : std::uint8_t { kNoError, kFormErr, kServFail, kNxDomain, kNotImp, kRefused, kBadVers = 16 };

struct Query {
  std::string_view echo = {};  // the header and the question, as received
  std::string name = {};       // in lower case, with a dot before each label: ".web.service.conclave"
  ldns_rr_type type{};
  bool edns = false;
  bool dnssec_ok = false;
  std::size_t udp_limit = LDNS_MIN_BUFLEN;
  Rcode error = Rcode::kNoError;  // set if the query is invalid or unsupported, whatever its name
};

std::optional<Query> parse_query(std::string_view packet);  // nothing for a response or an unreadable question
std::string normalize_domain(const std::string& option);    // to the form of Query::name; throws std::invalid_argument
bool in_domain(std::string_view host, std::string_view domain);        // `domain` is normalized
std::optional<std::string> encode_host_name(const std::string& name);  // in lower case; nothing if it is invalid
std::string encode_soa(const std::string& encoded_domain, std::uint32_t serial, std::uint32_t ttl);

// Writes record by record. ldns_pkt2wire() has no size limit, and allocates for each label that it compresses.
class ResponseWriter {
 public:
  enum class Section : std::uint8_t {
    kAnswer = LDNS_ANCOUNT_OFF,
    kAuthority = LDNS_NSCOUNT_OFF,
    kAdditional = LDNS_ARCOUNT_OFF
  };
  static constexpr std::size_t kQuestionName = LDNS_HEADER_SIZE;

  explicit ResponseWriter(std::uint32_t ttl);

  void start(const Query& query, std::size_t limit);
  void forbid_caching() { cacheable_ = false; }  // for the remaining records of this response
  // `owner` is the offset of an uncompressed name in this response. Returns false if the record does not fit.
  bool add(Section section, std::size_t owner, ldns_rr_type type, std::string_view data);
  std::size_t size() const { return ldns_buffer_position(buffer_.get()); }
  std::string_view finish(const Query& query, Rcode rcode);  // valid until the next start()

 private:
  void count_record(Section section);

  std::unique_ptr<ldns_buffer, decltype(&ldns_buffer_free)> buffer_;
  std::uint32_t ttl_;
  bool cacheable_ = true;
  std::size_t limit_ = 0;
};

}  // namespace gateway::dns
