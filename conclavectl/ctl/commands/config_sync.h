#pragma once

#include "ctl/cli/command.h"

namespace ctl {

Command config_sync_command();

}  // namespace ctl
