#include "gateway/http/instance_json.h"

#include <absl/strings/ascii.h>
#include <absl/strings/str_join.h>
#include <absl/strings/substitute.h>

#include <algorithm>

#include "gateway/agent/request_bodies.h"
#include "gateway/support/text.h"

namespace gateway {
namespace {

// The value of the field Meta, followed by the field `tagged_name` if the instance has tagged addresses.
std::string meta_json(const conclave::Instance& instance, const char* tagged_name) {
  auto meta = instance.metadata;
  if (!instance.version.empty()) meta.try_emplace("version", instance.version);
  if (!instance.zone.empty()) meta.try_emplace("zone", instance.zone);
  const std::string tagged = tagged_addresses_json(instance);
  if (tagged.empty()) return json_object(meta);
  meta.erase(kTaggedAddressesKey);
  return absl::Substitute(R"($0,"$1":$2)", json_object(meta), tagged_name, tagged);
}

// Proxies choose instances by this status.
conclave::Health shown_health(const conclave::Instance& instance) {
  return instance.standby ? conclave::Health::critical("its health is unknown, and other instances are usable")
                          : instance.health;
}

std::string node_fields(const conclave::Instance& instance, Index index, const std::string& datacenter) {
  return absl::Substitute(
      R"("ID":"","Node":$0,"Address":$0,"Datacenter":$1,"TaggedAddresses":{},"CreateIndex":$2,"ModifyIndex":$2)",
      json_string(instance.address), json_string(datacenter), index);
}

}  // namespace

std::vector<Check> checks_of(const conclave::Instance& instance) {
  std::vector<Check> checks;
  checks.push_back({.id = "service:" + instance.id,
                    .name = "Service '" + instance.service + "' check",
                    .type = "ttl",
                    .health = shown_health(instance),
                    .notes = instance.expiry_protected ? "expired, but kept by expiry protection" : ""});
  if (instance.draining || instance.weight == 0) {
    checks.push_back({.id = "_service_maintenance:" + instance.id,
                      .name = "Service Maintenance Mode",
                      .type = "maintenance",
                      .health = conclave::Health::critical(""),
                      .notes = instance.draining ? "draining" : "the weight is 0"});
  }
  return checks;
}

std::string check_json(const conclave::Instance& instance, const Check& check, Index index) {
  std::string json = absl::Substitute(R"({"Node":$0,"CheckID":$1,"Name":$2,"Status":"$3","Notes":$4,"Output":$5,)",
                                      json_string(instance.address), json_string(check.id), json_string(check.name),
                                      std::string(to_string(check.health.level)), json_string(check.notes),
                                      json_string(check.health.reason));
  absl::SubstituteAndAppend(&json,
                            R"("ServiceID":$0,"ServiceName":$1,"ServiceTags":$2,"Type":"$3","Definition":{},)"
                            R"("CreateIndex":$4,"ModifyIndex":$4})",
                            json_string(instance.id), json_string(instance.service), json_array(instance.tags),
                            check.type, index);
  return json;
}

std::string service_json(const conclave::Instance& instance, const Service& service) {
  return absl::Substitute(
      R"({"ID":$0,"Service":$1,"Tags":$2,"Address":$3,"Meta":$4,"Port":$5,"Weights":{"Passing":$6,"Warning":$6},)"
      R"("EnableTagOverride":false,"Proxy":{},"Connect":{},"CreateIndex":$7,"ModifyIndex":$7})",
      json_string(instance.id), json_string(instance.service), json_array(instance.tags), json_string(instance.address),
      meta_json(instance, "TaggedAddresses"), instance.port, instance.weight / service.weight_unit, service.index);
}

std::string node_json(const conclave::Instance& instance, Index index, const std::string& datacenter) {
  return "{" + node_fields(instance, index, datacenter) + R"(,"Meta":{}})";
}

std::string health_entry_json(const conclave::Instance& instance, const Service& service,
                              const std::string& datacenter) {
  std::string checks = "[";
  for (const Check& check : checks_of(instance)) append_item(checks, check_json(instance, check, service.index));
  return absl::Substitute(R"({"Node":$0,"Service":$1,"Checks":$2]})", node_json(instance, service.index, datacenter),
                          service_json(instance, service), checks);
}

std::string catalog_entry_json(const conclave::Instance& instance, const Service& service,
                               const std::string& datacenter) {
  return absl::Substitute(
      R"({$0,"NodeMeta":{},"ServiceKind":"","ServiceID":$1,"ServiceName":$2,"ServiceTags":$3,"ServiceAddress":$4,)"
      R"("ServiceMeta":$5,"ServicePort":$6,"ServiceWeights":{"Passing":$7,"Warning":$7},)"
      R"("ServiceEnableTagOverride":false,"ServiceProxy":{},"ServiceConnect":{}})",
      node_fields(instance, service.index, datacenter), json_string(instance.id), json_string(instance.service),
      json_array(instance.tags), json_string(instance.address), meta_json(instance, "ServiceTaggedAddresses"),
      instance.port, instance.weight / service.weight_unit);
}

std::string prometheus_target_json(const conclave::Instance& instance) {
  std::map<std::string, std::string> labels;
  const auto add = [&](std::string name, std::string_view value) {
    std::ranges::replace_if(
        name, [](unsigned char c) { return !absl::ascii_isalnum(c); }, '_');
    if (!value.empty()) labels.try_emplace("__meta_conclave_" + name, value);  // to Prometheus, empty means absent
  };
  add("service", instance.service);
  add("id", instance.id);
  add("zone", instance.zone);
  add("version", instance.version);
  add("health", to_string(shown_health(instance).level));
  add("draining", instance.draining ? "true" : "false");
  if (!instance.tags.empty()) add("tags", "," + absl::StrJoin(instance.tags, ",") + ",");
  for (const auto& [name, value] : instance.metadata) add("metadata_" + name, value);
  return absl::Substitute(R"({"targets":[$0],"labels":$1})", json_string(instance.host_port()), json_object(labels));
}

}  // namespace gateway
