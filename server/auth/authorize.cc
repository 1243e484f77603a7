#include "auth/authorize.h"

#include <algorithm>

#include "auth/errors.h"

namespace auth {
namespace {

// A token ends when its user is deleted or gets a new password, and when authentication is disabled. Changes to other
// users and to roles leave it valid.
bool token_is_current(const State& state, const User* user, uint64_t issued) {
  return user != nullptr && issued >= user->credential_revision() && issued >= state.stored().disabled_revision() &&
         issued <= state.revision();
}

// The grants of several roles may cover a range together.
bool covers(const State& state, const User& user, const Demand::Keys& keys) {
  const std::string_view smallest("\0", 1);
  const bool unbounded = keys.range_end == smallest;
  for (std::string_view next = keys.key.empty() ? smallest : keys.key;;) {
    const Interval* granted = state.granted(user, keys.access, next);
    if (granted == nullptr) return false;
    if (!granted->end || (!unbounded && keys.range_end <= *granted->end)) return true;
    next = *granted->end;
  }
}

// Skips from grant to grant, so the cost does not grow with the number of attached keys.
bool covers(const State& state, const User& user, const Demand::Lease& lease, const LeaseKeys& leases) {
  for (auto key = leases.first_key(lease.id, ""); key;) {
    const Interval* granted = state.granted(user, lease.access, *key);
    if (granted == nullptr) return false;
    if (!granted->end) break;
    key = leases.first_key(lease.id, *granted->end);
  }
  return true;
}

bool permits(const State& state, const User& user, const Demand& demand, const LeaseKeys& leases) {
  if (has_role(user, kRoot)) return true;
  if (demand.level == Demand::Level::kRoot) return false;
  if (demand.user && *demand.user != user.name()) return false;
  if (demand.role && !has_role(user, *demand.role)) return false;
  if (demand.read_all_leases) {
    for (const int64_t id : leases.ids()) {
      if (!covers(state, user, {Access::kRead, id}, leases)) return false;
    }
  }
  return std::ranges::all_of(demand.keys, [&](const auto& keys) { return covers(state, user, keys); }) &&
         std::ranges::all_of(demand.leases, [&](const auto& lease) { return covers(state, user, lease, leases); });
}

}  // namespace

Status authorize(const State& state, const Identity& caller, const Demand& demand, const LeaseKeys& leases) {
  if (!state.enabled() || demand.level == Demand::Level::kAnyone) return {};
  if (caller.user.empty()) return kUserEmpty();
  const User* user = state.user(caller.user);
  if (caller.revision != 0 && !token_is_current(state, user, caller.revision)) return kInvalidToken();
  if (user == nullptr || !permits(state, *user, demand, leases)) return kPermissionDenied();
  return {};
}

}  // namespace auth
