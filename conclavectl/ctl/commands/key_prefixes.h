// Points out data that a list does not show, because it was written under --key-prefix.
#pragma once

#include <string>

#include "ctl/cli/context.h"

namespace ctl {

// Names on stderr the key prefixes that have keys below `root`, such as "/services/". `what` describes those keys. The
// search is limited, needs the role root, and never fails.
void mention_key_prefixes(Context& context, const std::string& root, const std::string& what);

}  // namespace ctl
