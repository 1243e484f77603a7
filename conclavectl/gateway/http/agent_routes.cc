// Consul's agent and status routes.
#include <absl/strings/substitute.h>

#include <algorithm>
#include <set>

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

Agent agent_of(const Call& call) {
  const Backend& backend = call.backend;
  const std::string host = backend.hosts.name_of(call.request.peer);
  const Requester requester{host, call.caller.credentials.user, call.query.text("service"),
                            backend.services.has_held(call.argument, host)};
  return {backend.client, backend.callers.client_of(call.caller), call.caller, requester, backend.log};
}

conclave::Instance current_state(const Catalog& catalog, const Definition& definition) {
  const conclave::Instance* listed = catalog.find_instance(definition.instance);
  return listed != nullptr ? *listed : definition.expired();
}

std::string lone_service_json(const conclave::Instance& instance) {
  return service_json(instance, {.weight_unit = weight_unit_of({&instance, 1})});
}

using JsonFields = std::vector<std::pair<std::string, std::string>>;

// Lists the fields of each definition that the caller may see. A name that is taken gets the service and the ID.
Completion list_definitions(const Call& call, JsonFields (*fields_of)(const Catalog&, const Definition&)) {
  require_own_registry(call);
  const auto catalog = call.backend.services.require_catalog();
  std::string json = "{";
  std::set<std::string> names;
  DefinitionStore(call.backend.client).for_each([&](const Definition& definition) {
    if (!call.may_see(definition.instance.service)) return;
    for (auto& [name, value] : fields_of(*catalog, definition)) {
      while (!names.insert(name).second) name += "@" + definition.instance.service + "/" + definition.instance.id;
      append_item(json, json_string(name) + ":" + value);
    }
  });
  return {.json = json + "}"};
}

Completion agent_services(const Call& call) {
  return list_definitions(call, [](const Catalog& catalog, const Definition& definition) {
    return JsonFields{{definition.instance.id, lone_service_json(current_state(catalog, definition))}};
  });
}

Completion agent_service(const Call& call) {
  require_own_registry(call);
  const auto catalog = call.backend.services.require_catalog();
  const auto found = agent_of(call).find(call.argument);
  if (!found || !call.may_see(found->instance.service)) refuse_unknown_id(call.argument);
  return {.json = lone_service_json(current_state(*catalog, *found))};
}

JsonFields check_fields(const Catalog& catalog, const Definition& definition) {
  const auto& [ttl, active] = definition.checks;
  const conclave::Instance instance = current_state(catalog, definition);
  std::vector<Check> checks = checks_of(instance);
  const conclave::Health overall = checks.front().health;
  checks.erase(checks.begin());
  if (!checks.empty() && !definition.maintenance_reason.empty()) checks[0].notes = definition.maintenance_reason;
  const bool combined = !active.empty() && catalog.find_instance(instance) != nullptr;
  if (ttl) checks.push_back({ttl->id, ttl->name, "ttl", combined ? ttl->health : overall, ttl->notes});
  for (const ActiveCheck& check : active) {
    const std::string& url = check.target.url;
    checks.push_back({check.id, check.name,
                      url.starts_with("tcp")    ? "tcp"
                      : url.starts_with("grpc") ? "grpc"
                                                : "http",
                      definition.port.is_taken() ? definition.port.health() : check.shown_health(), check.notes});
  }
  JsonFields fields;
  for (const Check& check : checks) fields.emplace_back(check.id, check_json(instance, check, 0));
  return fields;
}

Completion agent_checks(const Call& call) { return list_definitions(call, check_fields); }

// The operations are idempotent, so they are also repeated if a failover leaves their outcome unknown.
Completion with_agent(const Call& call, const std::function<void(Agent&)>& operation, bool removes = false) {
  constexpr int kAttemptsMax = 20;  // the first results of eight checks can each abort a registration
  const auto deadline = std::chrono::steady_clock::now() + std::chrono::seconds(20);
  require_own_registry(call);
  call.backend.services.require_catalog();
  Agent agent = agent_of(call);
  // Only a removal shows in the catalog without a change of the record.
  const auto done = [&] {
    return Completion{"", agent.record_written(), removes ? agent.definition_written() : conclave::Revision{}};
  };
  for (int attempt = 1;; ++attempt) {
    try {
      operation(agent);
      return done();
    } catch (const conclave::Exception& failure) {
      const conclave::Error& error = failure.error();
      if (attempt > 1 && removes && error.code == Code::kNotFound && error.endpoint.empty()) return done();
      const bool transient = error.code == Code::kAborted ||
                             error.detail.cause == conclave::ErrorCause::kLeaseNotFound ||
                             error.outcome == conclave::Outcome::kMayHaveHappened;
      if (!transient || attempt == kAttemptsMax || std::chrono::steady_clock::now() > deadline) throw;
    }
  }
}

Completion register_service(const Call& call) {
  Definition definition = parse_service_registration(call.request.body);
  const auto catalog = call.backend.services.require_catalog();
  if (definition.instance.address.empty())
    definition.instance.address = call.backend.hosts.find_address_of(call.request.peer);
  const Service* listed = catalog->find(definition.instance.service);
  if (listed != nullptr && !listed->list->instances.empty() && listed->name != definition.instance.service &&
      call.may_see(definition.instance.service))
    refuse(Code::kAlreadyExists,
           "Name differs only in letter case from " + excerpt(listed->name) + "; use that spelling");
  return with_agent(call, [&](Agent& agent) {
    call.backend.prober.accept(definition.instance.address, definition.checks);
    agent.register_service(definition, call.query.flag("replace-existing-checks"));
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
  auto parsed = parse_check_registration(call.request.body);
  const auto add = [&](Definition& definition) {
    call.backend.prober.accept(definition.instance.address, parsed.second);
    add_checks(definition.checks, parsed.second);
  };
  return with_agent(call, [&](Agent& agent) { agent.register_check(parsed.first, add); });
}

// The IDs of active checks need not be unique, and have no keys.
Completion deregister_check(const Call& call) {
  call.backend.services.require_catalog();
  call.backend.services.sync().run(std::chrono::steady_clock::now(), {});
  const auto table = call.backend.services.catalog()->definitions();
  std::vector<StoredDefinition> probed;
  for (const auto& [service, definitions] : table->services) {
    for (const auto& definition : definitions) {
      if (std::ranges::count(definition->checks.active, call.argument, &ActiveCheck::id) != 0)
        probed.push_back(*definition);
    }
  }
  return with_agent(
      call, [&](Agent& agent) { agent.deregister_check(call.argument, probed); }, /*removes=*/true);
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
  if (run != register_service) parameters.emplace_back("service");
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
          {.path = "/v1/agent/service/", .parameters = {"service"}, .run = agent_service},
          agent_put("check/register", register_check),
          agent_put("check/deregister/", deregister_check),
          agent_put("check/update/", update_check),
          agent_put("check/pass/", report_level<conclave::HealthLevel::kPassing>, {"note"}),
          agent_put("check/warn/", report_level<conclave::HealthLevel::kWarning>, {"note"}),
          agent_put("check/fail/", report_level<conclave::HealthLevel::kCritical>, {"note"})};
}

}  // namespace gateway
