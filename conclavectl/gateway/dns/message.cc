#include "gateway/dns/message.h"

#include <absl/strings/ascii.h>
#include <absl/strings/match.h>
#include <netinet/in.h>

#include <algorithm>
#include <cstring>
#include <new>
#include <stdexcept>

namespace gateway::dns {
namespace {

constexpr std::string_view kOptStart{"\0\0\x29", 3};  // the root name and the type OPT
constexpr std::size_t kMaxDomainLength = 200;         // leaves room for the SRV target of an IPv6 address
constexpr std::size_t kOptSize = 11;
constexpr std::size_t kTypeAndClassSize = 4;
constexpr std::size_t kRecordFieldsSize = 10;
constexpr std::uint16_t kDnssecOk = 0x8000;
constexpr std::uint16_t kAdvertisedUdpSize = 1232;
constexpr std::uint16_t kPointerFlag = 0xc000;
constexpr std::size_t kMaxPointerOffset = 0x3fff;

using Record = std::unique_ptr<ldns_rr, decltype(&ldns_rr_free)>;

Record read_record(std::string_view packet, std::size_t& position, ldns_pkt_section section) {
  ldns_rr* record = nullptr;
  const ldns_status status =
      ldns_wire2rr(&record, reinterpret_cast<const std::uint8_t*>(packet.data()), packet.size(), &position, section);
  return {status == LDNS_STATUS_OK ? record : nullptr, ldns_rr_free};
}

std::string_view bytes_of(const ldns_rdf* field) {
  return {reinterpret_cast<const char*>(ldns_rdf_data(field)), ldns_rdf_size(field)};
}

std::string dotted_name(std::string_view encoded) {
  std::string name(encoded.substr(0, encoded.size() - 1));
  std::ranges::replace(name, '.', '\0');  // a dot inside a label is not a separator
  for (std::size_t at = 0; at < name.size(); at += 1 + static_cast<std::uint8_t>(encoded[at])) name[at] = '.';
  absl::AsciiStrToLower(&name);
  return name;
}

Rcode read_edns(std::string_view packet, Query& query) {
  std::size_t position = query.echo.size();
  if (!packet.substr(position).starts_with(kOptStart)) return Rcode::kFormErr;
  const Record opt = read_record(packet, position, LDNS_SECTION_ADDITIONAL);
  if (!opt) return Rcode::kFormErr;
  const std::uint32_t flags = ldns_rr_ttl(opt.get());
  query.edns = true;
  query.dnssec_ok = (flags & kDnssecOk) != 0;
  query.udp_limit = std::clamp<std::size_t>(ldns_rr_get_class(opt.get()), LDNS_MIN_BUFLEN, kMaxUdpResponse);
  const auto version = static_cast<std::uint8_t>(flags >> 16U);
  return version == 0 ? Rcode::kNoError : Rcode::kBadVers;
}

}  // namespace

std::optional<Query> parse_query(std::string_view packet) {
  const auto* header = reinterpret_cast<const std::uint8_t*>(packet.data());
  if (packet.size() < LDNS_HEADER_SIZE || LDNS_QR_WIRE(header) != 0) return std::nullopt;
  if (LDNS_QDCOUNT(header) != 1) {
    if (LDNS_OPCODE_WIRE(header) != LDNS_PACKET_QUERY) return std::nullopt;
    return Query{.echo = packet.substr(0, LDNS_HEADER_SIZE), .error = Rcode::kFormErr};
  }
  std::size_t position = LDNS_HEADER_SIZE;
  const Record question = read_record(packet, position, LDNS_SECTION_QUESTION);
  if (!question) return std::nullopt;
  const std::string_view name = bytes_of(ldns_rr_owner(question.get()));
  const bool compressed = name != packet.substr(LDNS_HEADER_SIZE, position - LDNS_HEADER_SIZE - kTypeAndClassSize);
  if (compressed) return std::nullopt;

  Query query{.echo = packet.substr(0, position), .name = dotted_name(name), .type = ldns_rr_get_type(question.get())};
  if (LDNS_ANCOUNT(header) != 0 || LDNS_NSCOUNT(header) != 0 || LDNS_ARCOUNT(header) > 1)
    query.error = Rcode::kFormErr;
  else if (LDNS_ARCOUNT(header) == 1)
    query.error = read_edns(packet, query);
  if (LDNS_OPCODE_WIRE(header) != LDNS_PACKET_QUERY)
    query.error = Rcode::kNotImp;
  else if (ldns_rr_get_class(question.get()) != LDNS_RR_CLASS_IN || query.type == LDNS_RR_TYPE_AXFR ||
           query.type == LDNS_RR_TYPE_IXFR)
    query.error = Rcode::kRefused;
  return query;
}

std::string normalize_domain(const std::string& option) {
  std::string domain = absl::AsciiStrToLower(absl::StripAsciiWhitespace(option));
  if (domain.starts_with('.')) domain.erase(0, 1);
  if (!encode_host_name(domain) || domain.size() > kMaxDomainLength)
    throw std::invalid_argument(
        "invalid DNS domain \"" + option +
        "\": expected dot-separated labels of 1 to 63 letters, digits, '-' or '_', and at most " +
        std::to_string(kMaxDomainLength) + " characters");
  if (domain.ends_with('.')) domain.pop_back();
  return "." + domain;
}

bool in_domain(std::string_view host, std::string_view domain) {
  if (host.ends_with('.')) host.remove_suffix(1);
  return absl::EndsWithIgnoreCase({host.data(), host.size()}, {domain.data(), domain.size()});
}

std::optional<std::string> encode_host_name(const std::string& name) {
  const auto allowed = [](unsigned char c) { return absl::ascii_isalnum(c) || c == '-' || c == '_' || c == '.'; };
  if (name == "." || !std::ranges::all_of(name, allowed)) return std::nullopt;
  const std::unique_ptr<ldns_rdf, decltype(&ldns_rdf_deep_free)> encoded(
      ldns_dname_new_frm_str(absl::AsciiStrToLower(name).c_str()), ldns_rdf_deep_free);
  if (!encoded || ldns_rdf_size(encoded.get()) > LDNS_MAX_DOMAINLEN) return std::nullopt;
  return std::string(bytes_of(encoded.get()));
}

std::string encode_soa(const std::string& encoded_domain, std::uint32_t serial, std::uint32_t ttl) {
  constexpr std::uint32_t kRefresh = 3600, kRetry = 600, kExpire = 86400;
  std::string data = "\2ns" + encoded_domain + "\12hostmaster" + encoded_domain;
  for (const std::uint32_t value : {serial, kRefresh, kRetry, kExpire, ttl}) {
    const std::uint32_t encoded = htonl(value);
    data.append(reinterpret_cast<const char*>(&encoded), sizeof encoded);
  }
  return data;
}

ResponseWriter::ResponseWriter(std::uint32_t ttl)
    : buffer_(ldns_buffer_new(LDNS_MAX_PACKETLEN), ldns_buffer_free), ttl_(ttl) {
  if (!buffer_) throw std::bad_alloc();
}

void ResponseWriter::start(const Query& query, std::size_t limit) {
  limit_ = limit - (query.edns ? kOptSize : 0);
  cacheable_ = true;
  ldns_buffer_clear(buffer_.get());
  ldns_buffer_write(buffer_.get(), query.echo.data(), query.echo.size());
  std::uint8_t* header = ldns_buffer_begin(buffer_.get());
  header[2] &= LDNS_OPCODE_MASK | LDNS_RD_MASK;
  header[3] &= LDNS_CD_MASK;
  LDNS_QR_SET(header);
  ldns_write_uint16(header + LDNS_QDCOUNT_OFF, query.echo.size() > LDNS_HEADER_SIZE ? 1 : 0);
  std::fill(header + LDNS_ANCOUNT_OFF, header + LDNS_HEADER_SIZE, 0);
}

bool ResponseWriter::add(Section section, std::size_t owner, ldns_rr_type type, std::string_view data) {
  ldns_buffer* out = buffer_.get();
  const bool compress = owner <= kMaxPointerOffset;
  const auto* name = reinterpret_cast<const char*>(ldns_buffer_at(out, owner));
  const std::size_t name_size = compress ? sizeof kPointerFlag : std::strlen(name) + 1;
  if (size() + name_size + kRecordFieldsSize + data.size() > limit_) {
    // TC makes the client retry over TCP. Additional records are optional, and over TCP there is no larger response.
    if (section != Section::kAdditional && limit_ <= kMaxUdpResponse) LDNS_TC_SET(ldns_buffer_begin(out));
    return false;
  }
  if (compress)
    ldns_buffer_write_u16(out, kPointerFlag | owner);
  else
    ldns_buffer_write(out, name, name_size);
  ldns_buffer_write_u16(out, type);
  ldns_buffer_write_u16(out, LDNS_RR_CLASS_IN);
  ldns_buffer_write_u32(out, cacheable_ ? ttl_ : 0);
  ldns_buffer_write_u16(out, data.size());
  ldns_buffer_write(out, data.data(), data.size());
  count_record(section);
  return true;
}

std::string_view ResponseWriter::finish(const Query& query, Rcode rcode) {
  ldns_buffer* out = buffer_.get();
  std::uint8_t* header = ldns_buffer_begin(out);
  const auto code = static_cast<std::uint8_t>(rcode);
  LDNS_RCODE_SET(header, code & LDNS_RCODE_MASK);
  if (rcode == Rcode::kNoError || rcode == Rcode::kNxDomain) LDNS_AA_SET(header);
  if (query.edns) {
    ldns_buffer_write(out, kOptStart.data(), kOptStart.size());
    ldns_buffer_write_u16(out, kAdvertisedUdpSize);
    ldns_buffer_write_u8(out, code >> 4U);
    ldns_buffer_write_u8(out, 0);  // the version
    ldns_buffer_write_u16(out, query.dnssec_ok ? kDnssecOk : 0);
    ldns_buffer_write_u16(out, 0);  // no options
    count_record(Section::kAdditional);
  }
  return {reinterpret_cast<const char*>(header), size()};
}

void ResponseWriter::count_record(Section section) {
  std::uint8_t* count = ldns_buffer_at(buffer_.get(), static_cast<std::size_t>(section));
  ldns_write_uint16(count, ldns_read_uint16(count) + 1);
}

}  // namespace gateway::dns
