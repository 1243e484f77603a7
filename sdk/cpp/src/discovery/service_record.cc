#include "conclave/service_record.h"

#include <algorithm>
#include <utility>

#include "conclave/text.h"
#include "discovery/record.h"
#include "discovery/validation.h"

namespace conclave::inline v1 {

std::string service_record_key(const Instance& instance) { return internal::record_key(instance); }

std::string service_override_key(const Instance& instance) {
  return internal::override_prefix(instance.service) + instance.id;
}

Result<std::string> encode_service_record(const Instance& instance, std::string_view override_value) {
  constexpr std::size_t kIdBytesMax = 256;
  if (auto valid = internal::check_instance(instance); !valid) return fail(std::move(valid.error()));
  const std::string& id = instance.id;
  const auto forbidden = [](unsigned char c) { return c == '/' || c < ' ' || c == 0x7f; };
  if (id.empty() || id.size() > kIdBytesMax || !is_utf8(id) || std::ranges::any_of(id, forbidden))
    return fail(Code::kInvalidArgument, "id: must be 1 to 256 bytes of UTF-8 without slashes or control characters");
  Instance stored = instance;
  stored.health.reason = truncate_utf8(instance.health.reason, internal::kReasonBytesMax);
  return internal::encode_record(stored, override_value);
}

Result<Instance> decode_service_record(std::string_view key, std::string_view value) {
  return internal::decode_record(key, value);
}

}  // namespace conclave::inline v1
