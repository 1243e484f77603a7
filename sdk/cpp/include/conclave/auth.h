// Manages users, roles and permissions, on Conclave or etcd.
//
//   const AuthAdmin admin(client);
//   admin.add_role("orders");
//   admin.grant_permission("orders", {AuthAccess::kReadWrite, AuthRange::prefix("orders/")});
//   admin.add_user("alice", password);
//   admin.grant_role("alice", "orders");
//
// Once authentication is enabled, the client's user needs the role "root", except to read its own user and roles and
// the status. A change is sent at most once: after kMayHaveHappened, read the state before repeating it.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "conclave/call.h"
#include "conclave/client.h"
#include "conclave/result.h"

namespace conclave {
inline namespace v1 {

// Keys as the server stores them: ClientOptions::key_prefix is not applied.
struct AuthRange {
  std::string key = {};
  std::string range_end = {};  // exclusive. Empty: only `key`. A single zero byte: all keys from `key` on.

  static AuthRange single(std::string key);
  static AuthRange prefix(std::string prefix);  // an empty prefix covers all keys
  static AuthRange from(std::string key);
  friend bool operator==(const AuthRange&, const AuthRange&) = default;
};

enum class AuthAccess : std::uint8_t { kRead, kWrite, kReadWrite };

struct AuthPermission {
  AuthAccess access = AuthAccess::kRead;
  AuthRange range = {};
  friend bool operator==(const AuthPermission&, const AuthPermission&) = default;
};

struct AuthStatus {
  bool enabled = false;
  std::uint64_t revision = 0;  // rises with every change of users or roles; not a key-value revision
};

// Thread-safe and cheap to copy. A user or role that is missing, or that exists already, gives kFailedPrecondition.
class AuthAdmin {
 public:
  explicit AuthAdmin(const Client& client) : client_(client) {}

  // Requires a user "root" that has the role "root".
  Status enable(CallOptions call = {}) const;
  Status disable(CallOptions call = {}) const;
  Result<AuthStatus> status(CallOptions call = {}) const;

  // The password must not be empty. It is sent as it is, so use https.
  Status add_user(std::string_view user, std::string_view password, CallOptions call = {}) const;
  // For a user who is identified only by the common name of a client certificate.
  Status add_user_without_password(std::string_view user, CallOptions call = {}) const;
  Status change_password(std::string_view user, std::string_view password, CallOptions call = {}) const;
  Status delete_user(std::string_view user, CallOptions call = {}) const;
  Result<std::vector<std::string>> users(CallOptions call = {}) const;

  Status grant_role(std::string_view user, std::string_view role, CallOptions call = {}) const;
  Status revoke_role(std::string_view user, std::string_view role, CallOptions call = {}) const;
  Result<std::vector<std::string>> roles_of(std::string_view user, CallOptions call = {}) const;

  Status add_role(std::string_view role, CallOptions call = {}) const;
  // Also revokes the role from all users.
  Status delete_role(std::string_view role, CallOptions call = {}) const;
  Result<std::vector<std::string>> roles(CallOptions call = {}) const;

  // Replaces the role's permission for the same range, if it has one.
  Status grant_permission(std::string_view role, const AuthPermission& permission, CallOptions call = {}) const;
  // `range` must equal a granted range.
  Status revoke_permission(std::string_view role, const AuthRange& range, CallOptions call = {}) const;
  Result<std::vector<AuthPermission>> permissions_of(std::string_view role, CallOptions call = {}) const;

 private:
  Client client_;
};

}  // namespace v1
}  // namespace conclave
