// service list, show, watch, drain, undrain and weight.
#include <algorithm>

#include "conclave/discovery.h"
#include "ctl/cli/context.h"
#include "ctl/commands/service_register.h"
#include "ctl/output/failure.h"
#include "ctl/output/json.h"
#include "ctl/output/text.h"
#include "ctl/process/waiting.h"

namespace ctl {
namespace {

// Expiry protection is off, so the view shows what the cluster stores.
conclave::Discovery open_service(Context& context, const std::string& name, Wakeup* changed = nullptr) {
  conclave::DiscoveryOptions options{.service = name, .protection = {.share = 1}};
  if (changed != nullptr) options.on_change = [changed](const auto&) { changed->notify(); };
  auto discovery = conclave::Discovery::open(context.client(), std::move(options)).or_throw();
  // A plain read reports a missing permission or a wrong password, which the view would only retry.
  for (const char* root : {"/services/", "/service-overrides/"})
    context.client().range({.key = root + name + "/", .prefix = true, .count_only = true}).or_throw();
  discovery.wait_ready({.timeout = context.options().call_timeout}).or_throw();
  if (const std::size_t count = discovery.snapshot()->unreadable; count != 0)
    warn("service \"" + name + "\" has unreadable records: " + std::to_string(count));
  return discovery;
}

std::string health_name(const conclave::Instance& instance) {
  if (instance.health.level == conclave::HealthLevel::kPassing) return "passing";
  return instance.health.level == conclave::HealthLevel::kWarning ? "warning" : "critical";
}

Json instance_json(const conclave::Instance& instance) {
  return {{"id", instance.id},
          {"address", instance.host_port()},
          {"health", health_name(instance)},
          {"reason", instance.health.reason},
          {"draining", instance.draining},
          {"weight", instance.weight},
          {"usable", instance.usable()},
          {"version", instance.version},
          {"zone", instance.zone},
          {"metadata", instance.metadata}};
}

std::vector<std::string> instance_row(const conclave::Instance& instance) {
  std::vector<std::string> metadata;
  for (const auto& [key, value] : instance.metadata) metadata.emplace_back(key).append("=").append(value);
  return {instance.id,
          instance.host_port(),
          health_name(instance) + (instance.health.reason.empty() ? "" : ": " + instance.health.reason),
          instance.draining ? "draining" : "active",
          std::to_string(instance.weight),
          instance.version,
          instance.zone,
          join(metadata, " ")};
}

void run_service_list(Context& context, const Arguments& /*arguments*/) {
  Table table{.header = {"service", "instances", "usable"}, .align_left = true};
  Json list = Json::array();
  for (const std::string& name : conclave::list_services(context.client()).or_throw()) {
    const auto now = open_service(context, name).snapshot();
    const auto usable = std::ranges::count_if(now->instances, &conclave::Instance::usable);
    table.rows.push_back({name, std::to_string(now->instances.size()), std::to_string(usable)});
    list.push_back({{"service", name}, {"instances", now->instances.size()}, {"usable", usable}});
  }
  context.json() ? print_json(list) : context.show_with_header(table);
}

void run_service_show(Context& context, const Arguments& arguments) {
  const auto now = open_service(context, arguments.positional[0]).snapshot();
  if (now->instances.empty())
    throw Failure(Exit::kError, "service \"" + arguments.positional[0] + "\" has no instances");
  Table table{.header = {"id", "address", "health", "state", "weight", "version", "zone", "metadata"},
              .align_left = true};
  Json list = Json::array();
  for (const conclave::Instance& instance : now->instances) {
    table.rows.push_back(instance_row(instance));
    list.push_back(instance_json(instance));
  }
  context.json() ? print_json(list) : context.show_with_header(table);
}

void print_instance_event(const Context& context, const std::string& event, const conclave::Instance& instance) {
  if (context.json()) return print_json({{"event", event}, {"instance", instance_json(instance)}});
  print_line(event + " " + escape(join(instance_row(instance), ", ")));
}

void run_service_watch(Context& context, const Arguments& arguments) {
  Wakeup changed(context.stop());
  const conclave::Discovery discovery = open_service(context, arguments.positional[0], &changed);
  std::map<std::string, conclave::Instance> known;
  do {
    auto previous = std::exchange(known, {});
    const auto now = discovery.snapshot();
    for (const conclave::Instance& instance : now->instances) {
      const auto before = previous.extract(instance.id);
      if (!before || instance_json(before.mapped()) != instance_json(instance))
        print_instance_event(context, before ? "changed" : "added", instance);
      known[instance.id] = instance;
    }
    for (const auto& gone : previous) print_instance_event(context, "removed", gone.second);
    flush_output();
  } while (changed.wait());
}

// Sets one field of the operator's override of an instance, or removes the field if `value` is null.
void override_field(Context& context, const Arguments& arguments, const std::string& field, const Json& value) {
  const std::string instance = arguments.positional[0] + "/" + arguments.positional[1];
  const std::string key = "/service-overrides/" + instance;
  const conclave::Client& client = context.client();
  const auto stored = client.get(key).or_throw();
  // An override outlives its instance, and can still be removed then.
  if (!client.get("/services/" + instance).or_throw() && !(stored && value.is_null()))
    throw Failure(Exit::kError, "instance " + instance + " is not registered; see \"conclavectl service show\"");
  Json fields = stored ? Json::parse(stored->value, nullptr, false) : Json::object();
  if (!fields.is_object()) throw Failure(Exit::kError, key + " is not a JSON object; correct or delete it");
  fields.erase(field);
  if (!value.is_null()) fields[field] = value;
  conclave::Txn change;
  change.when(conclave::compare::mod_revision(key) == (stored ? stored->mod_revision : conclave::Revision{}));
  change.then(fields.empty() ? conclave::op::del(key) : conclave::op::put(key, fields.dump()));
  if (!client.commit(change).or_throw().succeeded)
    throw Failure(Exit::kError, "another client changed " + key + " at the same time; run the command again");
  print_line("OK");
}

void run_service_drain(Context& context, const Arguments& arguments) {
  override_field(context, arguments, "draining", true);
}

void run_service_undrain(Context& context, const Arguments& arguments) {
  override_field(context, arguments, "draining", nullptr);
}

void run_service_weight(Context& context, const Arguments& arguments) {
  if (lower_case(arguments.positional[2]) == "reset") return override_field(context, arguments, "weight", nullptr);
  const std::int64_t weight = parse_number(arguments.positional[2], "WEIGHT");
  if (weight > 65535) throw Failure(Exit::kBadArguments, "WEIGHT must be from 0 to 65535");
  override_field(context, arguments, "weight", weight);
}

std::vector<Command> service_commands() {
  return {
      {.name = "service",
       .summary = "Register services, and inspect and steer their instances",
       .subcommands = {{.name = "list",
                        .summary = "List the services with their numbers of instances",
                        .example = "conclavectl service list -w table",
                        .output = Output::kJsonAndTable,
                        .run = run_service_list},
                       {.name = "show",
                        .usage = "NAME",
                        .min_arguments = 1,
                        .max_arguments = 1,
                        .summary = "Show the instances of a service",
                        .example = "conclavectl service show orders -w table",
                        .output = Output::kJsonAndTable,
                        .run = run_service_show},
                       {.name = "watch",
                        .usage = "NAME",
                        .min_arguments = 1,
                        .max_arguments = 1,
                        .summary = "Print the instances of a service as they are added, changed and removed",
                        .example = "conclavectl service watch orders -w json",
                        .run = run_service_watch},
                       {.name = "drain",
                        .usage = "NAME ID",
                        .min_arguments = 2,
                        .max_arguments = 2,
                        .summary = "Take an instance out of rotation",
                        .details = "This lasts until undrain, even if the instance registers again with that ID.",
                        .example = "conclavectl service drain orders orders-1",
                        .output = Output::kFixed,
                        .run = run_service_drain},
                       {.name = "undrain",
                        .usage = "NAME ID",
                        .min_arguments = 2,
                        .max_arguments = 2,
                        .summary = "Put a drained instance back into rotation",
                        .example = "conclavectl service undrain orders orders-1",
                        .output = Output::kFixed,
                        .run = run_service_undrain},
                       {.name = "weight",
                        .usage = "NAME ID WEIGHT",
                        .min_arguments = 3,
                        .max_arguments = 3,
                        .summary = "Override the weight of an instance",
                        .details = "WEIGHT is 0 to 65535, or \"reset\" for the weight that the instance registered.",
                        .example = "conclavectl service weight orders orders-1 10",
                        .output = Output::kFixed,
                        .run = run_service_weight},
                       service_register_command()}}};
}

const Registrar service_registrar(service_commands);

}  // namespace
}  // namespace ctl
