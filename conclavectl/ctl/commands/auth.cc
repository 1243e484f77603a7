// auth enable, disable and status.
#include "conclave/auth.h"

#include "ctl/cli/context.h"
#include "ctl/commands/fields.h"
#include "ctl/commands/response.h"
#include "ctl/output/text.h"

namespace ctl {
namespace {

void run_auth_enable(Context& context, const Arguments&) {
  const conclave::AuthAdmin admin(context.client());
  conclave::Status enabled = admin.enable();
  if (!enabled && enabled.error().detail.cause == conclave::ErrorCause::kRootRoleMissing) {
    conclave::Status added = admin.add_role("root");
    if (!added && added.error().detail.cause != conclave::ErrorCause::kRoleExists) std::move(added).or_throw();
    admin.grant_role("root", "root").or_throw();
    enabled = admin.enable();
  }
  std::move(enabled).or_throw();
  print_line("Authentication Enabled");
}

void run_auth_disable(Context& context, const Arguments&) {
  conclave::AuthAdmin(context.client()).disable().or_throw();
  print_line("Authentication Disabled");
}

void run_auth_status(Context& context, const Arguments&) {
  const conclave::AuthStatus status = conclave::AuthAdmin(context.client()).status().or_throw();
  if (context.json()) return print_response({{"enabled", status.enabled}, {"authRevision", status.revision}});
  if (context.fields()) {
    FieldPrinter(context).header().flag("Enabled", status.enabled).integer("AuthRevision", status.revision);
    return;
  }
  print_line("Authentication Status: " + bool_text(status.enabled));
  print_line("AuthRevision: " + std::to_string(status.revision));
}

std::vector<Command> auth_commands() {
  return {{.name = "auth",
           .summary = "Turn authentication on or off",
           .subcommands = {{.name = "disable",
                            .summary = "Let all clients access everything",
                            .example = "conclavectl --user root auth disable",
                            .output = Output::kFixed,
                            .run = run_auth_disable},
                           {.name = "enable",
                            .summary = "Require clients to log in",
                            .details = "The user root must exist. It is given the role root if it lacks it.",
                            .example = "conclavectl user add root && conclavectl auth enable",
                            .output = Output::kFixed,
                            .run = run_auth_enable},
                           {.name = "status",
                            .summary = "Show whether authentication is enabled",
                            .example = "conclavectl auth status",
                            .run = run_auth_status}}}};
}

const Registrar auth_registrar(auth_commands);

}  // namespace
}  // namespace ctl
