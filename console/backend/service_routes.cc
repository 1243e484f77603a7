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

const char* health_text(conclave::HealthLevel level) {
  if (level == conclave::HealthLevel::kPassing) return "passing";
  return level == conclave::HealthLevel::kWarning ? "warning" : "critical";
}

Json service_summary(const conclave::ServiceInstances& service) {
  std::map<std::string, int> counts;
  std::set<std::string> versions;
  std::set<std::string> zones;
  for (const conclave::Instance& instance : service.instances) {
    ++counts[health_text(instance.health.level)];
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
          {"health", health_text(instance.health.level)},
          {"reason", instance.health.reason},
          {"draining", instance.draining},
          {"weight", instance.weight},
          {"version", instance.version},
          {"zone", instance.zone},
          {"started_ms", instance.started_ms},
          {"metadata", instance.metadata}};
}

std::string searchable_text(const conclave::Instance& instance) {
  return absl::AsciiStrToLower(
      absl::StrCat(instance.id, "\n", instance.host_port(), "\n", health_text(instance.health.level),
                   instance.draining ? "\ndraining\n" : "\n", instance.version, "\n", instance.zone, "\n",
                   absl::StrJoin(instance.metadata, "\n", absl::PairFormatter("="))));
}

Json get_services(const Call& call) {
  Json services = Json::array();
  for (const auto& service : conclave::ServiceAdmin(call.client).services().or_throw())
    services.push_back(service_summary(service));
  return {{"services", services}};
}

Json get_service(const Call& call) {
  const auto service = conclave::ServiceAdmin(call.client).service(call.parameters.text("name")).or_throw();
  std::string filter = call.parameters.has("filter") ? absl::AsciiStrToLower(call.parameters.text("filter")) : "";
  absl::StripAsciiWhitespace(&filter);
  const std::int64_t offset = call.parameters.integer("offset", 0);
  std::int64_t matching = 0;
  Json instances = Json::array();
  for (const conclave::Instance& instance : service.instances) {
    if (!filter.empty() && searchable_text(instance).find(filter) == std::string::npos) continue;
    if (matching++ >= offset && instances.size() < kInstancesPerPage) instances.push_back(instance_details(instance));
  }
  return {{"summary", service_summary(service)}, {"matching", matching}, {"instances", instances}};
}

Json drain_instance(const Call& call) {
  const Parameters& given = call.parameters;
  conclave::ServiceAdmin(call.client)
      .set_draining(given.text("service"), given.text("id"), given.json("draining").get<bool>())
      .or_throw();
  return Json::object();
}

Json weigh_instance(const Call& call) {
  const Parameters& given = call.parameters;
  std::optional<int> weight;
  if (given.has("weight"))
    weight = static_cast<int>(std::min<std::int64_t>(given.integer("weight"), std::numeric_limits<int>::max()));
  conclave::ServiceAdmin(call.client).set_weight(given.text("service"), given.text("id"), weight).or_throw();
  return Json::object();
}

}  // namespace

std::vector<Route> service_routes() {
  return {{"/api/services", RouteKind::kRead, get_services},
          {"/api/service", RouteKind::kRead, get_service},
          {"/api/instance/drain", RouteKind::kWrite, drain_instance},
          {"/api/instance/weight", RouteKind::kWrite, weigh_instance}};
}

}  // namespace console
