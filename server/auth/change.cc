#include "auth/change.h"

#include <algorithm>
#include <string>
#include <tuple>

#include "auth/errors.h"

namespace auth {
namespace {

using conclavepb::AuthChange;

// Appends an element and moves it to `position`.
template <class List, class Position>
auto& insert_at(List& list, Position position) {
  const auto index = static_cast<int>(position - list.begin());
  list.Add();
  for (int i = list.size() - 1; i > index; --i) list.SwapElements(i, i - 1);
  return *list.Mutable(index);
}

bool remove_role(User& user, const std::string& role) {
  const auto at = std::find(user.roles().begin(), user.roles().end(), role);
  if (at == user.roles().end()) return false;
  user.mutable_roles()->erase(at);
  return true;
}

bool is_valid(const authpb::Permission& permission) {
  const Interval keys = Interval::of(permission.key(), permission.range_end());
  return authpb::Permission::Type_IsValid(permission.permtype()) && !keys.begin.empty() &&
         (!keys.end || keys.begin < *keys.end);
}

// Edits a copy of the state. Each step returns whether it changed anything.
class Editor {
 public:
  Editor(const State& before, const AuthChange& change) : before_(before), change_(change), next_(before.stored()) {
    // As in etcd, enabling is the one change that keeps the revision.
    if (change.kind() != AuthChange::ENABLE) next_.set_revision(before.revision() + 1);
  }

  Result<bool> run() {
    switch (change_.kind()) {
      case AuthChange::ENABLE:
        return enable();
      case AuthChange::DISABLE:
        return disable();
      case AuthChange::ADD_USER:
        return add_user();
      case AuthChange::DELETE_USER:
        return delete_user();
      case AuthChange::CHANGE_PASSWORD:
        return change_password();
      case AuthChange::GRANT_ROLE:
        return grant_role();
      case AuthChange::REVOKE_ROLE:
        return revoke_role();
      case AuthChange::ADD_ROLE:
        return add_role();
      case AuthChange::DELETE_ROLE:
        return delete_role();
      case AuthChange::GRANT_PERMISSION:
        return grant_permission();
      case AuthChange::REVOKE_PERMISSION:
        return revoke_permission();
      default:
        return kInvalidChange();
    }
  }
  conclavepb::StoredAuth take() { return std::move(next_); }

 private:
  auto user_position() { return position_of(*next_.mutable_users(), change_.user()); }
  auto role_position() { return position_of(*next_.mutable_roles(), change_.role()); }
  bool user_exists() const { return before_.user(change_.user()) != nullptr; }
  bool role_exists() const { return before_.role(change_.role()) != nullptr; }

  // Permissions are sorted by key and range end.
  auto permission_position(Role& role) const {
    return std::lower_bound(role.mutable_permissions()->begin(), role.mutable_permissions()->end(),
                            change_.permission(), [](const authpb::Permission& a, const authpb::Permission& b) {
                              return std::tie(a.key(), a.range_end()) < std::tie(b.key(), b.range_end());
                            });
  }
  bool has_same_keys(const authpb::Permission& other) const {
    return other.key() == change_.permission().key() && other.range_end() == change_.permission().range_end();
  }

  Result<bool> enable() {
    const User* root = before_.user(kRoot);
    if (root == nullptr) return kNoRootUser();
    if (!has_role(*root, kRoot)) return kNoRootRole();
    next_.set_enabled(true);
    return !before_.enabled();
  }

  Result<bool> disable() {
    next_.set_enabled(false);
    next_.set_disabled_revision(next_.revision());
    return before_.enabled();
  }

  void set_password(User& user) const {
    if (!user.no_password()) user.set_password_hash(change_.password_hash());
    user.set_credential_revision(next_.revision());
  }

  Result<bool> add_user() {
    if (change_.user().empty()) return kUserEmpty();
    if (change_.user().size() > kNameBytesMax) return kNameTooLong();
    if (user_exists()) return kUserExists();
    User& user = insert_at(*next_.mutable_users(), user_position());
    user.set_name(change_.user());
    user.set_no_password(change_.no_password());
    set_password(user);
    return true;
  }

  Result<bool> delete_user() {
    if (before_.enabled() && change_.user() == kRoot) return kInvalidChange();
    if (!user_exists()) return kUserNotFound();
    next_.mutable_users()->erase(user_position());
    return true;
  }

  Result<bool> change_password() {
    if (!user_exists()) return kUserNotFound();
    if (user_position()->no_password()) {
      return ::fail(Code::kFailedPrecondition,
                    "etcdserver: cannot change the password of a user that was created without one; delete the user "
                    "and add it again");
    }
    set_password(*user_position());
    return true;
  }

  Result<bool> grant_role() {
    if (!user_exists()) return kUserNotFound();
    if (change_.role() != kRoot && !role_exists()) return kRoleNotFound();
    if (has_role(*user_position(), change_.role())) return false;
    auto& roles = *user_position()->mutable_roles();
    insert_at(roles, std::lower_bound(roles.begin(), roles.end(), change_.role())) = change_.role();
    return true;
  }

  Result<bool> revoke_role() {
    if (before_.enabled() && change_.user() == kRoot && change_.role() == kRoot) return kInvalidChange();
    if (!user_exists()) return kUserNotFound();
    if (!remove_role(*user_position(), change_.role())) return kRoleNotGranted();
    return true;
  }

  Result<bool> add_role() {
    if (change_.role().empty()) return kRoleEmpty();
    if (change_.role().size() > kNameBytesMax) return kNameTooLong();
    if (role_exists()) return kRoleExists();
    insert_at(*next_.mutable_roles(), role_position()).set_name(change_.role());
    return true;
  }

  Result<bool> delete_role() {
    if (before_.enabled() && change_.role() == kRoot) return kInvalidChange();
    if (!role_exists()) return kRoleNotFound();
    next_.mutable_roles()->erase(role_position());
    for (User& user : *next_.mutable_users()) remove_role(user, change_.role());
    return true;
  }

  Result<bool> grant_permission() {
    if (!change_.has_permission()) return kPermissionNotGiven();
    if (!is_valid(change_.permission())) return kInvalidChange();
    if (!role_exists()) return kRoleNotFound();
    Role& role = *role_position();
    const auto at = permission_position(role);
    const bool present = at != role.mutable_permissions()->end() && has_same_keys(*at);
    // Copied by field, so that a client's unknown fields are not stored.
    authpb::Permission& permission = present ? *at : insert_at(*role.mutable_permissions(), at);
    permission.set_permtype(change_.permission().permtype());
    permission.set_key(change_.permission().key());
    permission.set_range_end(change_.permission().range_end());
    return true;
  }

  Result<bool> revoke_permission() {
    if (!role_exists()) return kRoleNotFound();
    Role& role = *role_position();
    const auto at = permission_position(role);
    if (at == role.mutable_permissions()->end() || !has_same_keys(*at)) return kPermissionNotGranted();
    role.mutable_permissions()->erase(at);
    return true;
  }

  const State& before_;
  const AuthChange& change_;
  conclavepb::StoredAuth next_;
};

bool adds_data(AuthChange::Kind kind) {
  return kind == AuthChange::ADD_USER || kind == AuthChange::ADD_ROLE || kind == AuthChange::GRANT_ROLE ||
         kind == AuthChange::GRANT_PERMISSION;
}

}  // namespace

Result<StatePtr> apply_change(const StatePtr& state, const AuthChange& change) {
  Editor editor(*state, change);
  TRY_ASSIGN(const bool changed, editor.run());
  if (!changed) return state;
  conclavepb::StoredAuth next = editor.take();
  // Other changes add a few bytes at most, and a full state must not prevent a password change or a revocation.
  if (adds_data(change.kind()) && next.ByteSizeLong() > kStateBytesMax) {
    return ::fail(Code::kFailedPrecondition,
                  "etcdserver: users, roles and permissions would exceed 4 MiB; delete unused ones first");
  }
  return std::make_shared<const State>(std::move(next));
}

}  // namespace auth
