// Changes of users, roles and the authentication switch, with etcd's rules.
#pragma once

#include "api/entry.pb.h"
#include "auth/state.h"

namespace auth {

// Returns the next state, or `state` itself if the change has no effect. Does not check the caller's permission.
Result<StatePtr> apply_change(const StatePtr& state, const conclavepb::AuthChange& change);

}  // namespace auth
