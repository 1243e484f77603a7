// Terms, votes and roles (paper, 5.2 and 5.4.1; dissertation, 4.2.3 and 9.6).
//
// An election takes the candidate's sync and then the voters', which can be longer than any timeout. It still ends,
// because a later term cannot begin while a needed vote is being synced:
//
// - A member ignores pre-vote requests until its term and vote are durable. Its timeout starts then, and is longer if
//   that was slow. Otherwise two rivals could agree on the next term while the deciding vote is being synced.
// - A candidate whose timeout has passed asks for pre-votes, but keeps counting the votes of its current term.
// - A member that grants a first request for a pre-vote stops asking until its next timeout. Otherwise two members that
//   wait for the same slow voter would campaign together each time, and split the vote.
#include <algorithm>
#include <utility>

#include "base/check.h"
#include "raft/node.h"
#include "raft/quorum.h"

namespace raft {

void Node::reset_election_timer() {
  ticks_ = 0;
  election_timeout_ticks_ = config_.election_ticks + random_.next() % config_.election_ticks;
}

// The voters' disks may be as slow, and busy with another sync. A long sync counts in full only if the previous one was
// long too, because the disk may have recovered.
void Node::vote_synced(uint64_t submitted_tick) {
  constexpr uint64_t kSingleSyncTimeoutsMax = 5;
  // Votes that waited for one sync do not count it twice.
  const uint64_t took_ticks = now_ - std::max(submitted_tick, std::exchange(vote_synced_tick_, now_));
  const uint64_t previous = std::exchange(vote_sync_ticks_, took_ticks);
  if (leader_ != kNobody) return;
  const uint64_t sync = std::min(took_ticks, std::max(previous, kSingleSyncTimeoutsMax * config_.election_ticks));
  if (sync == 0) return;
  reset_election_timer();
  election_timeout_ticks_ += 2 * sync;
}

void Node::election_timed_out() {
  ++timeouts_without_leader_;
  early_.reset();
  reset_election_timer();
  if (!may_campaign()) {
    if (role_ == Role::kFollower) set_leader(kNobody);  // it is gone all the same
  } else if (config_.pre_vote) {
    pre_campaign();
  } else {
    campaign(false);
  }
}

// With a membership change that is committed but not applied, this member would count the votes of the wrong voters.
// With a disk that takes nothing it could not become leader, and each further term of its own that it then asks votes
// for would only depose somebody who can.
bool Node::may_campaign(bool chosen) const {
  if (role_ == Role::kLeader || !membership_.is_voter(config_.id)) return false;
  const bool unfit = pace_.unfit_to_lead && !chosen;
  const uint32_t timeouts_min = is_barred(config_.id) ? kBarredTimeouts : unfit ? kUnfitTimeouts : 0;
  if (!is_alone() && timeouts_without_leader_ < timeouts_min) return false;
  if (term_ >= kTermMax) return false;  // nobody would listen to a later one
  if (!is_vote_durable()) return false;
  for (uint64_t index = applied_ + 1; index <= commit_; ++index) {
    if (log_.at(index).type == EntryType::kMembership) return false;
  }
  return true;
}

// Within the minimum election timeout of hearing from a leader nobody helps to replace it.
bool Node::hears_of_leader() const {
  if (leader_ == kNobody || early_) return false;
  return role_ == Role::kLeader || now_ - leader_heard_ < config_.election_ticks;
}

void Node::campaign_if_alone() {
  if (is_alone() && role_ == Role::kFollower && may_campaign()) campaign(false);
}

// Nothing is promised in this round: neither term nor vote changes, here or elsewhere.
void Node::pre_campaign() {
  if (role_ != Role::kCandidate) role_ = Role::kPreCandidate;
  set_leader(kNobody);
  pre_votes_ = {{config_.id, true}};
  ask_for_votes(MessageType::kPreVote, false);
  count_pre_votes();
}

void Node::campaign(bool forced) {
  ++term_;
  vote_ = config_.id;
  role_ = Role::kCandidate;
  set_leader(kNobody);
  votes_.clear();
  pre_votes_.clear();
  await_result();
  reset_election_timer();
  ask_for_votes(MessageType::kVote, forced);  // its own vote counts when it is durable: persisted()
}

// Those that have not answered: most likely they still heard of the leader, a tick longer than this member did.
void Node::ask_again_for_pre_votes() {
  if (!pre_votes_.empty() && ticks_ % config_.heartbeat_ticks == 0) {
    ask_for_votes(MessageType::kPreVote, false);
  }
}

void Node::ask_for_votes(MessageType type, bool forced) {
  for (const uint64_t voter : membership_.voters) {
    if (voter != config_.id && !pre_votes_.contains(voter)) ask_for_vote(voter, type, forced);
  }
}

void Node::ask_for_vote(uint64_t voter, MessageType type, bool forced) {
  const bool pre_vote = type == MessageType::kPreVote;
  Message message = message_to(voter, type);
  if (pre_vote) ++message.term;
  message.log_index = log_.last_index();
  message.log_term = log_.last_term();
  message.forced = forced;
  if (!pre_votes_.empty() && ticks_ > 0) message.read_round = kRepeatedRequest;
  (pre_vote ? messages_now_ : messages_after_sync_).push_back(std::move(message));
}

// Learners and strangers vote as well: the candidate knows whose votes count, and this member may not have heard yet
// that it is a voter.
void Node::on_vote(const Message& message) {
  const bool free_to_vote = vote_ == message.from || (vote_ == kNobody && leader_ == kNobody);
  Message reply = reply_to(message, MessageType::kVoteResponse);
  reply.reject = !free_to_vote || !log_.is_outdated_by(message.log_index, message.log_term);
  if (early_ && early_->granted_term > term_) {
    reply.reject = true;
  } else if (!reply.reject) {
    // Others have voted for themselves.
    CHECK(role_ == Role::kFollower || role_ == Role::kPreCandidate, name(role_), term_);
    vote_ = message.from;
    reset_election_timer();
    await_result();
  } else if (free_to_vote) {
    outranked(message);
  }
  messages_after_sync_.push_back(std::move(reply));
}

void Node::on_pre_vote(const Message& message) {
  if (!is_vote_durable() || ignores_poll(message)) return;
  const bool could_vote = message.term > term_ || vote_ == message.from || (vote_ == kNobody && leader_ == kNobody);
  Message reply = reply_to(message, MessageType::kPreVoteResponse);
  reply.reject = !could_vote || !log_.is_outdated_by(message.log_index, message.log_term) || wins_tie_against(message);
  if (!reply.reject) reply.term = message.term;  // so that the asking member does not take it for an old one
  const bool granted = !reply.reject;
  messages_now_.push_back(std::move(reply));
  if (granted && message.term > term_ && message.read_round != kRepeatedRequest) {
    pre_votes_.clear();
    if (role_ == Role::kPreCandidate) role_ = Role::kFollower;
  }
  answered_poll(message, granted);
}

void Node::on_vote_response(const Message& message) {
  if (role_ != Role::kCandidate) return;
  votes_.try_emplace(message.from, !message.reject);
  count_votes();
}

void Node::on_pre_vote_response(const Message& message) {
  if (pre_votes_.empty()) return on_poll_response(message);
  if (!message.reject && message.term != term_ + 1) return;
  pre_votes_.try_emplace(message.from, !message.reject);
  count_pre_votes();
}

Tally Node::tally_of(const std::map<uint64_t, bool>& votes) const {
  size_t yes = 0;
  size_t no = 0;
  for (const auto& [voter, vote] : votes) {
    if (membership_.is_voter(voter)) ++(vote ? yes : no);
  }
  if (early_ && membership_.is_voter(early_->suspect) && !votes.contains(early_->suspect)) ++no;
  return tally(membership_.voters.size(), yes, no);
}

void Node::count_pre_votes() {
  const Tally result = tally_of(pre_votes_);
  if (result == Tally::kWon && may_campaign()) campaign(false);
  if (result == Tally::kLost) withdraw();
}

void Node::count_votes() {
  const Tally result = tally_of(votes_);
  // The other votes may arrive before its own is durable; persisted() counts again.
  if (result == Tally::kWon && votes_.contains(config_.id)) become_leader();
  if (result == Tally::kLost) withdraw();
}

// Reads that another leader was asked for will not be answered.
void Node::set_leader(uint64_t leader) {
  if (leader != leader_) {
    drop_reads(forwarded_.drop_all());
    acknowledged_ = 0;
    leader_commit_ = 0;
    if (leader != kNobody) early_.reset();
  }
  if (leader != kNobody) timeouts_without_leader_ = 0;
  leader_ = leader;
  leader_heard_ = now_;
}

void Node::become_follower(uint64_t term, uint64_t leader) {
  CHECK(term >= term_, term, term_);
  if (term > term_) {
    term_ = term;
    vote_ = kNobody;
    set_leader(kNobody);
    support(kNobody);  // another member is campaigning
  }
  if (role_ == Role::kLeader) {
    drop_reads(reads_.drop_all());
    progress_.clear();
    snapshots_needed_.clear();
    drop_backlog();
    uncommitted_bytes_ = 0;
    removed_at_ = 0;
    transfer_to_ = kNobody;
    last_successor_ = kNobody;
    forget_trials();
  }
  role_ = Role::kFollower;
  set_leader(leader);
  votes_.clear();
  pre_votes_.clear();
  reset_election_timer();
}

void Node::become_leader() {
  CHECK(role_ == Role::kCandidate, name(role_));
  CHECK(durable_term_ == term_, durable_term_, term_);
  CHECK(durable_vote_ == config_.id, durable_vote_);
  role_ = Role::kLeader;
  set_leader(config_.id);
  ticks_ = 0;
  votes_.clear();
  pre_votes_.clear();
  offered_.reset();
  for (const auto* ids : {&membership_.voters, &membership_.learners}) {
    for (const uint64_t id : *ids) progress_[id] = Progress{.next = log_.last_index() + 1, .heard_tick = now_};
  }
  progress_[config_.id].begin_replicate();
  progress_[config_.id].match = durable_;
  uncommitted_bytes_ = 0;
  for (uint64_t index = commit_ + 1; index <= log_.last_index(); ++index) {
    uncommitted_bytes_ += entry_bytes(log_.at(index));
  }
  last_membership_ = 0;
  for (uint64_t index = applied_ + 1; index <= log_.last_index(); ++index) {
    if (log_.at(index).type == EntryType::kMembership) last_membership_ = index;
  }
  // Entries of earlier terms are committed only along with one of this term (5.4.2).
  append_own(EntryType::kCommand, std::make_shared<const Bytes>(config_.first_command(log_.last_term())));
}

}  // namespace raft
