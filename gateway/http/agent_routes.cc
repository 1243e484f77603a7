// Consul's agent and status routes.
#include <absl/strings/substitute.h>

#include <algorithm>

#include "conclave/service_catalog.h"
#include "gateway/agent/agent.h"
#include "gateway/agent/request_bodies.h"
#include "gateway/http/instance_json.h"
#include "gateway/http/route.h"

namespace gateway {
namespace {

Resource plain_resource(const Call& call, const std::string& json) {
  call.backend.services.require_catalog();
  return {.staleness = call.backend.services.source().staleness(), .render = [json] { return json; }};
}

Resource agent_self(const Call& call) {
  return plain_resource(call,
                        absl::Substitute(R"({"Config":{"Datacenter":$0,"NodeName":$1,"Server":false,"Version":$2},)"
                                         R"("Member":{"Name":$1,"Addr":$1},"Meta":{}})",
                                         json_string(call.backend.datacenter), json_string(call.request.host_name()),
                                         json_string(call.backend.version)));
}

Resource datacenters(const Call& call) {
  return plain_resource(call, "[" + json_string(call.backend.datacenter) + "]");
}

// Clients use it as a health check. The gateway stands for the cluster while it follows that.
Resource status_leader(const Call& call) {
  const bool following = call.backend.services.source().staleness().count() == 0;
  return plain_resource(call, json_string(following ? call.request.header("host") : ""));
}

// Other frameworks cannot read Conclave's records.
void require_own_registry(const Call& call) {
  if (call.backend.services.source().prefix() != conclave::ServiceCatalogOptions().prefix)
    refuse(Code::kUnimplemented, "registration is not supported with --registry-prefix");
}

// Passes each definition that the caller may see, with the instance's current state.
Completion list_definitions(const Call& call,
                            void (*append)(std::string&, const Definition&, const conclave::Instance&)) {
  require_own_registry(call);
  const auto catalog = call.backend.services.require_catalog();
  std::string json = "{";
  DefinitionStore(call.backend.client).for_each([&](const Definition& definition) {
    conclave::Instance instance = definition.instance;
    if (!call.may_see(instance.service)) return;
    instance.health = conclave::Health::critical("TTL expired");
    if (const Service* service = catalog->find(instance.service);
        service != nullptr && service->name == instance.service) {
      const auto found = std::ranges::lower_bound(service->list->instances, instance.id, {}, &conclave::Instance::id);
      if (found != service->list->instances.end() && found->id == instance.id) instance = *found;
    }
    append(json, definition, instance);
  });
  return {.json = json + "}"};
}

Completion agent_services(const Call& call) {
  return list_definitions(call,
                          [](std::string& json, const Definition& /*definition*/, const conclave::Instance& instance) {
                            const Service alone{.weight_unit = weight_unit_of({&instance, 1})};
                            append_item(json, json_string(instance.id) + ":" + service_json(instance, alone));
                          });
}

Completion agent_checks(const Call& call) {
  return list_definitions(call,
                          [](std::string& json, const Definition& definition, const conclave::Instance& instance) {
                            std::vector<Check> checks = checks_of(instance);
                            if (checks.size() > 1 && !definition.maintenance_reason.empty())
                              checks[1].notes = definition.maintenance_reason;
                            if (const auto& own = definition.check) {
                              checks[0] = {own->id, own->name, checks[0].type, instance.health, own->notes};
                            } else {
                              checks.erase(checks.begin());
                            }
                            for (const Check& check : checks)
                              append_item(json, json_string(check.id) + ":" + check_json(instance, check, 0));
                          });
}

// The operations are idempotent, so they are also repeated if a failover leaves their outcome unknown.
Completion with_agent(const Call& call, const std::function<void(Agent&)>& operation, bool removes = false) {
  constexpr int kAttemptsMax = 5;
  require_own_registry(call);
  call.backend.services.require_catalog();
  Agent agent(call.backend.client, call.caller, call.backend.callers.client_of(call.caller),
              call.backend.hosts.name_of(call.request.peer));
  for (int attempt = 1;; ++attempt) {
    try {
      operation(agent);
      return {.written = agent.written()};
    } catch (const conclave::Exception& failure) {
      const conclave::Error& error = failure.error();
      if (attempt > 1 && removes && error.code == Code::kNotFound && error.endpoint.empty())
        return {.written = agent.written()};
      const bool transient = error.code == Code::kAborted ||
                             error.detail.cause == conclave::ErrorCause::kLeaseNotFound ||
                             error.outcome == conclave::Outcome::kMayHaveHappened;
      if (!transient || attempt == kAttemptsMax) throw;
    }
  }
}

Completion register_service(const Call& call) {
  const Definition definition =
      parse_service_registration(call.request.body, call.backend.hosts.address_of(call.request.peer));
  const auto catalog = call.backend.services.require_catalog();
  const Service* listed = catalog->find(definition.instance.service);
  if (listed != nullptr && listed->name != definition.instance.service && call.may_see(definition.instance.service))
    refuse(Code::kAlreadyExists,
           "Name differs only in letter case from " + excerpt(listed->name) + "; use that spelling");
  return with_agent(call, [&](Agent& agent) {
    agent.register_service(definition, call.query.flag("replace-existing-checks"));
    call.backend.hosts.warn_if_unreachable(definition.instance);
  });
}

Completion deregister_service(const Call& call) {
  return with_agent(
      call, [&](Agent& agent) { agent.deregister_service(call.argument); }, /*removes=*/true);
}

Completion set_maintenance(const Call& call) {
  if (call.query.text("enable").empty()) refuse(Code::kInvalidArgument, "Missing value for enable");
  const std::string reason = storable_note(call.query.text("reason"));
  return with_agent(call,
                    [&](Agent& agent) { agent.set_maintenance(call.argument, call.query.flag("enable"), reason); });
}

Completion register_check(const Call& call) {
  const auto parsed = parse_check_registration(call.request.body);
  return with_agent(call, [&](Agent& agent) { agent.register_check(parsed.first, parsed.second); });
}

Completion deregister_check(const Call& call) {
  return with_agent(
      call, [&](Agent& agent) { agent.deregister_check(call.argument); }, /*removes=*/true);
}

Completion update_check(const Call& call) {
  const conclave::Health health = parse_check_update(call.request.body);
  return with_agent(call, [&](Agent& agent) { agent.heartbeat(call.argument, health); });
}

template <conclave::HealthLevel Level>
Completion report_level(const Call& call) {
  return with_agent(call, [&](Agent& agent) {
    agent.heartbeat(call.argument, {Level, storable_note(call.query.text("note"))});
  });
}

Route agent_put(const std::string& path, Completion (*run)(const Call&), std::vector<std::string> parameters = {}) {
  return {.method = "PUT", .path = "/v1/agent/" + path, .parameters = std::move(parameters), .run = run};
}

}  // namespace

std::vector<Route> agent_routes() {
  return {{.path = "/v1/agent/self", .read = agent_self},
          {.path = "/v1/catalog/datacenters", .is_public = true, .read = datacenters},
          {.path = "/v1/status/leader", .is_public = true, .read = status_leader},
          {.path = "/v1/agent/services", .run = agent_services},
          {.path = "/v1/agent/checks", .run = agent_checks},
          agent_put("service/register", register_service, {"replace-existing-checks"}),
          agent_put("service/deregister/", deregister_service),
          agent_put("service/maintenance/", set_maintenance, {"enable", "reason"}),
          agent_put("check/register", register_check),
          agent_put("check/deregister/", deregister_check),
          agent_put("check/update/", update_check),
          agent_put("check/pass/", report_level<conclave::HealthLevel::kPassing>, {"note"}),
          agent_put("check/warn/", report_level<conclave::HealthLevel::kWarning>, {"note"}),
          agent_put("check/fail/", report_level<conclave::HealthLevel::kCritical>, {"note"})};
}

}  // namespace gateway
