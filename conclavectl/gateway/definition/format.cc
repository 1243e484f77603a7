#include "gateway/definition/format.h"

#include <absl/strings/match.h>
#include <absl/strings/str_cat.h>

#include <nlohmann/json.hpp>

#include "conclave/service_record.h"
#include "gateway/support/text.h"

namespace gateway {
namespace {

// Without the field `responds`, the text of a failure decides.
bool output_implies_response(const std::string& output) {
  return output.starts_with("HTTP status") || absl::StrContains(output, "gRPC");
}

nlohmann::json encode_check(const NamedCheck& check, bool with_health, nlohmann::json value) {
  value.update(
      {{"id", check.id}, {"name", check.name}, {"notes", check.notes}, {"retention_s", check.retention.count()}});
  if (with_health) value.update({{"status", to_string(check.health.level)}, {"output", check.health.reason}});
  if (check.separate) value["separate"] = true;
  return value;
}

NamedCheck decode_check(const nlohmann::json& value) {
  return {.id = value.at("id"),
          .name = value.at("name"),
          .notes = value.at("notes"),
          .retention = std::chrono::seconds(value.at("retention_s").get<int>()),
          .health = {parse_status(value.value("status", "critical")), value.value("output", "")},
          .separate = value.value("separate", false)};
}

nlohmann::json encode_active_check(const ActiveCheck& check) {
  nlohmann::json value = encode_check(check, true,
                                      {{"url", check.target.url},
                                       {"timeout_ms", check.target.timeout.count()},
                                       {"method", check.target.method},
                                       {"headers", check.target.headers},
                                       {"tls_server_name", check.target.tls_server_name},
                                       {"tls_skip_verify", check.target.tls_skip_verify},
                                       {"interval_s", check.interval.count()},
                                       {"successes", check.successes},
                                       {"failures", check.failures},
                                       {"failing_since_ms", check.failing_since_ms},
                                       {"gateway_host", check.gateway_host},
                                       {"networks", check.networks}});
  if (!check.target.follow_redirects) value["disable_redirects"] = true;
  if (check.warning_failures != 0) value["warning_failures"] = check.warning_failures;
  if (check.responds != output_implies_response(check.health.reason)) value["responds"] = check.responds;
  if (!check.addresses.empty()) value["addresses"] = check.addresses;
  if (check.unprobed) value["unprobed"] = true;
  return value;
}

ActiveCheck decode_active_check(const nlohmann::json& value) {
  ActiveCheck check{decode_check(value)};
  check.target = {.url = value.at("url"),
                  .timeout = std::chrono::milliseconds(value.at("timeout_ms").get<int>()),
                  .method = value.at("method"),
                  .headers = value.at("headers"),
                  .tls_server_name = value.at("tls_server_name"),
                  .tls_skip_verify = value.at("tls_skip_verify"),
                  .follow_redirects = !value.value("disable_redirects", false)};
  check.interval = std::chrono::seconds(value.at("interval_s").get<int>());
  check.successes = value.at("successes");
  check.failures = value.at("failures");
  check.failing_since_ms = value.at("failing_since_ms");
  check.gateway_host = value.at("gateway_host");
  check.networks = value.at("networks");
  check.warning_failures = value.value("warning_failures", 0);
  check.responds = value.value("responds", output_implies_response(check.health.reason));
  check.addresses = value.value("addresses", std::vector<std::string>());
  check.unprobed = value.value("unprobed", value.contains("withheld"));
  if (value.contains("withheld")) check.health = {parse_status(value.at("withheld"))};
  probe::validate(check.target).or_throw();
  if (check.interval.count() < 1) throw std::runtime_error("interval_s is not positive");
  return check;
}

// Release 0.5.0 stored this in the first active check.
PortUse decode_port_use(const nlohmann::json& definition) {
  const nlohmann::json& first = definition.value("/active_checks/0"_json_pointer, nlohmann::json::object());
  PortUse use{definition.value("port_shared_with", first.value("port_shared_with", std::vector<std::string>()))};
  if (definition.contains("port_taken"))
    std::tie(use.taken_by, use.taken_ms) = definition.at("port_taken").get<std::pair<std::string, std::int64_t>>();
  if (first.contains("superseded_ms")) return {use.shared_with, "of another service", first.at("superseded_ms")};
  return use;
}

}  // namespace

conclave::HealthLevel parse_status(const std::string& text) {
  for (const auto level :
       {conclave::HealthLevel::kPassing, conclave::HealthLevel::kWarning, conclave::HealthLevel::kCritical}) {
    if (absl::EqualsIgnoreCase(text, std::string(to_string(level)))) return level;
  }
  refuse(Code::kInvalidArgument, "Status must be passing, warning or critical, not " + excerpt(text));
}

std::string definition_key(const std::string& id, bool scoped, const std::string& service) {
  return kDefinitionPrefix + id + (scoped ? "/" + service : "");
}

std::string definition_key(const Definition& definition) {
  return definition_key(definition.instance.id, definition.scoped, definition.instance.service);
}

// Unlike an ID, a CheckID can contain slashes.
std::string check_key(const std::string& check_id, bool scoped, const std::string& service) {
  return scoped ? absl::StrCat("/gateway/v1/scoped-checks/", check_id.size(), "/", check_id, "/", service)
                : "/gateway/v1/checks/" + check_id;
}

std::string encode_definition(const Definition& definition) {
  const auto& [ttl, active] = definition.checks;
  nlohmann::json value = {
      {"version", definition.scoped || !active.empty() ? 2 : 1},
      {"record", nlohmann::json::parse(conclave::encode_service_record(definition.instance).or_throw())},
      {"warning_weight", definition.warning_weight},
      {"maintenance_reason", definition.maintenance_reason},
      {"registered_from", definition.registered_from},
      {"rivals", definition.rivals}};
  if (!definition.registered_by.empty()) value["registered_by"] = definition.registered_by;
  if (!definition.shared_with.empty()) value["shared_with"] = definition.shared_with;
  if (definition.replicated) value["replicated"] = true;
  if (definition.registered_ms != 0) value["registered_ms"] = definition.registered_ms;
  if (!definition.port.shared_with.empty()) value["port_shared_with"] = definition.port.shared_with;
  if (definition.port.is_taken()) value["port_taken"] = {definition.port.taken_by, definition.port.taken_ms};
  if (ttl) value["check"] = encode_check(*ttl, !active.empty(), {{"ttl_s", ttl->ttl.count()}});
  for (const ActiveCheck& check : active) value["active_checks"].push_back(encode_active_check(check));
  return value.dump();
}

StoredDefinition decode_definition(const conclave::KeyValue& kv) try {
  const nlohmann::json value = parse_json(kv.value);
  if (value.at("version") != 1 && value.at("version") != 2) throw std::runtime_error("its version is not 1 or 2");
  const nlohmann::json& record = value.at("record");
  const std::string name = kv.key.substr(std::string_view(kDefinitionPrefix).size());
  const std::string id = name.substr(0, name.find('/'));
  const std::string key = conclave::service_record_key({.id = id, .service = record.at("service")});
  Definition definition{.instance = conclave::decode_service_record(key, record.dump()).or_throw(),
                        .maintenance_reason = value.at("maintenance_reason"),
                        .registered_from = value.at("registered_from"),
                        .registered_by = value.value("registered_by", ""),
                        .rivals = value.at("rivals"),
                        .shared_with = value.value("shared_with", std::vector<std::string>()),
                        .warning_weight = value.at("warning_weight"),
                        .scoped = id != name,
                        .replicated = value.value("replicated", false),
                        .registered_ms = value.value("registered_ms", std::int64_t{0}),
                        .port = decode_port_use(value)};
  if (definition_key(definition) != kv.key) throw std::runtime_error("its key names another service");
  if (const auto check = value.find("check"); check != value.end())
    definition.checks.ttl = TtlCheck{decode_check(*check), std::chrono::seconds(check->at("ttl_s").get<int>())};
  for (const nlohmann::json& check : value.value("active_checks", nlohmann::json::array()))
    definition.checks.active.push_back(decode_active_check(check));
  return {std::move(definition), kv.create_revision, kv.mod_revision, kv.lease};
} catch (const std::exception& error) {
  refuse(Code::kDataLoss, "cannot read " + excerpt(kv.key) + "; correct or delete the key: " + excerpt(error.what()));
}

}  // namespace gateway
