// The one place that orders: takes committed log entries in batches, executes them in one store transaction, publishes
// and answers. A function of the entry and the state: no clock, no randomness, no file size, no order of a hash
// container. Apply thread only.
#pragma once

#include <chrono>
#include <functional>
#include <memory>
#include <span>
#include <string>
#include <vector>

#include "api/entry.pb.h"
#include "api/rpc.pb.h"
#include "apply/entry_version.h"
#include "apply/execute.h"
#include "apply/members.h"
#include "apply/reply.h"
#include "apply/state_hashes.h"
#include "auth/authority.h"
#include "base/entry.h"
#include "base/result.h"
#include "lease/table.h"
#include "mvcc/mvcc.h"
#include "once/table.h"
#include "store/store.h"
#include "watch/hub.h"

namespace apply {

// What one entry did. `response` carries header.revision only (and, inside a txn, etcd's headers of the parts); rpc
// adds the rest of the outer header.
struct Outcome {
  uint64_t index = 0;
  uint64_t term = 0;
  uint64_t request_id = 0;
  uint64_t proposer = 0;
  Result<Message> response = Message{};
};

struct Applied {
  size_t entries = 0;             // how many of the given ones were applied
  std::vector<Outcome> outcomes;  // in log order; a physical compaction's comes later, from step()
  std::vector<LeaseChange> leases;
  // Leases that the leader of this term found expired, but an alarm (CORRUPT) refuses: they have to come up again.
  std::vector<int64_t> revocations_refused;
  bool attributes = false;  // a member has told of itself
};

// The most that step() does between two batches. With cached pages, either takes about 1 ms.
inline constexpr int kCompactRowsPerSlice = 250;
inline constexpr int kVacuumPagesPerSlice = 16;
// Free pages are used again by later writes; they are given back to the file system only when they are more than this
// and more than a quarter of the database, and then until they are half of that.
inline constexpr int64_t kVacuumBytesMin = 16 << 20;

class Applier {
 public:
  struct Parts {
    store::Store& store;
    mvcc::Mvcc& mvcc;
    lease::Table& leases;
    watch::Hub& hub;
    Responses responses = {};
    // A batch ends after the entry with which it has staged and read this much.
    int64_t batch_bytes_max = INT64_MAX;
    // Called after each entry, before its batch is committed.
    std::function<void(const char* operation, bool succeeded)> executed = [](const char*, bool) {};
  };
  explicit Applier(Parts parts, once::Table clients = {});  // `clients`: those of the store
  ~Applier();

  // The members of a brand-new cluster, as of this entry; later they come from the store. kFailedPrecondition: it has
  // members. `index` is 0 for a member that joins an existing cluster.
  Status bootstrap(const std::vector<Member>& members, uint64_t index = 0, uint64_t term = 0);
  // All other members are removed, whatever the cluster decided (--force-new-cluster). Before anything is applied.
  // `recovery_term` (see Members) is stored in the same transaction.
  Status leave_alone(uint64_t id, uint64_t recovery_term);

  // Entries in index order, the first one at meta.applied_index + 1. Applies at least one, and fewer than all only
  // because of batch_bytes_max. kResourceExhausted (disk full): nothing is applied, may be called again with the same
  // entries; any other error: the member must stop. Publishes (mvcc, then watch hub) before it returns.
  Result<Applied> apply(std::span<const LogEntry> entries);

  // Continues from a newer store that was built from a snapshot, and publishes its state in the same order as apply().
  // `leases` holds its leases and is emptied, `clients` its clients. `switch_mvcc` must make Parts::mvcc serve that
  // store.
  void replace_store(store::Store& store, lease::Table& leases, once::Table clients,
                     const std::function<void()>& switch_mvcc);
  store::Store& store() const;

  // A slice of compaction, vacuum or hash repair; outcomes of finished physical compactions.
  // `more`: there is more to do. kResourceExhausted (disk full): nothing was done, may be called again.
  struct Slice {
    bool more = false;
    std::vector<Outcome> outcomes;
    bool compacted_rows = false;       // this slice worked on a compaction
    bool compaction_finished = false;  // and was its last
  };
  Result<Slice> step(const mvcc::TimeIsUp& time_is_up = {});

  // While held no row is deleted: compactions are published and answered as always, but step() leaves their rows where
  // they are. When this returns, no deletion is under way either (it waits for a slice that is). Whoever lets go wakes
  // the apply thread for the slices that are due. Any thread.
  void hold_compaction(bool held);

  // Set before the first entry is applied. Called for each new or renewed token before its batch is published.
  // The store keeps a token for `ttl` after its last use.
  void on_token(std::chrono::milliseconds ttl, std::function<void(const store::TokenRow&)> notify);
  auth::Authority& auth() const;  // any thread

  // Any thread (copies).
  std::vector<Member> members() const;
  std::vector<uint64_t> removed_members() const;          // by id
  std::vector<etcdserverpb::AlarmMember> alarms() const;  // sorted by member, then kind
  std::vector<etcdserverpb::AlarmMember> automatic_alarms() const;
  StateHashes state_hashes() const;
  struct OnceStats {
    once::Table::Stats table;
    int64_t evictions = 0;  // both since this member started
    int64_t repeats = 0;
  };
  OnceStats once_stats() const;
  uint64_t recovery_term() const;  // see Members

 private:
  struct State;
  Status set_members(Members members, store::Meta meta);
  std::unique_ptr<State> state_;
};

}  // namespace apply
