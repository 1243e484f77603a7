// A test server with authentication enabled.
#pragma once

#include <string>
#include <utility>
#include <vector>

#include "conclave/auth.h"
#include "support/test_server.h"

namespace conclave::testing {

// The password of each user is "<user>-password".
inline ClientOptions as_user(ClientOptions options, const std::string& user) {
  options.user = user;
  options.password = user + "-password";
  return options;
}

// Adds a user, and a role of the same name with these permissions.
inline void add_user(const Client& root, const std::string& user, const std::vector<AuthPermission>& permissions) {
  const AuthAdmin admin(root);
  admin.add_user(user, user + "-password").or_throw();
  admin.add_role(user).or_throw();
  admin.grant_role(user, user).or_throw();
  for (const AuthPermission& permission : permissions) admin.grant_permission(user, permission).or_throw();
}

// Returns a client that is logged in as root.
inline Client enable_authentication(const ClientOptions& options) {
  const Client anonymous = Client::open(options).or_throw();
  add_user(anonymous, "root", {});
  AuthAdmin(anonymous).enable().or_throw();
  return Client::open(as_user(options, "root")).or_throw();
}

inline TestServerOptions with_fast_hashing(TestServerOptions options) {
  options.arguments.emplace_back("--bcrypt-cost=4");
  return options;
}

struct AuthServer {
  // An empty `program` is the server that was built, or the one that CONCLAVE_TEST_SERVER names.
  explicit AuthServer(std::string program = {}, std::vector<std::string> arguments = {})
      : server(with_fast_hashing({.program = std::move(program), .arguments = std::move(arguments)})),
        root(enable_authentication(server.options())),
        admin(root) {}

  ClientOptions options(const std::string& user) const { return as_user(server.options(), user); }

  TestServer server;
  Client root;
  AuthAdmin admin;
};

}  // namespace conclave::testing
