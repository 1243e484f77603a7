// One member: the Raft log, the store and everything between, behind the few calls that `rpc` needs. Knows no socket.
//
// Threads: propose, keep_alive and the readers from any thread. open() builds the stages; the caller runs them, by
// start() in threads of their own, or one step at a time in the simulator.
#pragma once

#include <array>
#include <atomic>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "api/entry.pb.h"
#include "apply/alarms.h"
#include "apply/applier.h"
#include "auth/sessions.h"
#include "base/network.h"
#include "base/world.h"
#include "member/consensus/lease_keeper.h"
#include "member/consensus/raft_status.h"
#include "member/data/founding.h"
#include "member/data/generation.h"
#include "member/integrity/integrity.h"
#include "member/runtime/activity.h"
#include "member/runtime/options.h"
#include "member/runtime/saved_stream.h"
#include "member/runtime/stage.h"
#include "member/runtime/stall.h"
#include "member/runtime/waiters.h"
#include "metrics/registry.h"
#include "mvcc/mvcc.h"
#include "watch/hub.h"

namespace member {

// What a member is connected with.
struct Surroundings {
  // Told once, on some thread, when the member has to stop: its disk failed it, or it was removed from the cluster.
  std::function<void(const Error&)> on_failure;
  // The network of this member; none: a cluster of one that nobody can join.
  std::function<std::unique_ptr<Network>(uint64_t cluster_id, uint64_t member_id, uint64_t folder_id)> network = {};
  AskCluster ask_cluster = {};  // for a member that joins
  // Called on the apply stage after a snapshot from the leader has replaced the store.
  std::function<void()> on_snapshot_installed = [] {};
  // Called on any thread once serving() fails because the member has diverged.
  std::function<void()> on_diverged = [] {};
  // Called repeatedly, on the stall stage, while serving() fails because the member is stalled.
  std::function<void(const Stall&)> on_stalled = [](const Stall&) {};
  std::shared_ptr<Activity> activity = std::make_shared<Activity>();
};

class Member {
 public:
  static Result<std::unique_ptr<Member>> open(World& world, const Options& options, metrics::Registry& metrics,
                                              Surroundings around);
  virtual ~Member() = default;

  virtual Status connect() = 0;  // to the other members; start() does it, the simulator calls it itself
  virtual void start() = 0;      // the stages, in threads
  // What waits for a leader, a majority or the disk, and every write after it, is answered "server stopped": while that
  // can still be told, before stop(). Any thread.
  virtual void refuse() = 0;
  // Fails what waits, stops the stages, closes log and store in order. Nothing may be called after it but the
  // destructor.
  virtual void stop() = 0;
  virtual std::vector<Stage*> stages() = 0;  // for the simulator, instead of start()

  // Fills `command`'s bookkeeping and proposes it; while there is no leader it waits for one. `done` is called once, on
  // any thread: with the response when it is applied. kResourceExhausted: nothing happened. "request timed out": it may
  // still happen. kDeadlineExceeded: no leader came in time; kCancelled: nor was it `wanted` any more; nothing happens.
  virtual void propose(conclavepb::Entry command, Done done, Wanted wanted = {}) = 0;
  // The same for a change of the membership; `done` once it is applied here. Errors: etcd's texts (member/reconfig.h,
  // apply/members.h), and raft's: one change at a time.
  virtual void change_membership(conclavepb::MembershipChange change, Done done, Wanted wanted = {}) = 0;
  // `done` when the new leader is known. kFailedPrecondition: this member does not lead, or `to` cannot; kUnavailable:
  // it took too long.
  virtual void transfer_leadership(uint64_t to, std::function<void(Status)> done) = 0;

  // `done` is called at once, on this thread, when this member can answer a linearizable read from what is published
  // now; else later, on a thread that may read the disk.
  virtual void linearize(std::function<void(Status)> done) = 0;
  virtual bool linearizable_now() const = 0;
  virtual std::unique_ptr<mvcc::Reader> reader() = 0;  // of what is published now
  virtual int64_t revision() const = 0;                // the same, for a response's header

  virtual void keep_alive(int64_t lease, KeptAlive done) = 0;  // `done` on any thread, this one too
  // The granted TTL of a lease that this call has renewed. None, and nothing happened: only keep_alive() can tell, as
  // others have to be asked or the log has to hear of it.
  virtual std::optional<int64_t> renew_at_once(int64_t lease) = 0;
  virtual void remaining(int64_t lease, Remaining done) = 0;
  virtual const lease::Table& leases() const = 0;
  virtual int64_t new_lease_id() = 0;

  // A read found damage (kDataLoss): the member stops, as it does when a write fails.
  virtual void damaged(const Error& error) = 0;

  virtual watch::Hub& watches() = 0;
  virtual auth::Authority& auth() = 0;
  virtual const auth::Sessions& sessions() const = 0;

  struct State {
    uint64_t cluster_id = 0;
    uint64_t member_id = 0;
    uint64_t directory_id = 0;
    RaftStatus raft;
    mvcc::Published published;
    store::Stats store;
    int64_t keys = 0;
    size_t proposals_waiting = 0;
    bool ready = false;  // has a leader and serves clients
    bool is_learner = false;
    bool out_of_space = false;     // a disk is full: writes are rejected until there is space
    bool commits_stalled = false;  // entries have waited for a quorum for a stall timeout
    Integrity integrity;
  };
  virtual State state() const = 0;
  // kUnavailable while clients must not see this member's data: it has diverged, awaits its initial check, or is
  // stalled while another member is not. Cheap.
  virtual Status serving() const { return {}; }
  // Like serving(), but a stall does not count.
  virtual Status data_trusted() const { return serving(); }
  virtual std::optional<Stall> stall() const { return std::nullopt; }
  virtual uint64_t term() const = 0;
  virtual bool is_learner() const = 0;  // cheap: asked before each call of a client
  virtual uint64_t cluster_id() const = 0;
  virtual uint64_t member_id() const = 0;
  virtual std::vector<apply::Member> members() const = 0;
  virtual std::vector<etcdserverpb::AlarmMember> alarms() const = 0;  // see apply::public_kind()
  virtual const Options& options() const = 0;

  // The whole state, at least as new as the call (docs/internals/format-snapshot.md). Its pieces are read in order, one
  // at a time; `offset` is the size of the earlier ones. Both `done` are called on a thread that reads the disk, or at
  // once; not any more after stop(). kResourceExhausted: too many readers, or no space to buffer for a slow one;
  // kUnavailable: no piece was read for a minute.
  virtual void save(std::function<void(Result<SavedStreamPtr>)> done) = 0;
  virtual void read_saved(const SavedStream& stream, uint64_t offset, std::function<void(Result<Bytes>)> done) = 0;

  // Gives the store's free pages back to the file system, in slices beside the traffic; `done` when none is left.
  virtual void defragment(std::function<void(Status)> done) = 0;
};

}  // namespace member
