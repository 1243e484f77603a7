// config get --inherits: the values that a service gets from its layers.
#pragma once

#include "ctl/cli/context.h"

namespace ctl {

void print_layered_config(Context& context, const Arguments& arguments);

}  // namespace ctl
