#include "discovery/validation.h"

#include <algorithm>
#include <utility>

#include "client/address.h"
#include "client/calls/proxy_reply.h"
#include "conclave/text.h"
#include "discovery/record.h"

namespace conclave::inline v1::internal {

namespace {

Status check_address(const std::string& address) {
  if (address.empty()) return fail(Code::kInvalidArgument, "address: missing");
  const std::string quoted = "address: '" + printable_excerpt(address) + "' ";
  if (address == "*" || is_wildcard_host(address))
    return fail(Code::kInvalidArgument,
                quoted + "is a wildcard address, which callers cannot connect to; register this host's own address");
  std::string ascii = address;  // internationalized names are allowed
  std::ranges::replace_if(
      ascii, [](char c) { return static_cast<unsigned char>(c) >= 0x80; }, 'x');
  if (is_valid_host(ascii)) return {};
  const auto parsed = parse_network_address(address);
  if (parsed && parsed->port != 0)
    return fail(Code::kInvalidArgument, quoted + "includes a port; set address to '" + parsed->host + "' and port to " +
                                            std::to_string(parsed->port));
  return fail(Code::kInvalidArgument, quoted + "is not a host name or a bare IP address");
}

}  // namespace

Status check_record_name(const char* field, const std::string& name) {
  if (valid_name(name)) return {};
  return fail(Code::kInvalidArgument,
              std::string(field) + ": '" + name + "' does not match [A-Za-z0-9][A-Za-z0-9._-]{0,127}");
}

Status check_instance(const Instance& instance) {
  if (auto valid = check_record_name("service", instance.service); !valid) return valid;
  if (auto valid = check_address(instance.address); !valid) return valid;
  if (instance.port == 0) return fail(Code::kInvalidArgument, "port: missing");
  if (auto valid = check_weight(instance.weight); !valid) return valid;
  for (const auto& [name, text] : {std::pair{"address", &instance.address}, std::pair{"version", &instance.version},
                                   std::pair{"zone", &instance.zone}, std::pair{"start", &instance.start},
                                   std::pair{"health.reason", &instance.health.reason}})
    if (!is_utf8(*text)) return fail(Code::kInvalidArgument, std::string(name) + ": not UTF-8");
  if (!std::ranges::all_of(instance.tags, is_utf8)) return fail(Code::kInvalidArgument, "tags: not UTF-8");
  const std::size_t fixed_bytes = fixed_bytes_of(instance);
  if (!instance.tags.empty() && fixed_bytes > kRecordBytesMax)
    return fail(Code::kInvalidArgument, "tags: the record has more than " + std::to_string(kRecordBytesMax) + " bytes");
  return check_metadata(instance.metadata, fixed_bytes);
}

Status check_weight(int weight) {
  if (weight < 0 || weight > kWeightMax)
    return fail(Code::kInvalidArgument, "weight: must be 0 to " + std::to_string(kWeightMax));
  return {};
}

std::size_t fixed_bytes_of(const Instance& instance) {
  constexpr std::size_t kQuotesAndComma = 3;  // limits the number of empty tags
  std::size_t bytes = instance.address.size() + instance.version.size() + instance.zone.size();
  for (const std::string& tag : instance.tags) bytes += tag.size() + kQuotesAndComma;
  return bytes;
}

Status check_metadata(const std::map<std::string, std::string>& metadata, std::size_t fixed_bytes) {
  std::size_t bytes = fixed_bytes;
  for (const auto& [name, value] : metadata) {
    if (!is_utf8(name) || !is_utf8(value)) return fail(Code::kInvalidArgument, "metadata: not UTF-8");
    bytes += name.size() + value.size();
  }
  if (bytes > kRecordBytesMax)
    return fail(Code::kInvalidArgument,
                "metadata: the record has more than " + std::to_string(kRecordBytesMax) + " bytes");
  return {};
}

Status check_protection(const ExpiryProtection& protection) {
  if (!(protection.share > 0 && protection.share <= 1))
    return fail(Code::kInvalidArgument, "protection.share: must be greater than 0 and at most 1");
  if (protection.keep_for < std::chrono::milliseconds::zero())
    return fail(Code::kInvalidArgument, "protection.keep_for: must not be negative");
  return {};
}

}  // namespace conclave::inline v1::internal
