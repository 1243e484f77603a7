// Options that several commands on services share.
#pragma once

#include <string>
#include <vector>

#include "conclave/service_admin.h"
#include "ctl/cli/command.h"

namespace ctl {

Option registry_prefix_option();
conclave::ServiceAdmin open_service_admin(Context& context, const Arguments& arguments);  // for --registry-prefix

std::vector<std::string> read_tags(const Arguments& arguments);  // one per --tag, because a tag may contain commas

}  // namespace ctl
