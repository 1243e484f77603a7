#include "member/consensus/loop.h"

#include <algorithm>

#include "base/log.h"
#include "base/text.h"
#include "member/consensus/raft_messages.h"
#include "member/data/founding.h"

namespace member {
namespace {

constexpr int kTicksPerStepMax = 3;  // after a pause time is not made up for: that would only force an election
constexpr Time kSweepEvery = std::chrono::milliseconds(500);
// A snapshot costs as much as the whole store, so a large store justifies a longer log for a member that restarts.
constexpr uint64_t kStoreBytesPerLogByte = 16;
constexpr size_t kMessagesWaitingMax = 10'000;
constexpr size_t kForwardedWaitingMax = 10'000;

bool is_routine(raft::MessageType type) {
  return lane_of(type) == Network::Lane::kAppend || type == raft::MessageType::kHeartbeat ||
         type == raft::MessageType::kHeartbeatResponse;
}

}  // namespace

Loop::Loop(const Options& options, raft::Config config, raft::Restored restored, Parts parts)
    : options_(options),
      parts_(std::move(parts)),
      node_(config, std::move(restored), parts_.random),
      leases_(parts_.leases, options.request_timeout()),
      forward_({.network = parts_.network,
                .waiters = parts_.waiters,
                .answer_within = options.request_timeout(),
                .first_call = parts_.random.next()}),
      reads_(node_, options.request_timeout()),
      lease_requests_(
          {parts_.clock, node_, leases_, reads_, forward_, parts_.network != nullptr, options.request_timeout()}),
      parked_(parts_.waiters),
      proposals_in_(*this, kProposalsWaitingMax),
      persisted_in_(*this, kCallsWaitingMax),
      applied_in_(*this, kCallsWaitingMax),
      messages_in_(*this, kMessagesWaitingMax),
      forwarded_in_(*this, kForwardedWaitingMax),
      calls_in_(*this, kCallsWaitingMax),
      own_calls_in_(*this, kCallsWaitingMax) {
  applied_index_ = node_.applied_index();
  membership_index_ = applied_index_;
  next_tick_ = parts_.clock.monotonic() + options_.heartbeat_interval;
  publish();
}

bool Loop::read_index(std::function<void(Status)> done) {
  return calls_in_.push(
      [this, done = std::move(done)](Time now) { reads_.begin(now, ReadIndexes::WithoutLeader::kWait, done); });
}

void Loop::refuse(const Error& error) {
  call([this, error](Time) {
    reads_.refuse(error);
    forward_.leader_changed();
    lease_requests_.refuse(error);  // those of before are among them
  });
}

void Loop::refuse_reads(const Error& error) {
  (void)calls_in_.push([this, error](Time) { reads_.refuse(error); });
}

void Loop::set_pace(const raft::Pace& pace) {
  MutexLock lock(status_mutex_);
  pace_ = pace;
}

void Loop::receive_forwarded(uint64_t from, Bytes frame) {
  const size_t bytes = frame.size();
  const bool fits = forwarded_bytes_.fetch_add(bytes) + bytes <= kForwardedBytesMax;
  if (!fits || !forwarded_in_.push_and_run({from, std::move(frame)})) forwarded_bytes_.fetch_sub(bytes);
}

void Loop::unreachable(uint64_t peer) {
  call([this, peer](Time) {
    node_.messages_lost(peer);
    parts_.waiters.connection_lost(peer);
  });
}

// One refusal proves nothing: a member started with --force-new-cluster refuses all others. After a real removal, any
// majority of the remaining voters is enough to stop this member.
void Loop::refused_as_removed(uint64_t peer) {
  call([this, peer](Time) {
    removed_by_.insert(peer);
    if (!node_.membership().every_quorum_includes(removed_by_)) return;
    parts_.failure.stop({Code::kFailedPrecondition, kErrorRemoved});
  });
}

void Loop::bar_from_leading(std::vector<uint64_t> members) {
  call([this, members = std::move(members)](Time) { node_.bar_from_leading(members); });
}

void Loop::snapshot_made(uint64_t to, std::optional<raft::SnapshotPoint> point) {
  call([this, to, point](Time) {
    const Status offered = point ? node_.offer_snapshot(to, point->index, point->term) : Status();
    if (!point || !offered) node_.snapshot_failed(to);
  });
}

void Loop::fetch_failed() {
  call([this](Time) { node_.fetch_failed(); });
}

void Loop::backlog_read(raft::BacklogRead read, raft::Log run) {
  call([this, read, run = std::move(run)](Time) { node_.backlog_read(read, run); });
}

void Loop::backlog_failed() {
  call([this](Time) { node_.drop_backlog(); });
}

void Loop::install(WalStage::Snapshot snapshot, raft::Membership membership, std::function<void()> not_needed) {
  call([this, snapshot = std::move(snapshot), membership = std::move(membership),
        not_needed = std::move(not_needed)](Time) {
    if (node_.install(snapshot.record.index, snapshot.record.term, membership)) {
      installing_ = snapshot;
      return;
    }
    log_info("discarding a snapshot that is no longer needed", {{"index", snapshot.record.index}});
    not_needed();
  });
}

// What is applied may be ahead of what the core has heard of.
void Loop::certain_members(std::function<void(const std::vector<apply::Member>&)> done) {
  const bool taken = calls_in_.push([this, done](Time) {
    const std::vector<apply::Member> members = parts_.members();
    const bool certain = node_.is_membership_certain() && membership_of(members) == node_.membership();
    done(certain ? members : std::vector<apply::Member>());
  });
  if (!taken) done({});
}

void Loop::member_lists(const std::function<void(std::vector<MemberList>)>& done) {
  const bool taken = calls_in_.push([this, done](Time) {
    if (applied_index_ != node_.applied_index()) return done({});  // a snapshot is being installed
    done(member_lists_of({applied_index_, parts_.members()}, node_.log(), node_.commit_index()));
  });
  if (!taken) done({});
}

RaftStatus Loop::status() const {
  MutexLock lock(status_mutex_);
  return status_;
}

Time Loop::step() {
  if (parts_.failure.failed()) return kWhenWoken;
  const Time now = parts_.clock.monotonic();
  persisted_in_.drain(persisted_);
  if (!persisted_.empty()) {
    batches_synced_ = persisted_.back();
    node_.persisted(batches_synced_);
  }
  take_applied(now);
  commit_notices_.begin_step(are_entries_awaited(), now);
  take_messages();  // before the clock: after a pause they tell of a leader that a tick would miss
  own_calls_in_.drain(calls_);
  for (const Call& call : calls_) call(now);
  calls_in_.drain(calls_);  // keepalives first: after a pause none of them may lose against an expiry
  for (const Call& call : calls_) call(now);
  take_forwarded(now);
  lease_requests_.serve(now, /*confirm=*/others_may_be_ahead());
  tick(now);
  take_proposals(now);
  propose_due(now);
  hand_over(now);
  commit_notices_.end_step(now);
  reads_.finish(applied_index_);
  finish_transfer(now);
  forward_.flush();
  for (const uint64_t request_id : forward_.take_untaken()) parked_.add(request_id, now);
  leave_if_removed(now);
  publish();
  return next_time();
}

void Loop::take_messages() {
  messages_in_.drain(messages_);
  for (FromPeer& received : messages_) {
    if (const auto* closed = std::get_if<Disconnected>(&received)) {
      if (node_.disconnected(closed->peer)) {
        log_info("lost the connections to the leader; an election starts if a majority has lost them",
                 {{"peer", hex_text(closed->peer)}});
      }
      continue;
    }
    auto& message = std::get<raft::Message>(received);
    const uint64_t from = message.from;
    if (log_enabled(LogLevel::kDebug) && !is_routine(message.type)) {
      log_debug("raft message", {{"type", raft::name(message.type)}, {"from", from}, {"term", message.term}});
    }
    const Status taken = node_.step(std::move(message));
    if (taken) continue;
    if (taken.error().code == Code::kDataLoss) return parts_.failure.report(taken.error());
    log_warn("rejected a Raft message from a peer", {{"from", from}, {"error", taken.error().message}});
  }
}

void Loop::tick(Time now) {
  if (now >= next_tick_) {
    MutexLock lock(status_mutex_);
    node_.set_pace(pace_);
  }
  const uint64_t successor = node_.transfer_target();
  for (int ticks = 0; now >= next_tick_; ++ticks) {
    if (ticks == kTicksPerStepMax) {
      next_tick_ = now + options_.heartbeat_interval;
      break;
    }
    node_.tick();
    next_tick_ += options_.heartbeat_interval;
    try_parked_ = true;
  }
  if (const uint64_t to = node_.transfer_target(); to != successor && to != raft::kNobody) {
    log_warn("transferring leadership because this member is slow, out of space or diverged", {{"to", hex_text(to)}});
  }
  if (node_.leader() != raft::kNobody) lease_requests_.leader_found();
  if (now < next_sweep_) return;
  next_sweep_ = now + kSweepEvery;
  sweep(now);
}

void Loop::sweep(Time now) {
  parked_.drop_given_up(now);  // first: of these it is known that they do not happen
  parts_.waiters.expire(now);
  forward_.expire(now);
  reads_.expire(now);
  lease_requests_.expire(now);
}

void Loop::take_applied(Time now) {
  applied_in_.drain(applied_);
  if (applied_.empty()) return;
  uint64_t membership_index = 0;
  bool attributes = false;
  for (const AppliedNote& note : applied_) {
    if (leads()) leases_expired_ += std::ranges::count_if(note.leases, &apply::LeaseChange::expired);
    leases_.applied(note.leases, now);
    leases_.revocations_refused(note.revocations_refused, now);
    membership_index = std::max(membership_index, note.membership_index);
    attributes = attributes || note.attributes;
  }
  if (membership_index > 0) {
    node_.set_membership(membership_index, membership_of(parts_.members()));
    membership_index_ = membership_index;
    commit_at_membership_change_ = node_.commit_index();
  }
  if (membership_index > 0 || attributes) parts_.members_changed();
  applied_index_ = applied_.back().index;
  applied_term_ = applied_.back().term;
  node_.keep_for_lagging_members(applied_.back().store_bytes / kStoreBytesPerLogByte);
  node_.limit_backlog(applied_.back().store_bytes);  // beyond that, another snapshot is cheaper
  node_.applied(applied_index_);
  if (leads() && applied_term_ == node_.term() && !leases_.active()) leases_.begin_term(node_.term(), now);
}

void Loop::hand_over(Time now) {
  while (auto ready = node_.take_ready()) {
    if (ready->soft_state) take_soft_state(*ready->soft_state);
    if (ready->snapshot) release_committed(now);  // they must reach the apply stage before the new store does
    if (ready->persists()) {
      WalStage::Job job;
      job.batch = batches_submitted_ = ready->batch;
      if (ready->snapshot) job.snapshot = std::exchange(installing_, std::nullopt);
      job.hard_state = ready->hard_state;
      job.entries = std::move(ready->entries);
      job.messages = std::move(ready->messages_after_sync);
      parts_.persist(std::move(job));
    }
    // Sending takes this thread's time, and a write waits for the local sync but only for the faster followers.
    for (const raft::Message& message : ready->messages_now) {
      if (!send(parts_.network, message) && message.type == raft::MessageType::kHeartbeat) ++heartbeats_dropped_;
    }
    if (!ready->committed.empty()) {
      leases_.committed(ready->committed.back());
      committed_.add(std::move(ready->committed), now);
      if (committed_.due() == kNow) node_.announce_commit();  // followers would apply these at once too
    }
    reads_.take(*ready);
    // An older snapshot may not know the member that it is for.
    const uint64_t snapshot_min = std::max(node_.log().base_index(), membership_index_);
    for (const uint64_t member : ready->snapshots_needed) parts_.snapshot_needed(member, snapshot_min);
    if (ready->snapshot_offered) parts_.snapshot_offered(*ready->snapshot_offered);
    if (!ready->backlog.empty() && !parts_.backlog(std::move(ready->backlog))) node_.drop_backlog();
  }
  if (!committed_.empty() && (committed_.due() <= now || are_entries_awaited())) release_committed(now);
}

bool Loop::are_entries_awaited() const {
  return node_.role() != raft::Role::kFollower || !reads_.empty() || parts_.waiters.size() > 0 || parts_.has_watchers();
}

void Loop::release_committed(Time now) {
  if (committed_.empty()) return;
  std::vector<LogEntry> entries = committed_.take(now);
  submitted_index_ = entries.back().index;
  parts_.commit(std::move(entries));
}

void Loop::take_soft_state(const raft::SoftState& soft) {
  if (soft.leader != soft_.leader) {
    if (soft.leader != raft::kNobody) ++leader_changes_;
    forward_.leader_changed();
    parts_.leader_changed(soft.leader != raft::kNobody);
  }
  soft_ = soft;
  log_info("raft state", {{"role", raft::name(soft_.role)}, {"term", soft_.term}, {"leader", soft_.leader}});
  if (soft_.role != raft::Role::kLeader) leases_.end_term();
  if (soft_.leader == raft::kNobody) return;
  reads_.leader_found();
  lease_requests_.leader_found();
  try_parked_ = true;
  if (lease_requests_.has_pending() || !parked_.empty()) wake();
}

// Others must hear that the change is committed, above all when this member led.
void Loop::leave_if_removed(Time now) {
  const auto& membership = node_.membership();
  const bool known = membership.is_voter(node_.id()) || membership.is_learner(node_.id());
  if (known || membership.voters.empty()) {
    removed_since_.reset();
    return;
  }
  if (!removed_since_) removed_since_ = now;
  if (now < *removed_since_ + 2 * options_.election_timeout) return;
  parts_.failure.stop({Code::kFailedPrecondition, kErrorRemoved});
}

// A learner counts, because it can apply its promotion and acknowledge later writes before this member applies them.
bool Loop::others_may_be_ahead() const {
  const raft::Membership& membership = node_.membership();
  return membership.voters.size() + membership.learners.size() > 1 || !membership.is_voter(node_.id()) ||
         applied_index_ < commit_at_membership_change_;
}

void Loop::publish() {
  whole_quorum_.store(leads() && applied_term_ == node_.term() && !others_may_be_ahead(), std::memory_order_release);
  term_.store(node_.term(), std::memory_order_relaxed);
  is_learner_.store(node_.membership().is_learner(node_.id()), std::memory_order_relaxed);
  MutexLock lock(status_mutex_);
  status_ = {node_.leader(),      node_.role(),       node_.term(),    node_.commit_index(),
             applied_index_,      node_.last_index(), leader_changes_, node_.membership().is_learner(node_.id()),
             heartbeats_dropped_, leases_expired_};
  status_.batches_submitted = static_cast<uint64_t>(batches_submitted_);
  status_.batches_synced = static_cast<uint64_t>(batches_synced_);
  status_.submitted_index = std::max(submitted_index_, node_.applied_index());
  status_.leader_commit_index = node_.leader_commit_index();
  status_.applied_term = applied_term_;
  status_.peer_delay_ticks = node_.peer_delay_ticks();
}

Time Loop::next_time() const {
  if (!forwarded_later_.empty()) return kNow;
  const Time leases = leases_paused() ? kWhenWoken : leases_.next();  // propose_due()
  return std::min({next_tick_, committed_.due(), commit_notices_.due(), std::max(leases, retry_leases_at_)});
}

}  // namespace member
