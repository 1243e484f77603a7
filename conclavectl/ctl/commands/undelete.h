// The part of undelete that del uses.
#pragma once

#include <string>

#include "ctl/cli/context.h"

namespace ctl {

// Returns a command for bash or zsh that selects the same cluster, user and keys as the running del. It
// contains no password. With empty `revisions`, it lists the deletions.
std::string undelete_command_line(Context& context, const Arguments& arguments, const std::string& revisions);

}  // namespace ctl
