#include "apply/entry_version.h"
#include "member/member_of.h"
#include "raft/wire.h"

namespace member {
namespace {

auto overloaded() { return ::fail(Code::kResourceExhausted, kErrorTooManyRequests); }

// Other members may have space, and clients fail over only on kUnavailable.
Error disk_full_error(size_t members) {
  if (members == 1) return {Code::kResourceExhausted, apply::kErrorNoSpace};
  return {Code::kUnavailable, kErrorDiskFullRejected};
}

}  // namespace

void MemberOf::submit(Command command, Done done, Wanted wanted, WriteGrowth growth) {
  const uint64_t id = command.request_id;
  const auto write = std::make_shared<WriteQueue::Write>(id, std::move(growth));
  waiters_.add({.command = command,
                .deadline = world_.clock.monotonic() + options_.request_timeout(),
                .done =
                    [this, write, done = std::move(done)](Result<apply::Message> response) {
                      write_queue_->finish(*write);
                      if (!response) failed_.add();
                      done(std::move(response));
                    },
                .wanted = std::move(wanted)});
  // Whatever --max-request-bytes allows: neither log nor network takes more.
  if (command.data->size() > raft::kWireEntryBytesMax) {
    return waiters_.complete(id, ::fail(Code::kInvalidArgument, kErrorTooLarge));
  }
  // Checked after add(): if the disk fills up later, the waiter is failed with the others.
  if (failure_.out_of_space()) return waiters_.complete(id, ::fail(disk_full_error(members().size())));
  if (const Status serving = stall_monitor_->serving(); !serving) return waiters_.complete(id, ::fail(serving.error()));
  write_queue_->add(write, std::move(command));
}

void MemberOf::propose(conclavepb::Entry command, Done done, Wanted wanted) {
  if (command.has_alarm()) return alarms_->propose_for_client(std::move(command), std::move(done), std::move(wanted));
  if (apply::version_of(command) == apply::kOnceEntryVersion) {
    return once_->propose(std::move(command), std::move(done), std::move(wanted));
  }
  propose_entry(std::move(command), std::move(done), std::move(wanted));
}

void MemberOf::propose_entry(conclavepb::Entry command, Done done, Wanted wanted) {
  WriteGrowth growth = growth_of(command, active_);
  if (!quota_->admits(growth.bytes)) {
    return once_->refuse_unless_repeat(command, std::move(done), std::bind_front(&Quota::refuse, &*quota_));
  }
  const uint64_t id = next_request_.fetch_add(1, std::memory_order_relaxed);
  command.set_version(apply::version_of(command));
  command.set_request_id(id);
  command.set_proposer(member_id());
  command.set_wall_ms(std::chrono::duration_cast<std::chrono::milliseconds>(world_.clock.wall()).count());
  submit({.request_id = id, .data = std::make_shared<const Bytes>(command.SerializeAsString())}, std::move(done),
         std::move(wanted), std::move(growth));
}

void MemberOf::change_membership(conclavepb::MembershipChange change, Done done, Wanted wanted) {
  const uint64_t id = next_request_.fetch_add(1, std::memory_order_relaxed);
  change.set_request_id(id);
  change.set_proposer(member_id());
  submit({.request_id = id,
          .type = EntryType::kMembership,
          .data = std::make_shared<const Bytes>(change.SerializeAsString())},
         std::move(done), std::move(wanted));
}

void MemberOf::transfer_leadership(uint64_t to, std::function<void(Status)> done) {
  if (!loop_->transfer_leadership(to, done)) done(overloaded());
}

void MemberOf::linearize(std::function<void(Status)> done) {
  if (hash_check_->is_diverged()) return done(serving());
  if (const Status serving = stall_monitor_->serving(); !serving) return done(serving);
  if (loop_->is_whole_quorum()) return done({});
  auto later = [this, done, began = world_.clock.monotonic()](Status status) {
    if (!status) meters_.read_indexes_failed.add();
    if (world_.clock.monotonic() - began > options_.election_timeout) meters_.slow_read_indexes.add();
    if (!reads_->push([done, status] { done(status); })) done(overloaded());
  };
  if (loop_->read_index(std::move(later))) return;
  meters_.read_indexes_failed.add();
  done(overloaded());
}

void MemberOf::defragment(std::function<void(Status)> done) {
  meters_.defragmenting.set(1);
  apply_->give_back([this, done = std::move(done), began = world_.clock.monotonic()](const Status& status) {
    meters_.defragmenting.set(0);  // requests that overlap finish together
    if (status) meters_.defragmentation_seconds.observe(metrics::to_seconds(world_.clock.monotonic() - began));
    done(status);
  });
}

void MemberOf::keep_alive(int64_t lease, KeptAlive done) {
  if (const auto ttl = renew_at_once(lease)) return done(*ttl);
  if (!loop_->request_lease({.id = lease, .kept_alive = done})) done(overloaded());
}

void MemberOf::remaining(int64_t lease, Remaining done) {
  if (!loop_->request_lease({.id = lease, .remaining = done})) done(overloaded());
}

// Ascending on one member, as etcd's: keys that are named after their lease then lie in the order in which they were
// made.
int64_t MemberOf::new_lease_id() {
  constexpr int kCountBits = 48;
  constexpr uint64_t kCountMask = (uint64_t{1} << kCountBits) - 1;
  while (true) {
    const uint64_t count = next_lease_.fetch_add(1, std::memory_order_relaxed) & kCountMask;
    const auto id = static_cast<int64_t>(lease_prefix_ << kCountBits | count);
    if (id != 0 && !leases_.find(id)) return id;
  }
}

void MemberOf::save(std::function<void(Result<SavedStreamPtr>)> done) {
  if (hash_check_->is_diverged()) return done(::fail(Code::kUnavailable, kErrorDiverged));
  snapshots_->exports().open(active_.published().applied_index, std::move(done));
}

void MemberOf::read_saved(const SavedStream& stream, uint64_t offset, std::function<void(Result<Bytes>)> done) {
  if (hash_check_->is_diverged()) return done(::fail(Code::kUnavailable, kErrorDiverged));
  snapshots_->exports().read(stream, [this, stream, offset, done = std::move(done)](Result<Bytes> piece) {
    if (piece && offset + piece->size() == stream.bytes) {
      meters_.snapshot_seconds.observe(metrics::to_seconds(world_.clock.monotonic() - stream.began));
    }
    done(std::move(piece));
  });
}

Status MemberOf::serving() const {
  TRY(data_trusted());
  return stall_monitor_->serving();
}

Member::State MemberOf::state() const {
  State state;
  state.cluster_id = cluster_id();
  state.member_id = member_id();
  state.directory_id = folder_.id;
  state.raft = loop_->status();
  state.published = active_.published();
  state.store = active_.store()->stats();
  state.keys = active_.key_count();
  state.proposals_waiting = waiters_.size();
  state.out_of_space = failure_.out_of_space();
  state.commits_stalled = stall_monitor_->commits_stalled();
  state.is_learner = state.raft.is_learner;
  state.integrity = hash_check_->integrity();
  state.ready = !failure_.failed() && announced_.load() && state.raft.leader != raft::kNobody &&
                state.published.applied_term == state.raft.term && serving();
  return state;
}

}  // namespace member
