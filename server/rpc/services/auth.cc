#include "rpc/services/auth.h"

#include "api/auth.pb.h"
#include "auth/errors.h"
#include "auth/password.h"

namespace rpc {
namespace {

using conclavepb::AuthChange;
using SharedReply = std::shared_ptr<http::Reply>;

template <class Response>
Response response_with_header(const Context& context) {
  Response response;
  context.header.fill_at(context.member.revision(), response.mutable_header());
  return response;
}

// Runs `job` on a password worker, unless the client has left by then.
void submit_password_job(const AuthService& service, const SharedReply& reply, std::function<void()> job) {
  const bool queued = service.workers.submit([reply, job = std::move(job)] {
    if (reply->surely_wanted()) return job();
    reply->fail(Code::kCancelled, member::kErrorCancelled);
  });
  if (!queued) reply->fail(Code::kResourceExhausted, member::kErrorTooManyRequests);
}

// A login that cannot succeed is verified against a stand-in, so that its duration does not reveal which users exist.
// The root user's hash has the cost that stored hashes really have, which --bcrypt-cost may no longer be.
std::string stand_in_hash(const AuthService& service, const auth::State& state) {
  const std::string& hash = state.user(auth::kRoot)->password_hash();
  return hash.empty() ? auth::new_salt(service.bcrypt_cost, service.random) : hash;
}

void verify_login(const AuthService& service, const std::string& name, const std::string& password,
                  const SharedReply& reply) {
  const auth::StatePtr state = service.context.member.auth().state();
  if (!state->enabled()) return reply->send(auth::kNotEnabled());
  const auth::User* user = state->user(name);
  const bool has_password = user != nullptr && !user->password_hash().empty();
  const auth::Identity identity{has_password ? user->name() : "", state->revision()};
  const auto send_token = [&context = service.context, reply](Result<std::string> token) {
    if (!token) return reply->send(::fail(std::move(token.error())));
    auto response = response_with_header<etcdserverpb::AuthenticateResponse>(context);
    response.set_token(std::move(*token));
    reply->send_now(response);
  };
  const std::string stored = has_password ? user->password_hash() : "";
  const std::string hash = has_password ? stored : stand_in_hash(service, *state);
  submit_password_job(service, reply, [service, reply, identity, send_token, name, password, stored, hash] {
    const auto verify = [&] { return auth::verify_password(password, hash) && !stored.empty(); };
    if (!service.passwords.check(name, stored, password, verify)) return reply->send(auth::kLoginFailed());
    service.authenticator.issue(identity, send_token, wanted_by(*reply));
  });
}

// Anyone may call this, so a waiting login keeps only as much text as could be valid, plus one byte.
void log_in(const AuthService& service, http::UnaryCall call) {
  const auto request = call.take<etcdserverpb::AuthenticateRequest>();
  service.context.member.linearize(
      [service, reply = std::make_shared<http::Reply>(std::move(call.reply)),
       name = request->name().substr(0, auth::kNameBytesMax + 1),
       password = request->password().substr(0, auth::kPasswordBytesMax + 1)](const Status& current) {
        if (!current) return reply->send(::fail(current.error()));
        verify_login(service, name, password, reply);
      });
}

// What a request changes. The password is hashed before the change is proposed.
struct Edit {
  AuthChange::Kind kind;
  std::string user = {};
  std::string role = {};
  std::optional<authpb::Permission> permission = {};
  std::optional<std::string> password = {};
  std::string hashed_password = {};
  bool no_password = false;
};

Result<AuthChange> change_of(const Edit& edit) {
  AuthChange change;
  change.set_kind(edit.kind);
  change.set_user(edit.user);
  change.set_role(edit.role);
  change.set_no_password(edit.no_password);
  if (edit.permission) *change.mutable_permission() = *edit.permission;
  if (edit.password) TRY(auth::check_password(*edit.password));
  if (!edit.hashed_password.empty()) {
    TRY_ASSIGN(*change.mutable_password_hash(), auth::decode_password_hash(edit.hashed_password));
  }
  return change;
}

void submit_edit(const AuthService& service, const Edit& edit, const http::CallInfo& info, const SharedReply& reply,
                 const member::Done& done) {
  auto change = change_of(edit);
  if (!change) return done(::fail(std::move(change.error())));
  if (change->ByteSizeLong() > service.context.limits.request_bytes_max) {
    return done(::fail(Code::kInvalidArgument, member::kErrorTooLarge));
  }
  conclavepb::Entry command;
  *command.mutable_auth_change() = std::move(*change);
  set_caller(command, info);
  if (!edit.password) return service.context.member.propose(std::move(command), done, wanted_by(*reply));
  submit_password_job(service, reply, [service, reply, done, command, password = *edit.password]() mutable {
    const auto hash = auth::hash_password(password, auth::new_salt(service.bcrypt_cost, service.random));
    if (!hash) return done(::fail(hash.error()));
    command.mutable_auth_change()->set_password_hash(*hash);
    service.context.member.propose(std::move(command), done, wanted_by(*reply));
  });
}

// A password takes precedence over a ready-made hash.
template <class Request>
Edit with_password(AuthChange::Kind kind, const Request& request) {
  Edit edit{.kind = kind, .user = request.name()};
  if (request.password().empty() && !request.hashedpassword().empty()) {
    edit.hashed_password = request.hashedpassword();
  } else {
    edit.password = request.password();
  }
  return edit;
}

Edit edit_of(const etcdserverpb::AuthEnableRequest&) { return {AuthChange::ENABLE}; }
Edit edit_of(const etcdserverpb::AuthDisableRequest&) { return {AuthChange::DISABLE}; }
Edit edit_of(const etcdserverpb::AuthUserAddRequest& r) {
  if (r.options().no_password()) return {.kind = AuthChange::ADD_USER, .user = r.name(), .no_password = true};
  return with_password(AuthChange::ADD_USER, r);
}
Edit edit_of(const etcdserverpb::AuthUserChangePasswordRequest& r) {
  // As in etcd, changing to an empty password disables password login.
  if (r.password().empty() && r.hashedpassword().empty()) return {AuthChange::CHANGE_PASSWORD, r.name()};
  return with_password(AuthChange::CHANGE_PASSWORD, r);
}
Edit edit_of(const etcdserverpb::AuthUserDeleteRequest& r) { return {AuthChange::DELETE_USER, r.name()}; }
Edit edit_of(const etcdserverpb::AuthUserGrantRoleRequest& r) { return {AuthChange::GRANT_ROLE, r.user(), r.role()}; }
Edit edit_of(const etcdserverpb::AuthUserRevokeRoleRequest& r) { return {AuthChange::REVOKE_ROLE, r.name(), r.role()}; }
Edit edit_of(const etcdserverpb::AuthRoleAddRequest& r) { return {.kind = AuthChange::ADD_ROLE, .role = r.name()}; }
Edit edit_of(const etcdserverpb::AuthRoleDeleteRequest& r) {
  return {.kind = AuthChange::DELETE_ROLE, .role = r.role()};
}
Edit edit_of(const etcdserverpb::AuthRoleGrantPermissionRequest& r) {
  Edit edit{.kind = AuthChange::GRANT_PERMISSION, .role = r.name()};
  if (r.has_perm()) edit.permission = r.perm();
  return edit;
}
Edit edit_of(const etcdserverpb::AuthRoleRevokePermissionRequest& r) {
  authpb::Permission keys;
  keys.set_key(r.key());
  keys.set_range_end(r.range_end());
  return {.kind = AuthChange::REVOKE_PERMISSION, .role = r.role(), .permission = keys};
}

Status describe(const auth::State& state, const etcdserverpb::AuthStatusRequest&,
                etcdserverpb::AuthStatusResponse& response) {
  response.set_enabled(state.enabled());
  response.set_authrevision(state.revision());
  return {};
}
Status describe(const auth::State& state, const etcdserverpb::AuthUserListRequest&,
                etcdserverpb::AuthUserListResponse& response) {
  for (const auth::User& user : state.stored().users()) response.add_users(user.name());
  return {};
}
Status describe(const auth::State& state, const etcdserverpb::AuthRoleListRequest&,
                etcdserverpb::AuthRoleListResponse& response) {
  for (const auth::Role& role : state.stored().roles()) response.add_roles(role.name());
  return {};
}
Status describe(const auth::State& state, const etcdserverpb::AuthUserGetRequest& request,
                etcdserverpb::AuthUserGetResponse& response) {
  const auth::User* user = state.user(request.name());
  if (user == nullptr) return auth::kUserNotFound();
  *response.mutable_roles() = user->roles();
  return {};
}
Status describe(const auth::State& state, const etcdserverpb::AuthRoleGetRequest& request,
                etcdserverpb::AuthRoleGetResponse& response) {
  const auth::Role* role = state.role(request.role());
  if (role == nullptr) return auth::kRoleNotFound();
  if (role->name() != auth::kRoot) {
    *response.mutable_perm() = role->permissions();
    return {};
  }
  authpb::Permission& everything = *response.add_perm();
  everything.set_permtype(authpb::Permission::READWRITE);
  everything.set_range_end(std::string(1, '\0'));
  return {};
}

// Registers the methods of the service.
class AuthRoutes {
 public:
  AuthRoutes(http::Router& router, const AuthService& service) : router_(router), service_(service) {}

  template <class Request, class Response>
  void change(const char* name, const char* path) {
    add<Request>(name, path, [service = service_](http::UnaryCall call) {
      const auto reply = std::make_shared<http::Reply>(std::move(call.reply));
      submit_edit(service, edit_of(*call.take<Request>()), call.info, reply,
                  [&context = service.context, reply](const Result<apply::Message>& done) {
                    if (!done) return reply->send(::fail(done.error()));
                    reply->send_now(response_with_header<Response>(context));
                  });
    });
  }

  // Sees every auth change that was acknowledged before the call.
  template <class Request, class Response>
  void query(const char* name, const char* path) {
    add<Request>(name, path, [&context = service_.context](http::UnaryCall call) {
      const auto reply = std::make_shared<http::Reply>(std::move(call.reply));
      const std::shared_ptr<const Request> request = call.take<Request>();
      context.member.linearize([&context, request, reply](Status status) {
        auto response = response_with_header<Response>(context);
        if (status) status = describe(*context.member.auth().state(), *request, response);
        if (!status) return reply->send(::fail(std::move(status.error())));
        reply->send_now(response);
      });
    });
  }

  template <class Request>
  void add(const char* name, const char* path, http::UnaryHandler handler) {
    router_.unary({.name = std::string("/etcdserverpb.Auth/") + name,
                   .paths = {std::string("/v3/auth/") + path},
                   .request = &Request::default_instance(),
                   .handler = std::move(handler)});
  }

 private:
  http::Router& router_;
  const AuthService service_;
};

}  // namespace

void add_auth(http::Router& router, const AuthService& service) {
  using namespace etcdserverpb;  // its messages only
  AuthRoutes routes(router, service);
  routes.add<AuthenticateRequest>("Authenticate", "authenticate",
                                  [service](http::UnaryCall call) { log_in(service, std::move(call)); });
  routes.query<AuthStatusRequest, AuthStatusResponse>("AuthStatus", "status");
  routes.change<AuthEnableRequest, AuthEnableResponse>("AuthEnable", "enable");
  routes.change<AuthDisableRequest, AuthDisableResponse>("AuthDisable", "disable");
  routes.query<AuthUserListRequest, AuthUserListResponse>("UserList", "user/list");
  routes.query<AuthUserGetRequest, AuthUserGetResponse>("UserGet", "user/get");
  routes.change<AuthUserAddRequest, AuthUserAddResponse>("UserAdd", "user/add");
  routes.change<AuthUserDeleteRequest, AuthUserDeleteResponse>("UserDelete", "user/delete");
  routes.change<AuthUserChangePasswordRequest, AuthUserChangePasswordResponse>("UserChangePassword", "user/changepw");
  routes.change<AuthUserGrantRoleRequest, AuthUserGrantRoleResponse>("UserGrantRole", "user/grant");
  routes.change<AuthUserRevokeRoleRequest, AuthUserRevokeRoleResponse>("UserRevokeRole", "user/revoke");
  routes.query<AuthRoleListRequest, AuthRoleListResponse>("RoleList", "role/list");
  routes.query<AuthRoleGetRequest, AuthRoleGetResponse>("RoleGet", "role/get");
  routes.change<AuthRoleAddRequest, AuthRoleAddResponse>("RoleAdd", "role/add");
  routes.change<AuthRoleDeleteRequest, AuthRoleDeleteResponse>("RoleDelete", "role/delete");
  routes.change<AuthRoleGrantPermissionRequest, AuthRoleGrantPermissionResponse>("RoleGrantPermission", "role/grant");
  routes.change<AuthRoleRevokePermissionRequest, AuthRoleRevokePermissionResponse>("RoleRevokePermission",
                                                                                   "role/revoke");
}

}  // namespace rpc
