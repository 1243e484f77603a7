#include "conclave/auth.h"

#include <algorithm>
#include <array>
#include <utility>

#include "client/core.h"
#include "codec/codec.h"
#include "conclave/text.h"

namespace conclave {
inline namespace v1 {

namespace {

using internal::Json;

constexpr std::array<std::string_view, 3> kAccessNames = {"READ", "WRITE", "READWRITE"};
constexpr std::string_view kZeroByte("\0", 1);  // the smallest key; as a range end, no upper limit

Result<internal::Reply> read_auth(const Client& client, const char* path, const Result<Json>& body,
                                  const CallOptions& call) {
  return internal::Access::core(client).call(
      json_request(internal::method::administrative(path), body, internal::Effect::kNone), call);
}

// Even a grant is not retried: a late repetition could undo another administrator's revocation.
Status change_auth(const Client& client, const char* path, const Result<Json>& body, const CallOptions& call) {
  auto reply = internal::Access::core(client).call(
      json_request(internal::method::administrative(path), body, internal::Effect::kOnce), call);
  if (!reply) return fail(std::move(reply.error()));
  return {};
}

Result<Json> with_field(Result<Json> body, const char* field, Json value) {
  if (body) body->set(field, std::move(value));
  return body;
}

Result<Json> with_text(Result<Json> body, const char* field, std::string_view text, const char* if_empty) {
  if (body && text.empty()) return fail(Code::kInvalidArgument, if_empty);
  return with_field(std::move(body), field, text);
}

Result<Json> user_body(const char* field, std::string_view user) {
  return with_text(Json::object(), field, user, "the user name is empty");
}

Result<Json> with_role(Result<Json> body, const char* field, std::string_view role) {
  return with_text(std::move(body), field, role, "the role name is empty");
}

Result<Json> role_body(const char* field, std::string_view role) { return with_role(Json::object(), field, role); }

Result<Json> password_body(std::string_view user, std::string_view password) {
  return with_text(user_body("name", user), "password", password,
                   "the password is empty; create a user who needs none with add_user_without_password");
}

Json encode_auth_range(const AuthRange& range) {
  return Json::object()
      .set("key", internal::base64_encode(range.key))
      .set("range_end", internal::base64_encode(range.range_end));
}

Result<AuthPermission> decode_permission(const Json& json) {
  auto key = internal::base64_decode(json["key"].text());
  auto range_end = internal::base64_decode(json["range_end"].text());
  const std::string_view type = json.has("permType") ? std::string_view(json["permType"].text()) : kAccessNames[0];
  const auto index = static_cast<std::size_t>(std::ranges::find(kAccessNames, type) - kAccessNames.begin());
  if (!key || !range_end || index == kAccessNames.size())
    return fail(Code::kInternal, "the server's response has a malformed permission");
  return AuthPermission{.access = static_cast<AuthAccess>(index),
                        .range = {.key = std::move(*key), .range_end = std::move(*range_end)}};
}

Result<std::vector<std::string>> names_in(Result<internal::Reply> reply, const char* field) {
  if (!reply) return fail(std::move(reply.error()));
  return internal::decode_texts(reply->json[field]);
}

}  // namespace

AuthRange AuthRange::single(std::string key) { return {.key = std::move(key)}; }

AuthRange AuthRange::prefix(std::string prefix) {
  if (prefix.empty()) return from({});
  std::string range_end = prefix_end(prefix);
  return {.key = std::move(prefix), .range_end = std::move(range_end)};
}

AuthRange AuthRange::from(std::string key) {
  return {.key = key.empty() ? std::string(kZeroByte) : std::move(key), .range_end = std::string(kZeroByte)};
}

Status AuthAdmin::enable(CallOptions call) const {
  return change_auth(client_, "/v3/auth/enable", Json::object(), call);
}

Status AuthAdmin::disable(CallOptions call) const {
  return change_auth(client_, "/v3/auth/disable", Json::object(), call);
}

Result<AuthStatus> AuthAdmin::status(CallOptions call) const {
  auto reply = read_auth(client_, "/v3/auth/status", Json::object(), call);
  if (!reply) return fail(std::move(reply.error()));
  return AuthStatus{.enabled = reply->json["enabled"].boolean(),
                    .revision = reply->json["authRevision"].unsigned_integer()};
}

Status AuthAdmin::add_user(std::string_view user, std::string_view password, CallOptions call) const {
  return change_auth(client_, "/v3/auth/user/add", password_body(user, password), call);
}

Status AuthAdmin::add_user_without_password(std::string_view user, CallOptions call) const {
  return change_auth(client_, "/v3/auth/user/add",
                     with_field(user_body("name", user), "options", Json::object().set("no_password", true)), call);
}

Status AuthAdmin::change_password(std::string_view user, std::string_view password, CallOptions call) const {
  return change_auth(client_, "/v3/auth/user/changepw", password_body(user, password), call);
}

Status AuthAdmin::delete_user(std::string_view user, CallOptions call) const {
  return change_auth(client_, "/v3/auth/user/delete", user_body("name", user), call);
}

Result<std::vector<std::string>> AuthAdmin::users(CallOptions call) const {
  return names_in(read_auth(client_, "/v3/auth/user/list", Json::object(), call), "users");
}

Status AuthAdmin::grant_role(std::string_view user, std::string_view role, CallOptions call) const {
  return change_auth(client_, "/v3/auth/user/grant", with_role(user_body("user", user), "role", role), call);
}

Status AuthAdmin::revoke_role(std::string_view user, std::string_view role, CallOptions call) const {
  return change_auth(client_, "/v3/auth/user/revoke", with_role(user_body("name", user), "role", role), call);
}

Result<std::vector<std::string>> AuthAdmin::roles_of(std::string_view user, CallOptions call) const {
  return names_in(read_auth(client_, "/v3/auth/user/get", user_body("name", user), call), "roles");
}

Status AuthAdmin::add_role(std::string_view role, CallOptions call) const {
  return change_auth(client_, "/v3/auth/role/add", role_body("name", role), call);
}

Status AuthAdmin::delete_role(std::string_view role, CallOptions call) const {
  return change_auth(client_, "/v3/auth/role/delete", role_body("role", role), call);
}

Result<std::vector<std::string>> AuthAdmin::roles(CallOptions call) const {
  return names_in(read_auth(client_, "/v3/auth/role/list", Json::object(), call), "roles");
}

Status AuthAdmin::grant_permission(std::string_view role, const AuthPermission& permission, CallOptions call) const {
  const AuthRange& range = permission.range;
  const auto access = static_cast<std::size_t>(permission.access);
  if (access >= kAccessNames.size()) return fail(Code::kInvalidArgument, "cannot grant a permission: unknown access");
  if (range.key.empty())
    return fail(Code::kInvalidArgument,
                "cannot grant a permission: the key is empty; AuthRange::prefix(\"\") covers all keys");
  if (!range.range_end.empty() && range.range_end != kZeroByte && range.range_end <= range.key)
    return fail(Code::kInvalidArgument, "cannot grant a permission: range_end must be greater than key");
  return change_auth(
      client_, "/v3/auth/role/grant",
      with_field(role_body("name", role), "perm", encode_auth_range(range).set("permType", kAccessNames.at(access))),
      call);
}

Status AuthAdmin::revoke_permission(std::string_view role, const AuthRange& range, CallOptions call) const {
  return change_auth(client_, "/v3/auth/role/revoke", with_role(encode_auth_range(range), "role", role), call);
}

Result<std::vector<AuthPermission>> AuthAdmin::permissions_of(std::string_view role, CallOptions call) const {
  auto reply = read_auth(client_, "/v3/auth/role/get", role_body("role", role), call);
  if (!reply) return fail(std::move(reply.error()));
  std::vector<AuthPermission> permissions;
  for (const Json& item : reply->json["perm"].items()) {
    auto permission = decode_permission(item);
    if (!permission) return fail(std::move(permission.error()));
    permissions.push_back(std::move(*permission));
  }
  return permissions;
}

}  // namespace v1
}  // namespace conclave
