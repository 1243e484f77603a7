// Consul's catalog and health routes, and the targets for Prometheus.
#include <absl/strings/ascii.h>

#include <algorithm>
#include <set>
#include <span>

#include "gateway/agent/request_bodies.h"
#include "gateway/http/instance_json.h"
#include "gateway/http/route.h"

namespace gateway {
namespace {

constexpr std::size_t kLargeListSize = 1000;

using AppendInstance =
    std::function<void(std::string& json, const conclave::Instance& instance, const Service& service)>;

std::string instances_json(const Call& call, std::span<const Service> services, const AppendInstance& append) {
  const std::vector<std::string> tags = call.query.texts("tag");
  const std::string near = call.near();
  std::vector<std::pair<const conclave::Instance*, const Service*>> selected;
  for (const Service& service : services) {
    if (!call.may_see(service.name)) continue;
    for (const auto* part : {&service.list->instances, service.expired.get()}) {
      for (const conclave::Instance& instance : *part) {
        if (std::ranges::all_of(tags, [&](const std::string& tag) { return instance.has_tag(tag); }))
          selected.emplace_back(&instance, &service);
      }
    }
  }
  if (!near.empty())
    std::stable_partition(selected.begin(), selected.end(),
                          [&](const auto& entry) { return entry.first->address == near; });
  std::string json = "[";
  const bool needs_standby =
      services.size() == 1 && std::ranges::none_of(selected, [](const auto& entry) { return entry.first->usable(); });
  for (const auto& [instance, service] : selected) {
    std::optional<conclave::Instance> promoted;
    if (needs_standby && instance->standby) promoted.emplace(*instance).standby = false;
    append(json, promoted ? *promoted : *instance, *service);
  }
  json += ']';
  return json;
}

Resource list_one_service(const Call& call, const std::string& name, const AppendInstance& append) {
  if (name.empty()) refuse(Code::kInvalidArgument, "Missing service name");
  const ServiceView& view = call.backend.services;
  const auto catalog = view.require_catalog();
  const Service* service = catalog->find(name);
  if (service != nullptr && !call.may_see(service->name)) service = nullptr;
  if (service == nullptr) call.caller.require(conclave::AuthAccess::kRead, call.service_prefix(name), true);
  // Callers without an instance on their host share one response.
  std::string near = call.near();
  const auto is_near = [&](const conclave::Instance& instance) { return instance.address == near; };
  if (!near.empty() && service != nullptr && std::ranges::none_of(service->list->instances, is_near) &&
      std::ranges::none_of(*service->expired, is_near))
    near.clear();
  return {.index = catalog->index_of(name),
          .latest_index = [&view, name] { return view.catalog()->index_of(name); },
          .staleness = view.source().staleness(),
          .sync = &view.sync(),
          .is_large = service != nullptr && service->size() > kLargeListSize,
          .is_filtered = service == nullptr,  // others may see a service whose name differs only in case
          .variant = near,
          .render =
              [&call, catalog, service, append] {
                return instances_json(call, {service, service != nullptr ? 1U : 0U}, append);
              }};
}

Resource whole_catalog(const Call& call, const Catalog& catalog, std::size_t size,
                       std::function<std::string()> render) {
  const ServiceView& view = call.backend.services;
  call.caller.require_any_read(view.source().prefix());
  return {.index = catalog.index(),
          .latest_index = [&view] { return view.catalog()->index(); },
          .staleness = view.source().staleness(),
          .sync = &view.sync(),
          .is_large = size > kLargeListSize,
          .is_filtered = !call.caller.may(conclave::AuthAccess::kRead, view.source().prefix(), true),
          .variant = call.near(),
          .render = std::move(render)};
}

Resource list_all_services(const Call& call, const AppendInstance& append) {
  const auto catalog = call.backend.services.require_catalog();
  return whole_catalog(call, *catalog, catalog->instances(),
                       [&call, catalog, append] { return instances_json(call, catalog->services(), append); });
}

Resource catalog_services(const Call& call) {
  const auto catalog = call.backend.services.require_catalog();
  return whole_catalog(call, *catalog, catalog->services().size(), [&call, catalog] {
    std::string json = "{";
    for (const Service& service : catalog->services()) {
      if (service.size() != 0 && call.may_see(service.name))
        append_item(json, json_string(service.name) + ":" + json_array(*service.tags));
    }
    return json + "}";
  });
}

Resource catalog_nodes(const Call& call) {
  return list_all_services(
      call, [&call, seen = std::set<std::string_view>()](std::string& json, const conclave::Instance& instance,
                                                         const Service& service) mutable {
        if (seen.insert(instance.address).second)
          append_item(json, node_json(instance, service.index, call.backend.datacenter));
      });
}

Resource catalog_service(const Call& call) {
  return list_one_service(call, call.argument,
                          [&call](std::string& json, const auto& instance, const Service& service) {
                            append_item(json, catalog_entry_json(instance, service, call.backend.datacenter));
                          });
}

Resource health_service(const Call& call) {
  const bool passing = call.query.flag("passing");
  return list_one_service(
      call, call.argument, [&call, passing](std::string& json, const auto& instance, const Service& service) {
        if (!passing || (instance.usable() && instance.health.level == conclave::HealthLevel::kPassing))
          append_item(json, health_entry_json(instance, service, call.backend.datacenter));
      });
}

AppendInstance append_checks(const std::string& state) {
  if (state != "any" && state != "passing" && state != "warning" && state != "critical")
    refuse(Code::kInvalidArgument, "the state must be any, passing, warning or critical, not " + excerpt(state));
  return [state](std::string& json, const conclave::Instance& instance, const Service& service) {
    for (const Check& check : checks_of(instance)) {
      if (state == "any" || state == to_string(check.health.level))
        append_item(json, check_json(instance, check, service.index));
    }
  };
}

Resource health_checks(const Call& call) { return list_one_service(call, call.argument, append_checks("any")); }

Resource health_state(const Call& call) {
  return list_all_services(call, append_checks(absl::AsciiStrToLower(call.argument)));
}

Resource prometheus_targets(const Call& call) {
  const auto append = [](std::string& json, const conclave::Instance& instance, const Service& /*service*/) {
    append_item(json, prometheus_target_json(instance));
  };
  const std::vector<std::string> names = call.query.texts("service");
  if (names.size() > 1) refuse(Code::kInvalidArgument, "more than one parameter service is not supported");
  return names.empty() ? list_all_services(call, append) : list_one_service(call, names[0], append);
}

}  // namespace

std::vector<Route> service_routes() {
  return {{.path = "/v1/health/service/", .parameters = {"tag", "passing", "near"}, .read = health_service},
          {.path = "/v1/health/checks/", .parameters = {"near"}, .read = health_checks},
          {.path = "/v1/health/state/", .parameters = {"near"}, .read = health_state},
          {.path = "/v1/catalog/nodes", .parameters = {"near"}, .read = catalog_nodes},
          {.path = "/v1/catalog/services", .read = catalog_services},
          {.path = "/v1/catalog/service/", .parameters = {"tag", "near"}, .read = catalog_service},
          {.path = "/prometheus/targets", .parameters = {"service", "tag"}, .read = prometheus_targets}};
}

}  // namespace gateway
