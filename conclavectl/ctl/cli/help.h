// Generates --help and the manual page from the command tree.
#pragma once

#include <string>

#include "ctl/cli/command.h"

namespace ctl {

std::string help_text(const CommandPath& path);
std::string manual_page(const Command& root);  // roff, section 1

}  // namespace ctl
