// The identity and the permissions of an HTTP caller.
#pragma once

#include <cstdint>
#include <string>
#include <tuple>
#include <vector>

#include "conclave/auth.h"

namespace gateway {

struct Credentials {
  std::string user = {};
  std::string password = {};
  bool operator<(const Credentials& other) const {
    return std::tie(user, password) < std::tie(other.user, other.password);
  }
};

struct Caller {
  Credentials credentials = {};  // empty for an anonymous caller, and without authentication
  bool anonymous = false;        // authentication is enabled, and the caller sent no credentials
  std::uint64_t generation = 0;  // of the users and roles
  std::string key_prefix = {};   // the client's; `permissions` include it
  std::vector<conclave::AuthPermission> permissions = {};  // by first key

  // `access` is kRead or kWrite. With `recursive`, it applies to all keys that begin with `key`.
  bool may(conclave::AuthAccess access, const std::string& key, bool recursive) const;
  void require(conclave::AuthAccess access, const std::string& key, bool recursive) const;  // throws instead
  void require_any_read(const std::string& prefix) const;  // of at least one key below it
};

}  // namespace gateway
