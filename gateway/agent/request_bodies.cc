#include "gateway/agent/request_bodies.h"

#include <absl/strings/ascii.h>
#include <absl/strings/escaping.h>
#include <absl/strings/match.h>
#include <absl/strings/str_join.h>
#include <absl/strings/str_replace.h>

#include <algorithm>
#include <nlohmann/json.hpp>

#include "conclave/text.h"
#include "gateway/support/text.h"
#include "gateway/view/catalog.h"

namespace gateway {
namespace {

using Json = nlohmann::json;

constexpr std::chrono::hours kCheckTtlMax{24};
constexpr std::chrono::hours kDefaultRetention{72};
constexpr std::chrono::hours kRetentionMax{24 * 365};
constexpr std::size_t kNoteBytesMax = 512;

// Clients send the zero values of fields that the program did not set.
bool is_unset(const Json& value) {
  if (value.is_object() && (value.value("SidecarService", Json()).is_object() || value.contains("sidecar_service")))
    return false;  // requests a proxy even if it is empty
  if (value.is_structured()) return std::all_of(value.begin(), value.end(), is_unset);
  return value.is_null() || value == false || value == 0 || value == "" || value == "0s";
}

// Each read removes its field. As in Consul, names may have any letter case and contain underscores.
class BodyFields {
 public:
  BodyFields(Json object, const std::string& what) : rest_(std::move(object)) {
    if (!rest_.is_object()) refuse(Code::kInvalidArgument, what + " must be a JSON object");
  }

  Json take(const std::string& name) {
    for (auto field = rest_.begin(); field != rest_.end(); ++field) {
      if (!absl::EqualsIgnoreCase(absl::StrReplaceAll(field.key(), {{"_", ""}}), name)) continue;
      Json value = std::move(*field);
      rest_.erase(field);
      return value;
    }
    return nullptr;
  }

  template <class T>
  T take_as(const std::string& name, const std::string& kind) try {
    const Json value = take(name);
    return value.is_null() ? T() : value.get<T>();
  } catch (const Json::exception&) {
    refuse(Code::kInvalidArgument, name + " must be " + kind);
  }

  std::string text(const std::string& name, const std::string& fallback = "") {
    const std::string value(absl::StripAsciiWhitespace(take_as<std::string>(name, "a string")));
    return value.empty() ? fallback : value;
  }

  std::uint16_t number(const std::string& name, int least, int most, const Json& fallback = nullptr) {
    Json value = take(name);
    if (value.is_null()) value = fallback;
    if (!value.is_number_unsigned() || value < least || value > most)
      refuse(Code::kInvalidArgument, name + " must be an integer from " + std::to_string(least) + " to " +
                                         std::to_string(most) + (value.is_string() ? ", not a string" : ""));
    return value;
  }

  // Rounded up; zero if it is absent. A number counts nanoseconds, so a small one is a mistake.
  std::chrono::seconds duration(const std::string& name, std::chrono::hours most) {
    const Json value = take(name);
    if (is_unset(value)) return {};
    const auto parsed =
        conclave::duration_from_text(value.is_string() ? value.get<std::string>() : value.dump() + "ns");
    if (!parsed || *parsed < std::chrono::seconds(value.is_string() ? 0 : 1) || *parsed > most)
      refuse(Code::kInvalidArgument,
             name + " must be a duration such as \"30s\", of at most " + std::to_string(most.count()) + "h");
    return std::chrono::ceil<std::chrono::seconds>(*parsed);
  }

  void refuse_others(const std::string& advice = "") const {
    std::vector<std::string> names;
    for (const auto& field : rest_.items()) {
      if (!is_unset(field.value())) names.push_back(excerpt(field.key()));
    }
    if (!names.empty()) refuse(Code::kInvalidArgument, "unsupported fields: " + absl::StrJoin(names, ", ") + advice);
  }

 private:
  Json rest_;
};

conclave::HealthLevel parse_status(const std::string& text) {
  for (const auto level :
       {conclave::HealthLevel::kPassing, conclave::HealthLevel::kWarning, conclave::HealthLevel::kCritical}) {
    if (absl::EqualsIgnoreCase(text, status_name(level))) return level;
  }
  refuse(Code::kInvalidArgument, "Status must be passing, warning or critical, not " + excerpt(text));
}

TtlCheck read_check(BodyFields fields, const std::string& default_id, const std::string& default_name) {
  TtlCheck check{.id = fields.text("CheckID", default_id),
                 .name = fields.text("Name", default_name),
                 .notes = storable_note(fields.text("Notes")),
                 .ttl = fields.duration("TTL", kCheckTtlMax),
                 .retention = fields.duration("DeregisterCriticalServiceAfter", kRetentionMax),
                 .initial = parse_status(fields.text("Status", "critical"))};
  fields.take("Timeout");  // it has no effect on a TTL check in Consul either
  if (check.ttl.count() == 0) {
    fields.refuse_others(
        "; only TTL checks are supported (with Spring, set spring.cloud.consul.discovery.heartbeat.enabled=true)");
    refuse(Code::kInvalidArgument, "the check needs a TTL");
  }
  fields.refuse_others();
  if (check.id.empty() || check.id.size() > kNoteBytesMax || check.name.size() > kNoteBytesMax)
    refuse(Code::kInvalidArgument, "the check needs an ID or a Name, of at most 512 bytes each");
  if (check.retention.count() == 0) check.retention = kDefaultRetention;
  // Consul has the same minimum, and clients with a lower value depend on it.
  check.retention = std::max<std::chrono::seconds>(check.retention, std::chrono::minutes(1));
  return check;
}

}  // namespace

Definition parse_service_registration(const std::string& body, const std::string& default_address) {
  BodyFields fields(parse_json(body), "the body");
  Definition definition;
  conclave::Instance& instance = definition.instance;
  instance.service = fields.text("Name");
  if (instance.service.empty())
    refuse(Code::kInvalidArgument, "Missing service name; the body is one service, with Name at its top level");
  instance.id = fields.text("ID", instance.service);
  instance.address = fields.text("Address", default_address);
  if (instance.address.starts_with('[') && instance.address.ends_with(']'))
    instance.address = instance.address.substr(1, instance.address.size() - 2);
  instance.port = fields.number("Port", 1, UINT16_MAX);
  instance.tags = fields.take_as<std::vector<std::string>>("Tags", "an array of strings");
  std::erase(instance.tags, "");
  instance.metadata = fields.take_as<std::map<std::string, std::string>>("Meta", "an object of strings");
  if (instance.metadata.contains("version")) instance.version = instance.metadata["version"];
  if (instance.metadata.contains("zone")) instance.zone = instance.metadata["zone"];

  definition.warning_weight = instance.weight;
  if (const Json value = fields.take("Weights"); !is_unset(value)) {
    BodyFields weights(value, "Weights");
    constexpr int kMost = UINT16_MAX / kConsulWeightUnit;
    instance.weight = kConsulWeightUnit * weights.number("Passing", 1, kMost);
    definition.warning_weight = kConsulWeightUnit * weights.number("Warning", 0, kMost, 0U);
    weights.refuse_others();
  }

  auto checks = fields.take_as<std::vector<Json>>("Checks", "an array");
  checks.push_back(fields.take("Check"));
  std::erase_if(checks, is_unset);
  for (const Json& check : checks)
    definition.check =
        read_check({check, "a check"}, "service:" + instance.id, "Service '" + instance.service + "' check");
  if (checks.size() > 1) refuse(Code::kInvalidArgument, "Checks: more than one check is not supported");
  fields.refuse_others();
  return definition;
}

std::pair<std::string, TtlCheck> parse_check_registration(const std::string& body) {
  BodyFields fields(parse_json(body), "the body");
  const std::string instance = fields.text("ServiceID");
  const std::string name = fields.text("Name");
  const std::string id = fields.text("ID", name);
  if (instance.empty()) refuse(Code::kInvalidArgument, "a check without a ServiceID is not supported");
  return {instance, read_check(std::move(fields), id, name)};
}

conclave::Health parse_check_update(const std::string& body) {
  BodyFields fields(parse_json(body), "the body");
  conclave::Health health{parse_status(fields.text("Status")), storable_note(fields.text("Output"))};
  fields.refuse_others();
  return health;
}

const char* status_name(conclave::HealthLevel level) {
  if (level == conclave::HealthLevel::kPassing) return "passing";
  return level == conclave::HealthLevel::kWarning ? "warning" : "critical";
}

std::string storable_note(const std::string& text) {
  return std::string(conclave::truncate_utf8(conclave::is_utf8(text) ? text : absl::CHexEscape(text), kNoteBytesMax));
}

}  // namespace gateway
