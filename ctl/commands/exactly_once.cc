// exactly-once enable and status.
#include "conclave/cluster_admin.h"
#include "ctl/cli/context.h"
#include "ctl/commands/fields.h"
#include "ctl/commands/response.h"
#include "ctl/output/text.h"

namespace ctl {
namespace {

void run_exactly_once_enable(Context& context, const Arguments&) {
  conclave::ClusterAdmin(context.client()).enable_exactly_once().or_throw();
  confirm(context, "Exactly-once writes enabled");
}

void run_exactly_once_status(Context& context, const Arguments&) {
  const auto status = conclave::ClusterAdmin(context.client()).exactly_once_status().or_throw();
  if (context.json())
    return print_response({{"enabled", status.enabled}, {"clients", status.clients}, {"obstacle", status.obstacle}});
  if (context.fields()) {
    FieldPrinter(context)
        .header()
        .flag("Enabled", status.enabled)
        .integer("Clients", status.clients)
        .text("Obstacle", status.obstacle);
    return;
  }
  print_line("Enabled: " + bool_text(status.enabled));
  print_line("Clients: " + std::to_string(status.clients));
  if (!status.obstacle.empty()) print_line("Obstacle: " + escape(status.obstacle));
}

std::vector<Command> exactly_once_commands() {
  return {{.name = "exactly-once",
           .summary = "Enable exactly-once writes after an upgrade, or show their status",
           .subcommands = {{.name = "enable",
                            .summary = "Enable exactly-once writes; this ends rollbacks to 0.3.0 and earlier",
                            .details = "Clients can then repeat a write after a lost response, and the cluster applies "
                                       "it only once. Every member must run a release after 0.3.0. A new or restored "
                                       "cluster enables them by itself.\n"
                                       "This cannot be undone. Earlier releases can then neither join the cluster nor "
                                       "open its data or its new backups, so save a snapshot first.",
                            .example = "conclavectl snapshot save before.db && conclavectl exactly-once enable",
                            .run = run_exactly_once_enable},
                           {.name = "status",
                            .summary = "Show whether exactly-once writes are enabled, or what prevents it",
                            .details = "Also shows the number of registered clients.",
                            .example = "conclavectl exactly-once status",
                            .run = run_exactly_once_status}}}};
}

const Registrar exactly_once_registrar(exactly_once_commands);

}  // namespace
}  // namespace ctl
