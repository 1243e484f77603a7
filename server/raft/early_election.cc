// Replaces a crashed leader without waiting for the election timeout.
//
// A follower whose connections to the leader were closed suspects a crash. It stays a follower and keeps using that
// leader, but it grants pre-votes and polls the other voters for theirs. Voters that still have the leader ignore the
// poll, so a term begins only if a majority has lost it. A heartbeat ends the suspicion. An append does not: it uses
// another connection and may have been sent before the crash.
//
// All survivors poll at about the same time. Three rules keep them from obstructing each other:
//
// - A member grants its pre-vote only to one that outranks it (a more recent log, then a lower ID), and stops polling.
// - A candidate that cannot win, or is opposed and makes no progress, withdraws and polls again.
// - No member backs two terms at once. A candidate and its voters ignore polls until it has withdrawn, and a member
//   that granted a pre-vote refuses to vote in an earlier term. Otherwise the later term could depose a leader that was
//   just elected, whose followers would then ignore all candidates for an election timeout.
//
// This affects only when elections begin. After one election timeout the ordinary rules apply again.
#include <algorithm>

#include "raft/node.h"
#include "raft/quorum.h"

namespace raft {

bool Node::disconnected(uint64_t peer) {
  if (early_ || role_ != Role::kFollower || leader_ == kNobody || peer != leader_) return false;
  early_ = EarlyElection{.until = now_ + config_.election_ticks, .suspect = peer};
  support(config_.id);
  return true;
}

void Node::support(uint64_t member) {
  if (!early_) return;
  early_->supported = member;
  early_->last_index = log_.last_index();
  early_->awaits_result = false;
  early_->poll_due = member == config_.id;
  early_->grants.clear();
}

void Node::await_result() {
  if (!early_) return;
  support(vote_);
  early_->awaits_result = true;
  early_->poll_due = false;
}

void Node::withdraw() {
  become_follower(term_, kNobody);
  support(config_.id);
}

void Node::tick_early_election() {
  if (early_ && now_ >= early_->until) early_.reset();
  if (!early_ || early_->supported != config_.id) return;
  if (role_ == Role::kFollower) {
    early_->poll_due = true;
    return;
  }
  const bool opposed = std::ranges::any_of(votes_, [](const auto& vote) { return !vote.second; });
  if (opposed && ticks_ > config_.heartbeat_ticks) withdraw();
}

void Node::poll_if_due() {
  if (!early_) return;
  // A late append from the leader may have made this member the better candidate.
  if (early_->supported != config_.id && early_->last_index != log_.last_index()) support(config_.id);
  if (!early_->poll_due || !may_campaign()) return;
  early_->poll_due = false;
  // Earlier grants are discarded, because those voters may have heard from the leader again.
  early_->grants = {config_.id};
  for (const uint64_t voter : membership_.voters) {
    if (voter != config_.id) ask_for_vote(voter, MessageType::kPreVote, false);
  }
}

// A poll from the candidate itself shows that it has withdrawn.
bool Node::ignores_poll(const Message& request) const {
  return early_ && early_->awaits_result && request.term > term_ && request.from != vote_;
}

bool Node::wins_tie_against(const Message& request) const {
  const bool same_log = request.log_index == log_.last_index() && request.log_term == log_.last_term();
  return early_ && same_log && config_.id < request.from && may_campaign();
}

void Node::answered_poll(const Message& request, bool granted) {
  if (!early_ || request.term <= term_) return;
  if (!granted) return outranked(request);
  support(request.from);
  early_->granted_term = std::max(early_->granted_term, request.term);
}

void Node::outranked(const Message& request) {
  if (!early_) return;
  if (early_->supported == request.from || early_->supported == kNobody) {
    support(config_.id);
  } else if (!early_->grants.empty()) {
    ask_for_vote(request.from, MessageType::kPreVote, false);  // it may have ignored the poll
  }
}

void Node::on_poll_response(const Message& response) {
  if (!early_ || early_->grants.empty() || response.reject || response.term != term_ + 1) return;
  if (response.from == early_->suspect) early_->suspect = kNobody;  // it has restarted
  if (membership_.is_voter(response.from)) early_->grants.insert(response.from);
  if (tally(membership_.voters.size(), early_->grants.size(), 0) == Tally::kWon && may_campaign()) campaign(false);
}

}  // namespace raft
