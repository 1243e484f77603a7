// The permissions that each method needs. A method without a rule is refused.
#pragma once

#include <cstdint>
#include <string>

#include "auth/demand.h"
#include "http/router/handler.h"

namespace rpc {

// When a member with --require-auth accepts a request.
enum class IfAuthRequired : uint8_t {
  kOnceEnabled,
  kAlways,  // it sets up authentication, or reports the cluster's status
  kNever,   // it would disable authentication
};

// How the gate treats one request.
struct AccessPlan {
  auth::Demand demand = {};
  bool audited = false;     // recorded even if it is permitted: writes and administration
  bool recheck = false;     // checked again when it responds, because the response reveals newer data
  std::string target = {};  // for the audit log: the user, role, lease or member concerned
  IfAuthRequired if_auth_required = IfAuthRequired::kOnceEnabled;
};

struct AccessRule {
  AccessPlan (*plan)(const http::Message& request) = nullptr;  // null: public, neither checked nor audited
};

const AccessRule* find_access_rule(const std::string& method);  // null if there is none

}  // namespace rpc
