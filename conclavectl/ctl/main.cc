#include <clocale>
#include <string>
#include <vector>

#include "base/log_queue.h"
#include "ctl/cli/command.h"
#include "ctl/cli/context.h"
#include "ctl/cli/help.h"
#include "ctl/cli/parser.h"
#include "ctl/output/failure.h"
#include "ctl/output/text.h"
#include "ctl/process/guard.h"

namespace ctl {
namespace {

void run_command_line(const std::vector<std::string>& words) {
  const Invocation invocation = parse_command_line(command_tree(), words);
  const Command& command = *invocation.path.back();
  if (invocation.help) return print(help_text(invocation.path));
  Context context(invocation.arguments, invocation.path);
  command.run(context, invocation.arguments);
}

}  // namespace
}  // namespace ctl

int main(int argc, char** argv) {
  std::setlocale(LC_CTYPE, "C.UTF-8");  // for the display width of table cells
  ctl::Exit code = ctl::Exit::kSuccess;
  try {
    ctl::run_if_guard(argc, argv);
    ctl::run_command_line({argv + 1, argv + argc});
    ctl::flush_output();
  } catch (const std::exception& error) {
    code = ctl::report(error);
  }
  flush_log_queues();
  return static_cast<int>(code);
}
