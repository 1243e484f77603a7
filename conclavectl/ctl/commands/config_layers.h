// config get --inherits and config check: the values that a service gets from its layers.
#pragma once

#include <vector>

#include "conclave/config_layers.h"
#include "ctl/cli/context.h"

namespace ctl {

void print_layered_config(Context& context, const Arguments& arguments);

// Prints all effective values except the encrypted ones, or the key that the second positional argument names.
void print_merged_layers(Context& context, const Arguments& arguments, const std::vector<conclave::ConfigLayer>& layers,
                         const std::vector<conclave::AgeIdentity>& identities = {});

}  // namespace ctl
