#pragma once

#include "ctl/cli/command.h"

namespace ctl {

Command service_register_command();

}  // namespace ctl
