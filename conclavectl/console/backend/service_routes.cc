// Services and their instances.
#include <absl/strings/ascii.h>
#include <absl/strings/str_cat.h>
#include <absl/strings/str_join.h>

#include <algorithm>
#include <limits>
#include <set>

#include "conclave/service_admin.h"
#include "console/backend/api.h"

namespace console {
namespace {

constexpr std::size_t kInstancesPerPage = 100;
constexpr std::size_t kDistinctNamesMax = 20;
constexpr std::size_t kOverrideBytesShown = 200;

Json service_summary(const conclave::ServiceInstances& service) {
  std::map<std::string, int> counts;
  std::set<std::string> versions;
  std::set<std::string> zones;
  for (const conclave::Instance& instance : service.instances) {
    ++counts[std::string(to_string(instance.health.level))];
    if (instance.draining) ++counts["draining"];
    if (!instance.version.empty() && versions.size() < kDistinctNamesMax) versions.insert(instance.version);
    if (!instance.zone.empty() && zones.size() < kDistinctNamesMax) zones.insert(instance.zone);
  }
  Json summary = {{"name", service.name},
                  {"instances", service.instances.size()},
                  {"unreadable", service.unreadable},
                  {"versions", versions},
                  {"zones", zones}};
  for (const char* name : {"passing", "warning", "critical", "draining"}) summary[name] = counts[name];
  return summary;
}

Json instance_details(const conclave::Instance& instance) {
  return {{"id", instance.id},
          {"address", instance.host_port()},
          {"health", to_string(instance.health.level)},
          {"reason", instance.health.reason},
          {"draining", instance.draining},
          {"weight", instance.weight},
          {"version", instance.version},
          {"zone", instance.zone},
          {"started_ms", instance.started_ms},
          {"metadata", instance.metadata},
          {"tags", instance.tags}};
}

std::string searchable_text(const conclave::Instance& instance) {
  return absl::AsciiStrToLower(absl::StrCat(
      instance.id, "\n", instance.host_port(), "\n", std::string(to_string(instance.health.level)),
      instance.draining ? "\ndraining\n" : "\n", instance.version, "\n", instance.zone, "\n",
      absl::StrJoin(instance.metadata, "\n", absl::PairFormatter("=")), "\n", absl::StrJoin(instance.tags, "\n")));
}

Json unreadable_json(const std::vector<conclave::UnreadableRecord>& records) {
  Json first = Json::array();
  for (std::size_t i = 0; i < std::min(records.size(), kInstancesPerPage); ++i)
    first.push_back({{"key", encode_key(records[i].key)}, {"cause", records[i].cause}});
  return {{"count", records.size()}, {"first", first}};
}

Json orphaned_overrides(const conclave::ServiceAdmin& admin, const std::string& service) {
  auto overrides = admin.overrides(service).or_throw();
  std::erase_if(overrides, [](const conclave::StoredOverride& one) { return one.registered; });
  Json first = Json::array();
  for (std::size_t i = 0; i < std::min(overrides.size(), kInstancesPerPage); ++i) {
    const conclave::StoredOverride& one = overrides[i];
    first.push_back({{"service", one.service}, {"id", one.id}, {"value", one.value.substr(0, kOverrideBytesShown)}});
  }
  return {{"count", overrides.size()}, {"first", first}};
}

// `adds` is false if the request only removed an override or one of its fields.
Json override_result(const Parameters& given, const conclave::ServiceAdmin& admin, bool adds) {
  Json result = Json::object();
  if (const auto warning = admin.drain_warning(given.text("service"), given.text("id"))) result["warning"] = *warning;
  if (const auto warning = conclave::ServiceAdmin::restart_warning(given.text("id")); warning && adds)
    result["restart_warning"] = *warning;
  return result;
}

Json get_services(const Call& /*call*/, const conclave::ServiceAdmin& admin) {
  Json services = Json::array();
  const auto listing = admin.listing().or_throw();
  for (const auto& service : listing.services) services.push_back(service_summary(service));
  return {{"services", services},
          {"prefix", admin.prefix()},
          {"stray_keys", unreadable_json(listing.stray_keys)},
          {"orphaned_overrides", orphaned_overrides(admin, "")}};
}

Json get_service(const Call& call, const conclave::ServiceAdmin& admin) {
  const auto service = admin.service(call.parameters.text("name")).or_throw();
  std::string filter = call.parameters.has("filter") ? absl::AsciiStrToLower(call.parameters.text("filter")) : "";
  absl::StripAsciiWhitespace(&filter);
  const std::int64_t offset = call.parameters.integer("offset", 0);
  std::int64_t matching = 0;
  Json instances = Json::array();
  for (const conclave::Instance& instance : service.instances) {
    if (!filter.empty() && searchable_text(instance).find(filter) == std::string::npos) continue;
    if (matching++ >= offset && instances.size() < kInstancesPerPage) instances.push_back(instance_details(instance));
  }
  return {{"summary", service_summary(service)},
          {"matching", matching},
          {"instances", instances},
          {"prefix", admin.prefix()},
          {"unreadable", unreadable_json(service.unreadable_records)},
          {"orphaned_overrides", orphaned_overrides(admin, service.name)}};
}

Json drain_instance(const Call& call, const conclave::ServiceAdmin& admin) {
  const Parameters& given = call.parameters;
  admin.set_draining(given.text("service"), given.text("id"), given.json("draining").get<bool>()).or_throw();
  return override_result(given, admin, given.flag("draining"));
}

Json weigh_instance(const Call& call, const conclave::ServiceAdmin& admin) {
  const Parameters& given = call.parameters;
  std::optional<int> weight;
  if (given.has("weight"))
    weight = static_cast<int>(std::min<std::int64_t>(given.integer("weight"), std::numeric_limits<int>::max()));
  admin.set_weight(given.text("service"), given.text("id"), weight).or_throw();
  return override_result(given, admin, weight.has_value());
}

Json reset_instance(const Call& call, const conclave::ServiceAdmin& admin) {
  admin.remove_override(call.parameters.text("service"), call.parameters.text("id")).or_throw();
  return override_result(call.parameters, admin, false);
}

}  // namespace

std::vector<Route> service_routes(const std::string& registry_prefix) {
  const auto with_admin = [&](auto run) {
    return [run, registry_prefix](const Call& call) {
      return run(call, conclave::ServiceAdmin::open(call.client, registry_prefix).or_throw());
    };
  };
  return {{"/api/services", RouteKind::kRead, with_admin(get_services)},
          {"/api/service", RouteKind::kRead, with_admin(get_service)},
          {"/api/instance/drain", RouteKind::kWrite, with_admin(drain_instance)},
          {"/api/instance/reset", RouteKind::kWrite, with_admin(reset_instance)},
          {"/api/instance/weight", RouteKind::kWrite, with_admin(weigh_instance)}};
}

}  // namespace console
