// The part of the role commands that "user get --detail" shares.
#pragma once

#include <string>

#include "ctl/cli/context.h"

namespace ctl {

void show_role(Context& context, const std::string& role);

}  // namespace ctl
