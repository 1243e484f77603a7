// Builders for auth changes, shared by tests.
#pragma once

#include <string>
#include <vector>

#include "api/entry.pb.h"

namespace auth::test {

using conclavepb::AuthChange;

inline AuthChange change(AuthChange::Kind kind, const std::string& user = "", const std::string& role = "") {
  AuthChange made;
  made.set_kind(kind);
  made.set_user(user);
  made.set_role(role);
  return made;
}

inline AuthChange permit(const std::string& role, authpb::Permission::Type type, const std::string& key,
                         const std::string& range_end = "") {
  AuthChange made = change(AuthChange::GRANT_PERMISSION, "", role);
  made.mutable_permission()->set_permtype(type);
  made.mutable_permission()->set_key(key);
  made.mutable_permission()->set_range_end(range_end);
  return made;
}

// Enables authentication with the users "root" and "app". The role "app" may read and write the prefix "app/".
inline std::vector<AuthChange> standard_setup() {
  return {change(AuthChange::ADD_USER, "root"),
          change(AuthChange::GRANT_ROLE, "root", "root"),
          change(AuthChange::ADD_USER, "app"),
          change(AuthChange::ADD_ROLE, "", "app"),
          permit("app", authpb::Permission::READWRITE, "app/", "app0"),
          change(AuthChange::GRANT_ROLE, "app", "app"),
          change(AuthChange::ENABLE)};
}

}  // namespace auth::test
