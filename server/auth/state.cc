#include "auth/state.h"

namespace auth {
namespace {

KeyRanges ranges_of(const Role& role, authpb::Permission::Type type) {
  std::vector<Interval> intervals;
  for (const authpb::Permission& permission : role.permissions()) {
    if (permission.permtype() == type || permission.permtype() == authpb::Permission::READWRITE) {
      intervals.push_back(Interval::of(permission.key(), permission.range_end()));
    }
  }
  return KeyRanges(std::move(intervals));
}

}  // namespace

Result<StatePtr> State::parse(std::string_view bytes) {
  conclavepb::StoredAuth stored;
  if (!stored.ParseFromArray(bytes.data(), static_cast<int>(bytes.size()))) {
    return ::fail(Code::kDataLoss, "cannot read the stored users and roles: the data is corrupt");
  }
  if (bytes.empty()) stored.set_revision(1);
  return std::make_shared<const State>(std::move(stored));
}

State::State(conclavepb::StoredAuth stored) : stored_(std::move(stored)) {
  for (const Role& role : stored_.roles()) {
    grants_.push_back({ranges_of(role, authpb::Permission::READ), ranges_of(role, authpb::Permission::WRITE)});
  }
}

const User* State::user(std::string_view name) const {
  const auto at = position_of(stored_.users(), name);
  return at != stored_.users().end() && at->name() == name ? &*at : nullptr;
}

const Role* State::role(std::string_view name) const {
  const auto at = position_of(stored_.roles(), name);
  return at != stored_.roles().end() && at->name() == name ? &*at : nullptr;
}

const Interval* State::granted(const User& user, Access access, std::string_view key) const {
  for (const std::string& name : user.roles()) {
    const auto at = position_of(stored_.roles(), name);
    if (at == stored_.roles().end() || at->name() != name) continue;
    const Grants& grants = grants_[static_cast<size_t>(at - stored_.roles().begin())];
    if (const Interval* found = (access == Access::kRead ? grants.read : grants.write).find(key)) return found;
  }
  return nullptr;
}

bool has_role(const User& user, std::string_view role) {
  return std::binary_search(user.roles().begin(), user.roles().end(), role);
}

}  // namespace auth
