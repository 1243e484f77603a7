// Checks whether all members can apply a new kind of entry.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "apply/members.h"
#include "base/network.h"
#include "base/result.h"

namespace member {

struct Feature {
  uint16_t peer_format = 0;  // the first that has it
  std::string name;
  std::string first_use;  // completes "cannot ..."
};

// kFailedPrecondition, naming a member, unless all others have announced the feature's format. `network` may be null.
Status check_peers_support(const Feature& feature, const std::vector<apply::Member>& members, uint64_t own_id,
                           const Network* network);

}  // namespace member
