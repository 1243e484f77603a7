// The Auth service: logins, users and roles.
#pragma once

#include "auth/password_cache.h"
#include "base/worker_pool.h"
#include "base/world.h"
#include "rpc/access/authenticator.h"
#include "rpc/services/context.h"

namespace rpc {

// Everything here outlives the router's calls.
struct AuthService {
  Context& context;
  Authenticator& authenticator;
  WorkerPool& workers;  // hash passwords, so that logins never stall I/O or the state machine
  auth::PasswordCache& passwords;
  Random& random;
  uint32_t bcrypt_cost = 10;
};

void add_auth(http::Router& router, const AuthService& service);

}  // namespace rpc
