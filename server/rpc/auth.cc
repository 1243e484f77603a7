// Auth: this version has no users and roles, so authentication is off and what asks for one of them does not find it:
// codes and texts are those of an etcd in that state. Making the first one, or enabling, is refused.
#include "api/auth.pb.h"
#include "rpc/context.h"

namespace rpc {
namespace {

constexpr const char* kErrorNotEnabled = "etcdserver: authentication is not enabled";
constexpr const char* kErrorUserNotFound = "etcdserver: user name not found";
constexpr const char* kErrorRoleNotFound = "etcdserver: role name not found";
constexpr const char* kErrorUserEmpty = "etcdserver: user name is empty";
constexpr const char* kErrorRoleEmpty = "etcdserver: role name is empty";
constexpr const char* kErrorNotHere =
    "conclave: users and roles are not implemented: every client has full access. Protect the client port by other "
    "means";

template <class Request>
void add(http::Router& router, const char* name, const char* path, http::UnaryHandler handler) {
  router.unary({.name = std::string("/etcdserverpb.Auth/") + name,
                .paths = {std::string("/v3/auth/") + path},
                .request = &Request::default_instance(),
                .handler = std::move(handler)});
}

http::UnaryHandler refuse(Code code, const char* message) {
  return [code, message](http::UnaryCall call) { call.reply.fail(code, message); };
}

// For what is to be named: `empty` when it is not.
template <class Request>
http::UnaryHandler refuse_new(const char* empty) {
  return [empty](http::UnaryCall call) {
    if (call.take<Request>()->name().empty()) return call.reply.fail(Code::kInvalidArgument, empty);
    call.reply.fail(Code::kUnimplemented, kErrorNotHere);
  };
}

template <class Response>
http::UnaryHandler answer(
    Context& context, void (*fill)(Response&) = [](Response&) {}) {
  return [&context, fill](http::UnaryCall call) {
    Response response;
    context.header.fill(response.mutable_header());
    response.mutable_header()->set_revision(context.member.revision());
    fill(response);
    call.reply.send_now(response);
  };
}

}  // namespace

void add_auth(http::Router& router, Context& context) {
  using namespace etcdserverpb;  // its messages only
  constexpr Code kNone = Code::kFailedPrecondition;
  const auto first_revision = [](AuthStatusResponse& response) { response.set_authrevision(1); };
  add<AuthStatusRequest>(router, "AuthStatus", "status", answer<AuthStatusResponse>(context, first_revision));
  add<AuthenticateRequest>(router, "Authenticate", "authenticate", refuse(kNone, kErrorNotEnabled));
  add<AuthEnableRequest>(router, "AuthEnable", "enable", refuse(Code::kUnimplemented, kErrorNotHere));
  add<AuthDisableRequest>(router, "AuthDisable", "disable", answer<AuthDisableResponse>(context));
  add<AuthUserAddRequest>(router, "UserAdd", "user/add", refuse_new<AuthUserAddRequest>(kErrorUserEmpty));
  add<AuthUserListRequest>(router, "UserList", "user/list", answer<AuthUserListResponse>(context));
  add<AuthUserGetRequest>(router, "UserGet", "user/get", refuse(kNone, kErrorUserNotFound));
  add<AuthUserDeleteRequest>(router, "UserDelete", "user/delete", refuse(kNone, kErrorUserNotFound));
  add<AuthUserChangePasswordRequest>(router, "UserChangePassword", "user/changepw", refuse(kNone, kErrorUserNotFound));
  add<AuthUserGrantRoleRequest>(router, "UserGrantRole", "user/grant", refuse(kNone, kErrorUserNotFound));
  add<AuthUserRevokeRoleRequest>(router, "UserRevokeRole", "user/revoke", refuse(kNone, kErrorUserNotFound));
  add<AuthRoleAddRequest>(router, "RoleAdd", "role/add", refuse_new<AuthRoleAddRequest>(kErrorRoleEmpty));
  add<AuthRoleListRequest>(router, "RoleList", "role/list", answer<AuthRoleListResponse>(context));
  add<AuthRoleGetRequest>(router, "RoleGet", "role/get", refuse(kNone, kErrorRoleNotFound));
  add<AuthRoleDeleteRequest>(router, "RoleDelete", "role/delete", refuse(kNone, kErrorRoleNotFound));
  add<AuthRoleGrantPermissionRequest>(router, "RoleGrantPermission", "role/grant", refuse(kNone, kErrorRoleNotFound));
  add<AuthRoleRevokePermissionRequest>(router, "RoleRevokePermission", "role/revoke",
                                       refuse(kNone, kErrorRoleNotFound));
}

}  // namespace rpc
