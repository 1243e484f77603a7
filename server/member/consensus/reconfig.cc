#include "member/consensus/reconfig.h"

#include <algorithm>

namespace member {
namespace {

using conclavepb::MembershipChange;

size_t majority(size_t voters) { return voters / 2 + 1; }

const apply::Member* find(const ReconfigView& view, uint64_t id) {
  for (const apply::Member& member : view.members) {
    if (member.id == id) return &member;
  }
  return nullptr;
}

const raft::MemberProgress* progress_of(const ReconfigView& view, uint64_t id) {
  for (const raft::MemberProgress& progress : view.progress) {
    if (progress.id == id) return &progress;
  }
  return nullptr;
}

bool is_active(const ReconfigView& view, uint64_t id) {
  const auto* progress = progress_of(view, id);
  return id == view.self || (progress != nullptr && progress->recently_active);
}

bool is_healthy(const ReconfigView& view, uint64_t id) {
  return id == view.self || (is_active(view, id) && progress_of(view, id)->steady_ticks >= view.steady_ticks_min);
}

struct Voters {
  size_t all = 0;
  size_t started = 0;  // a member that has a name has told it itself
  size_t healthy = 0;
};

Voters voters_without(const ReconfigView& view, uint64_t except) {
  Voters voters;
  for (const apply::Member& member : view.members) {
    if (member.is_learner || member.id == except) continue;
    ++voters.all;
    if (!member.name.empty()) ++voters.started;
    if (is_healthy(view, member.id)) ++voters.healthy;
  }
  return voters;
}

// Also refused when applied; asked for first, as in etcd's answers, whatever else is wrong.
bool has_url_of(const ReconfigView& view, const MembershipChange& change) {
  for (const apply::Member& member : view.members) {
    const auto& urls = change.peer_urls();
    if (std::find_first_of(urls.begin(), urls.end(), member.peer_urls.begin(), member.peer_urls.end()) != urls.end()) {
      return true;
    }
  }
  return false;
}

// The member list must fit into a snapshot's manifest and, several times, into a peer handshake. A list that is too
// long already may still shrink.
Status check_url_bytes(const ReconfigView& view, const MembershipChange& change) {
  constexpr size_t kUrlBytesMax = 64 << 10;
  size_t before = 0;
  size_t after = 0;
  for (const std::string& url : change.peer_urls()) after += url.size();
  for (const apply::Member& member : view.members) {
    for (const std::string& url : member.peer_urls) {
      before += url.size();
      if (member.id != change.id()) after += url.size();
    }
  }
  if (after <= std::max(before, kUrlBytesMax)) return {};
  return ::fail(Code::kInvalidArgument, "etcdserver: the peer URLs of all members together would exceed 64 KiB");
}

Status check_add(const ReconfigView& view, const MembershipChange& change) {
  if (change.id() == raft::kNobody) return ::fail(Code::kInvalidArgument, kErrorNoMemberId);
  if (has_url_of(view, change)) return ::fail(Code::kFailedPrecondition, apply::kErrorPeerUrlExists);
  const auto learners =
      std::count_if(view.members.begin(), view.members.end(), [](const auto& member) { return member.is_learner; });
  if (change.is_learner() && static_cast<size_t>(learners) >= view.learners_max) {
    return ::fail(Code::kFailedPrecondition, kErrorTooManyLearners);
  }
  if (!view.strict) return {};
  const Voters now = voters_without(view, raft::kNobody);
  // The first member of a cluster that has not said its name yet may still add others.
  const bool is_first = now.all == 1 && now.started == 1;
  if (!change.is_learner() && !is_first && now.started < majority(now.all + 1)) {
    return ::fail(Code::kFailedPrecondition, kErrorNotEnoughStarted);
  }
  // Nobody knows yet whether the new one will be up. As in etcd a learner counts like the voter that it is to become.
  if (now.all > 1 && now.healthy < majority(now.all + 1)) return ::fail(Code::kUnavailable, kErrorUnhealthy);
  return {};
}

Status check_remove(const ReconfigView& view, const MembershipChange& change) {
  const apply::Member* leaving = find(view, change.id());
  if (!view.strict || leaving == nullptr || leaving->is_learner) return {};
  const Voters left = voters_without(view, change.id());
  // One that never started, or is down, may always go: that can only help.
  if (left.started < majority(left.all)) return ::fail(Code::kFailedPrecondition, kErrorNotEnoughStarted);
  if (!is_active(view, change.id())) return {};
  if (left.healthy < majority(left.all)) return ::fail(Code::kUnavailable, kErrorUnhealthy);
  return {};
}

Status check_promote(const ReconfigView& view, const MembershipChange& change) {
  const apply::Member* learner = find(view, change.id());
  if (learner == nullptr || !learner->is_learner) return {};  // refused when applied
  const auto* progress = progress_of(view, change.id());
  if (progress == nullptr ||
      static_cast<double>(progress->match) < kLearnerInSync * static_cast<double>(view.last_index)) {
    return ::fail(Code::kFailedPrecondition, kErrorLearnerNotReady);
  }
  if (!view.strict) return {};
  const Voters now = voters_without(view, raft::kNobody);
  const bool started = !learner->name.empty();
  if (now.started + (started ? 1 : 0) < majority(now.all + 1)) {
    return ::fail(Code::kFailedPrecondition, kErrorNotEnoughStarted);
  }
  return {};
}

}  // namespace

Status check_reconfig(const MembershipChange& change, const ReconfigView& view) {
  TRY(check_url_bytes(view, change));
  switch (change.kind()) {
    case MembershipChange::ADD:
      return check_add(view, change);
    case MembershipChange::REMOVE:
      return check_remove(view, change);
    case MembershipChange::PROMOTE:
      return check_promote(view, change);
    default:
      return {};
  }
}

}  // namespace member
