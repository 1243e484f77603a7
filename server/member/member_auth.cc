// A member's part in authentication: tokens from the log, and keeping format 2 away from members that cannot read it.
#include <algorithm>

#include "auth/change.h"
#include "base/text.h"
#include "member/member_of.h"

namespace member {
namespace {

std::string describe_member(const apply::Member& member) {
  const std::string id = hex_text(member.id);
  return member.name.empty() ? id : id + " (" + member.name + ")";
}

}  // namespace

void MemberOf::connect_auth() {
  applier_->on_login([this](const apply::Login& login) {
    // The wall clock only keeps a replayed log from reviving old tokens.
    const Time age = world_.clock.wall() - std::chrono::milliseconds(login.wall_ms);
    sessions_.add(login.token_digest, login.identity, world_.clock.monotonic(), age);
  });
  if (!network_) return;
  const auto exclude_old_peers = [this](const auth::State& state) {
    if (state.in_use()) network_->require_format(Network::kFormatAuth);
  };
  exclude_old_peers(*auth().state());
  auth_subscription_.emplace(auth(), exclude_old_peers);
}

Status MemberOf::check_peers_support_auth() const {
  for (const apply::Member& member : applier_->members()) {
    if (member.id == member_id()) continue;
    const uint16_t format = network_ ? network_->peer_format(member.id) : 0;
    if (format >= Network::kFormatAuth) continue;
    return ::fail(Code::kFailedPrecondition,
                  "etcdserver: cannot change users, roles or authentication until every member is upgraded: member " +
                      describe_member(member) +
                      (format == 0 ? " has not connected, so its release is unknown; start or remove it"
                                   : " runs a release without authentication; upgrade it"));
  }
  return {};
}

// The first effective change commits the cluster to format 2. A change that fails or has no effect stays out of the
// log, so it works in a mixed cluster and leaves the data readable by older releases.
void MemberOf::propose_first_auth_change(conclavepb::Entry command, Done done, Wanted wanted) {
  linearize([this, command = std::move(command), done = std::move(done), wanted = std::move(wanted)](Status current) {
    if (!current) return done(::fail(std::move(current.error())));
    if (const auth::StatePtr state = auth().state(); !state->in_use()) {
      const auto next = auth::apply_change(state, command.auth_change());
      if (!next) return done(::fail(next.error()));
      if (*next == state) return done(apply::Message{});
      if (Status supported = check_peers_support_auth(); !supported) return done(::fail(supported.error()));
    }
    propose_entry(command, done, wanted);
  });
}

}  // namespace member
