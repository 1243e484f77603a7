// The options that all commands accept, and the client settings that follow from them.
#pragma once

#include <vector>

#include "conclave/client.h"
#include "ctl/cli/arguments.h"
#include "ctl/cli/command.h"

namespace ctl {

std::vector<Option> global_options();

// Prompts for the password if a user is named without one.
conclave::ClientOptions read_client_options(const Arguments& arguments);

}  // namespace ctl
