// The commands that describe the program: version and man.
#include "ctl/cli/context.h"
#include "ctl/cli/help.h"
#include "ctl/output/text.h"

namespace ctl {
namespace {

void run_version(Context&, const Arguments&) {
  print_line("conclavectl version: " CONCLAVE_PROJECT_VERSION);
  print_line("API version: 3.6");
}

void run_man(Context&, const Arguments&) { print(manual_page(command_tree())); }

std::vector<Command> about_commands() {
  return {{.name = "version",
           .summary = "Print the version of conclavectl",
           .example = "conclavectl version",
           .output = Output::kFixed,
           .run = run_version},
          {.name = "man",
           .summary = "Print the manual page in roff format",
           .example = "conclavectl man | man -l -",
           .output = Output::kFixed,
           .hidden = true,
           .run = run_man}};
}

const Registrar about_registrar(about_commands);

}  // namespace
}  // namespace ctl
