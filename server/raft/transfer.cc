// Leadership transfer (dissertation, 3.10), on request or because the leader is unfit.
#include <tuple>

#include "raft/node.h"

namespace raft {

Status Node::transfer_leadership(uint64_t to) {
  if (role_ != Role::kLeader) return fail(Code::kFailedPrecondition, "etcdserver: not leader");
  if (to == config_.id) return {};
  if (to == kNobody) {
    to = best_successor(0);
  } else if (!membership_.is_voter(to) || is_barred(to)) {
    to = kNobody;
  }
  if (to == kNobody) return fail(Code::kFailedPrecondition, "etcdserver: bad leader transferee");
  if (to != transfer_to_) begin_transfer(to, 0);
  return {};
}

// The successor syncs its last entries and then its vote, each possibly behind another sync.
void Node::begin_transfer(uint64_t to, uint64_t commit_ticks) {
  transfer_to_ = to;
  transfer_until_ = now_ + config_.election_ticks + 4 * commit_ticks;
  progress_.at(to).probe_sent = false;  // what it lacks goes out now
  continue_transfer();
}

// Called whenever the target may have everything, and again with the heartbeats: the message may be lost.
void Node::continue_transfer() {
  if (transfer_to_ == kNobody || progress_.at(transfer_to_).match < log_.last_index()) return;
  messages_now_.push_back(message_to(transfer_to_, MessageType::kTimeoutNow));
}

bool Node::could_succeed(uint64_t voter) const {
  if (voter == config_.id || is_barred(voter)) return false;
  const Progress& progress = progress_.at(voter);
  return is_recently_active(progress) && progress.state != Progress::State::kSnapshot;
}

// Of the voters that have `match_min`, prefers a prompt one, then one that was not tried last, then the longest log.
uint64_t Node::best_successor(uint64_t match_min) const {
  uint64_t best = kNobody;
  const auto rank = [&](uint64_t id) {
    const Progress& progress = progress_.at(id);
    return std::tuple(pace_.unfit_to_lead && pace_.is_outpaced_by(progress.delay_ticks),
                      progress.delay_ticks < config_.election_ticks, id != last_successor_, progress.match);
  };
  for (const uint64_t voter : membership_.voters) {
    if (!could_succeed(voter) || progress_.at(voter).match < match_min) continue;
    if (best == kNobody || rank(voter) > rank(best)) best = voter;
  }
  return best;
}

std::optional<uint64_t> Node::peer_delay_ticks() const {
  if (leader_ == kNobody) return std::nullopt;
  if (role_ != Role::kLeader) return leader_delay_ticks_;
  std::optional<uint64_t> lowest;
  for (const uint64_t voter : membership_.voters) {
    if (could_succeed(voter)) lowest = std::min(progress_.at(voter).delay_ticks, lowest.value_or(UINT64_MAX));
  }
  return lowest;
}

void Node::tick_transfer() {
  if (now_ >= transfer_until_) transfer_to_ = kNobody;
  const bool barred = is_barred(config_.id);
  if (!pace_.unfit_to_lead) forget_trials();
  if (transfer_to_ != kNobody || (!pace_.unfit_to_lead && !barred)) return;
  const uint64_t to = best_successor(std::max(commit_, trial_ && !barred ? trial_->index : 0));
  if (to == kNobody) return;
  // If all members are slow, an election only adds to the delay.
  if (!barred && !pace_.is_outpaced_by(progress_.at(to).delay_ticks)) return;
  const std::optional<uint64_t> commit_ticks = barred ? 0 : try_commit();
  if (!commit_ticks) return;
  last_successor_ = to;
  begin_transfer(to, *commit_ticks);
}

// No lease is renewed during an election. That takes a few syncs of a quorum, possibly with this member in it, and so
// does a commit. Returns the duration of one that has just ended, if it is short or a fraction of this leader's delay.
std::optional<uint64_t> Node::try_commit() {
  constexpr uint64_t kCommitsPerDelayMin = 10;
  const uint64_t took_max = std::max<uint64_t>(config_.election_ticks / 2, pace_.delay_ticks / kCommitsPerDelayMin);
  if (!trial_) {
    const bool waits_for_own_log =
        commit_ <= durable_ && !hand_overs_.empty() && now_ - hand_overs_.front().tick > took_max;
    if (waits_for_own_log || now_ < next_trial_) return std::nullopt;  // another entry would only add to its work
    append_own(EntryType::kCommand, std::make_shared<const Bytes>());
    trial_ = {.index = log_.last_index(), .tick = now_};
  }
  if (commit_ < trial_->index) return std::nullopt;
  const uint64_t took = now_ - trial_->tick - 1;  // whole ticks
  trial_.reset();
  if (took <= took_max) return took;
  // When the delay may have grown enough.
  next_trial_ =
      now_ + std::min(kCommitsPerDelayMin * took - pace_.delay_ticks, kCommitsPerDelayMin * config_.election_ticks);
  return std::nullopt;
}

void Node::forget_trials() {
  trial_.reset();
  next_trial_ = 0;
}

// A member that is unfit only because of earlier delays accepts the leader's choice.
void Node::on_timeout_now() {
  const bool outpaces_leader = Pace{.delay_ticks = leader_delay_ticks_}.is_outpaced_by(pace_.recent_delay_ticks);
  if (may_campaign(outpaces_leader || pace_.delay_ticks < config_.election_ticks)) campaign(true);
}

}  // namespace raft
