// service list, show, watch, drain, undrain, weight, overrides and reset.
#include <algorithm>
#include <set>

#include "conclave/discovery.h"
#include "conclave/service_admin.h"
#include "ctl/cli/context.h"
#include "ctl/commands/key_prefixes.h"
#include "ctl/commands/service_options.h"
#include "ctl/commands/service_register.h"
#include "ctl/output/failure.h"
#include "ctl/output/json.h"
#include "ctl/output/text.h"
#include "ctl/process/waiting.h"

namespace ctl {
namespace {

void warn_of_unreadable(const std::string& service, std::size_t count) {
  if (count != 0) warn("service \"" + service + "\" has unreadable records: " + std::to_string(count));
}

void name_unreadable(const std::vector<conclave::UnreadableRecord>& records) {
  constexpr std::size_t kNamedMax = 20;
  for (std::size_t i = 0; i < std::min(records.size(), kNamedMax); ++i) warn(records[i].key + ": " + records[i].cause);
  if (records.size() > kNamedMax) warn(std::to_string(records.size() - kNamedMax) + " more records are unreadable");
}

// Reports the unreadable records, and removes the instances that do not match.
void select_instances(conclave::ServiceInstances& service, const conclave::InstanceFilter& filter) {
  warn_of_unreadable(service.name, service.unreadable);
  name_unreadable(service.unreadable_records);
  std::erase_if(service.instances, [&](const conclave::Instance& instance) { return !filter.matches(instance); });
  if (std::ranges::any_of(service.instances, &conclave::Instance::usable)) return;
  for (conclave::Instance& instance : service.instances) instance.standby = false;  // as for a pick with this filter
}

// Only rows with tags have a cell for them. Without any, the columns stay as scripts expect them.
void show_with_tags(Context& context, Table table) {
  if (std::ranges::any_of(table.rows, [&](const auto& row) { return row.size() > table.header.size(); }))
    table.header.emplace_back("tags");
  for (auto& row : table.rows) row.resize(table.header.size());
  context.show_with_header(table);
}

// Expiry protection is off, so the view shows what the cluster stores. It logs each unreadable record.
conclave::Discovery open_service(Context& context, const Arguments& arguments, Wakeup& changed) {
  const std::string& name = arguments.positional[0];
  const conclave::ServiceAdmin admin = open_service_admin(context, arguments);
  conclave::DiscoveryOptions options{
      .service = name, .protection = {.share = 1}, .filter = {.tags = read_tags(arguments)}, .prefix = admin.prefix()};
  options.on_change = [&changed](const auto&) { changed.notify(); };
  auto discovery = conclave::Discovery::open(context.client(), std::move(options)).or_throw();
  // A plain read reports a missing permission or a wrong password, which the view would only retry.
  admin.service(name).or_throw();
  discovery.wait_ready({.timeout = context.options().call_timeout}).or_throw();
  warn_of_unreadable(name, discovery.snapshot()->unreadable);
  return discovery;
}

Json instance_json(const conclave::Instance& instance) {
  return {{"id", instance.id},
          {"address", instance.host_port()},
          {"health", to_string(instance.health.level)},
          {"reason", instance.health.reason},
          {"draining", instance.draining},
          {"weight", instance.weight},
          {"usable", instance.usable()},
          {"version", instance.version},
          {"zone", instance.zone},
          {"metadata", instance.metadata},
          {"tags", instance.tags}};
}

std::vector<std::string> instance_row(const conclave::Instance& instance) {
  std::vector<std::string> metadata;
  for (const auto& [key, value] : instance.metadata) metadata.emplace_back(key).append("=").append(value);
  std::vector<std::string> row = {instance.id,
                                  instance.host_port(),
                                  std::string(to_string(instance.health.level)) +
                                      (instance.health.reason.empty() ? "" : ": " + instance.health.reason),
                                  instance.draining  ? "draining"
                                  : instance.standby ? "standby"
                                                     : "active",
                                  std::to_string(instance.weight),
                                  instance.version,
                                  instance.zone,
                                  join(metadata, " ")};
  if (!instance.tags.empty()) row.push_back(join(instance.tags, " "));
  return row;
}

void run_service_list(Context& context, const Arguments& arguments) {
  Table table{.header = {"service", "instances", "usable"}, .align_left = true};
  Json list = Json::array();
  const conclave::InstanceFilter filter{.tags = read_tags(arguments)};
  const conclave::ServiceAdmin admin = open_service_admin(context, arguments);
  auto listing = admin.listing().or_throw();
  if (listing.services.empty() && arguments.given("registry-prefix"))
    warn("there are no services below " + admin.prefix());
  name_unreadable(listing.stray_keys);
  mention_key_prefixes(context, admin.prefix(), "services");
  for (auto& service : listing.services) {
    select_instances(service, filter);
    if (service.instances.empty() && !filter.tags.empty()) continue;
    const auto usable = std::ranges::count_if(service.instances, &conclave::Instance::usable);
    table.rows.push_back({service.name, std::to_string(service.instances.size()), std::to_string(usable)});
    list.push_back({{"service", service.name}, {"instances", service.instances.size()}, {"usable", usable}});
    std::set<std::string> tags;
    for (const conclave::Instance& instance : service.instances)
      tags.insert(instance.tags.begin(), instance.tags.end());
    if (tags.empty()) continue;
    table.rows.back().push_back(join(std::vector(tags.begin(), tags.end()), " "));
    list.back()["tags"] = tags;
  }
  context.json() ? print_json(list) : show_with_tags(context, std::move(table));
}

void run_service_show(Context& context, const Arguments& arguments) {
  auto service = open_service_admin(context, arguments).service(arguments.positional[0]).or_throw();
  select_instances(service, {.tags = read_tags(arguments)});
  if (service.instances.empty())
    throw Failure(Exit::kError, "service \"" + arguments.positional[0] + "\" has no instances" +
                                    (arguments.given("tag") ? " with these tags" : ""));
  Table table{.header = {"id", "address", "health", "state", "weight", "version", "zone", "metadata"},
              .align_left = true};
  Json list = Json::array();
  for (const conclave::Instance& instance : service.instances) {
    table.rows.push_back(instance_row(instance));
    list.push_back(instance_json(instance));
  }
  context.json() ? print_json(list) : show_with_tags(context, std::move(table));
}

void print_instance_event(const Context& context, const std::string& event, const conclave::Instance& instance) {
  if (context.json()) return print_json({{"event", event}, {"instance", instance_json(instance)}});
  std::vector<std::string> row = instance_row(instance);
  while (row.back().empty()) row.pop_back();
  std::ranges::replace(row, "", "-");  // the later fields keep their positions
  print_line(event + " " + escape(join(row, ", ")));
}

void run_service_watch(Context& context, const Arguments& arguments) {
  context.report_warnings();
  Wakeup changed(context.stop());
  const conclave::Discovery discovery = open_service(context, arguments, changed);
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

// `adds` is false if the command only removed an override or one of its fields.
void report_override(const conclave::ServiceAdmin& admin, const Arguments& arguments, bool adds) {
  print_line("OK");
  if (const auto warning = conclave::ServiceAdmin::restart_warning(arguments.positional[1]); warning && adds)
    warn(*warning);
  if (const auto warning = admin.drain_warning(arguments.positional[0], arguments.positional[1])) warn(*warning);
}

void set_draining(Context& context, const Arguments& arguments, bool draining) {
  const conclave::ServiceAdmin admin = open_service_admin(context, arguments);
  admin.set_draining(arguments.positional[0], arguments.positional[1], draining).or_throw();
  report_override(admin, arguments, draining);
  if (draining) return;
  // The user may lack the permission to list the service.
  const auto service = admin.service(arguments.positional[0]).value_or(conclave::ServiceInstances{});
  const auto found = std::ranges::find(service.instances, arguments.positional[1], &conclave::Instance::id);
  if (found != service.instances.end() && found->draining)
    warn("the instance still marks itself as draining: it is stopping, or in a Consul client's maintenance mode");
}

void run_service_drain(Context& context, const Arguments& arguments) { set_draining(context, arguments, true); }

void run_service_undrain(Context& context, const Arguments& arguments) { set_draining(context, arguments, false); }

void run_service_weight(Context& context, const Arguments& arguments) {
  std::optional<int> weight;
  if (lower_case(arguments.positional[2]) != "reset") {
    const std::int64_t given = parse_number(arguments.positional[2], "WEIGHT");
    if (given > 65535) throw Failure(Exit::kBadArguments, "WEIGHT must be from 0 to 65535");
    weight = static_cast<int>(given);
  }
  const conclave::ServiceAdmin admin = open_service_admin(context, arguments);
  admin.set_weight(arguments.positional[0], arguments.positional[1], weight).or_throw();
  report_override(admin, arguments, weight.has_value());
}

void run_service_overrides(Context& context, const Arguments& arguments) {
  Table table{.header = {"service", "id", "instance", "override"}, .align_left = true};
  Json list = Json::array();
  const std::string name = arguments.positional.empty() ? "" : arguments.positional[0];
  const auto overrides = open_service_admin(context, arguments).overrides(name).or_throw();
  for (const auto& [service, id, value, registered] : overrides) {
    table.rows.push_back({service, id, registered ? "registered" : "missing", value});
    list.push_back({{"service", service}, {"id", id}, {"registered", registered}, {"override", value}});
  }
  context.json() ? print_json(list) : context.show_with_header(table);
}

void run_service_reset(Context& context, const Arguments& arguments) {
  const conclave::ServiceAdmin admin = open_service_admin(context, arguments);
  admin.remove_override(arguments.positional[0], arguments.positional[1]).or_throw();
  report_override(admin, arguments, false);
}

std::vector<Command> service_commands() {
  const Option prefix = registry_prefix_option();
  const Option tag{.name = "tag", .value = "TEXT", .help = "Only instances with this tag; may be repeated"};
  return {
      {.name = "service",
       .summary = "Register services, and inspect and steer their instances",
       .has_fields = false,
       .subcommands = {{.name = "list",
                        .summary = "List the services with their numbers of instances",
                        .example = "conclavectl service list -w table",
                        .options = {prefix, tag},
                        .output = Output::kJsonAndTable,
                        .run = run_service_list},
                       {.name = "show",
                        .usage = "NAME",
                        .min_arguments = 1,
                        .max_arguments = 1,
                        .summary = "Show the instances of a service",
                        .example = "conclavectl service show orders -w table",
                        .options = {prefix, tag},
                        .output = Output::kJsonAndTable,
                        .run = run_service_show},
                       {.name = "watch",
                        .usage = "NAME",
                        .min_arguments = 1,
                        .max_arguments = 1,
                        .summary = "Print the instances of a service as they are added, changed and removed",
                        .example = "conclavectl service watch orders -w json",
                        .options = {prefix, tag},
                        .run = run_service_watch},
                       {.name = "drain",
                        .usage = "NAME ID",
                        .min_arguments = 2,
                        .max_arguments = 2,
                        .summary = "Take an instance out of rotation",
                        .details = "This lasts until undrain, even if the instance registers again with that ID. "
                                   "A generated ID changes at each restart.",
                        .example = "conclavectl service drain orders orders-1",
                        .options = {prefix},
                        .output = Output::kFixed,
                        .run = run_service_drain},
                       {.name = "undrain",
                        .usage = "NAME ID",
                        .min_arguments = 2,
                        .max_arguments = 2,
                        .summary = "Put a drained instance back into rotation",
                        .example = "conclavectl service undrain orders orders-1",
                        .options = {prefix},
                        .output = Output::kFixed,
                        .run = run_service_undrain},
                       {.name = "weight",
                        .usage = "NAME ID WEIGHT",
                        .min_arguments = 3,
                        .max_arguments = 3,
                        .summary = "Override the weight of an instance",
                        .details = "WEIGHT is 0 to 65535, or \"reset\" for the weight that the instance registered. "
                                   "The weight belongs to the ID, and a generated ID changes at each restart.",
                        .example = "conclavectl service weight orders orders-1 10",
                        .options = {prefix},
                        .output = Output::kFixed,
                        .run = run_service_weight},
                       {.name = "overrides",
                        .usage = "[NAME]",
                        .max_arguments = 1,
                        .summary = "List the overrides, including those whose instance is missing",
                        .example = "conclavectl service overrides -w table",
                        .options = {prefix},
                        .output = Output::kJsonAndTable,
                        .run = run_service_overrides},
                       {.name = "reset",
                        .usage = "NAME ID",
                        .min_arguments = 2,
                        .max_arguments = 2,
                        .summary = "Remove the override of an instance, even if the instance is missing",
                        .example = "conclavectl service reset orders orders-1",
                        .options = {prefix},
                        .output = Output::kFixed,
                        .run = run_service_reset},
                       service_register_command()}}};
}

const Registrar service_registrar(service_commands);

}  // namespace
}  // namespace ctl
