// Finds the command in a command line and validates its arguments.
#pragma once

#include <string>
#include <vector>

#include "ctl/cli/arguments.h"
#include "ctl/cli/command.h"

namespace ctl {

struct Invocation {
  CommandPath path;
  Arguments arguments;
  bool help = false;  // show the help text instead of running the command
};

// Options that are not on the command line come from their variables or defaults. Throws Failure.
Invocation parse_command_line(const Command& root, const std::vector<std::string>& words);

}  // namespace ctl
