// A service's record in the cluster: key `/services/<service>/<id>`, value a JSON object. Other programs and languages
// read and write the same records. What an operator wants otherwise is at `/service-overrides/<service>/<id>`.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "codec/json.h"
#include "conclave/discovery.h"
#include "conclave/result.h"

namespace conclave::inline v1::internal {

constexpr std::size_t kRecordBytesMax = 64 << 10;
constexpr std::size_t kReasonBytesMax = 512;
constexpr int kWeightMax = 65535;

bool valid_name(std::string_view name);  // of a service or an instance: [A-Za-z0-9][A-Za-z0-9._-]{0,127}

constexpr std::string_view kServicesPrefix = "/services/";
constexpr std::string_view kOverridesPrefix = "/service-overrides/";

// Validates a registry prefix, and adds the final slash if it is missing.
Result<std::string> normalize_registry_prefix(std::string_view prefix);
// Overrides are at <result><service>/<id>. For /micro/registry/, the result is
// /service-overrides/@%2Fmicro%2Fregistry/.
std::string overrides_root(std::string_view registry);

struct RecordName {
  std::string_view service;
  std::string_view id;
};
// The result points into `key`.
std::optional<RecordName> parse_record_key(std::string_view key, std::string_view registry = kServicesPrefix);

// With the slash: `pay` never sees `pay-eu`.
std::string service_prefix(std::string_view service, std::string_view registry = kServicesPrefix);
// The service of a key below `root`, which is a registry or its overrides_root(); empty if the key names none.
std::string_view service_in_key(std::string_view key, std::string_view root);
std::string override_prefix(std::string_view service, std::string_view registry = kServicesPrefix);
std::string record_key(const Instance& instance, std::string_view registry = kServicesPrefix);

// Includes a copy of `override_value`, and `Addr`, for etcd's gRPC resolver, if the instance is usable under it. An
// empty or invalid override is ignored.
std::string encode_record(const Instance& instance, std::string_view override_value = {});
std::string override_copy(std::string_view record);  // empty if the record has none
// Unknown members are ignored. kInvalidArgument: required ones are missing, or a value is of the wrong kind or range.
Result<Instance> decode_record(std::string_view text);
// Reads a stored key, whose value may also be in a format of foreign_record.h. Service and id come from the key.
Result<Instance> decode_record(std::string_view key, std::string_view text,
                               std::string_view registry = kServicesPrefix);

// An operator's word on one instance: `weight`, `draining`, `health` and `metadata` (name by name), as in a record.
class Override {
 public:
  static Result<Override> decode(std::string_view text);  // kInvalidArgument as for a record
  void lay_over(Instance& instance) const;
  Json copy() const;  // for readers of the record: without the operator's texts; null if nothing is left
  bool operator==(const Override& other) const { return record_.dump() == other.record_.dump(); }

 private:
  explicit Override(Json record) : record_(std::move(record)) {}
  Json record_;
};

}  // namespace conclave::inline v1::internal
