// Errors of authentication and authorization. Clients match on etcd's codes and texts.
#pragma once

#include "base/result.h"

namespace auth {

// A constant error. `return kPermissionDenied();` fails a Result of any type.
struct Refusal {
  Code code;
  const char* message;
  Cause cause = Cause::kOther;
  tl::unexpected<Error> operator()() const { return ::fail(code, message, cause); }
};

inline constexpr Refusal kUserEmpty{Code::kInvalidArgument, "etcdserver: user name is empty", Cause::kUnidentified};
inline constexpr Refusal kInvalidToken{Code::kUnauthenticated, "etcdserver: invalid auth token"};
inline constexpr Refusal kPermissionDenied{Code::kPermissionDenied, "etcdserver: permission denied"};
inline constexpr Refusal kNotEnabled{Code::kFailedPrecondition, "etcdserver: authentication is not enabled"};
inline constexpr Refusal kLoginFailed{
    Code::kInvalidArgument, "etcdserver: authentication failed, invalid user ID or password", Cause::kUnidentified};
inline constexpr Refusal kNoRootUser{Code::kFailedPrecondition, "etcdserver: root user does not exist"};
inline constexpr Refusal kNoRootRole{Code::kFailedPrecondition, "etcdserver: root user does not have root role"};
inline constexpr Refusal kUserExists{Code::kFailedPrecondition, "etcdserver: user name already exists"};
inline constexpr Refusal kUserNotFound{Code::kFailedPrecondition, "etcdserver: user name not found"};
inline constexpr Refusal kRoleEmpty{Code::kInvalidArgument, "etcdserver: role name is empty"};
inline constexpr Refusal kRoleExists{Code::kFailedPrecondition, "etcdserver: role name already exists"};
inline constexpr Refusal kRoleNotFound{Code::kFailedPrecondition, "etcdserver: role name not found"};
inline constexpr Refusal kRoleNotGranted{Code::kFailedPrecondition, "etcdserver: role is not granted to the user"};
inline constexpr Refusal kPermissionNotGiven{Code::kInvalidArgument, "etcdserver: permission not given"};
inline constexpr Refusal kPermissionNotGranted{Code::kFailedPrecondition,
                                               "etcdserver: permission is not granted to the role"};
inline constexpr Refusal kNameTooLong{Code::kInvalidArgument, "etcdserver: user or role name exceeds 1024 bytes"};
inline constexpr Refusal kInvalidChange{Code::kInvalidArgument, "etcdserver: invalid auth management"};

// Whether the error refuses the caller's identity or permissions, as opposed to the request itself.
inline bool is_access_error(const Error& error) {
  return error.code == Code::kPermissionDenied || error.code == Code::kUnauthenticated ||
         error.cause == Cause::kUnidentified;
}

}  // namespace auth
