// One committed entry on the staged state of its batch. A function of the entry and that state, nothing else. Apply
// thread.
#pragma once

#include <functional>
#include <vector>

#include "api/entry.pb.h"
#include "apply/alarms.h"
#include "apply/members.h"
#include "apply/reply.h"
#include "auth/state.h"
#include "base/entry.h"
#include "base/result.h"
#include "lease/table.h"
#include "mvcc/mvcc.h"
#include "once/table.h"
#include "store/store.h"

namespace apply {

// For the leader's deadlines.
struct LeaseChange {
  enum class Kind { kGranted, kRevoked, kCheckpointed, kReset } kind;
  int64_t id = 0;
  int64_t ttl = 0;        // of kGranted
  int64_t remaining = 0;  // of kCheckpointed
  bool expired = false;   // of kRevoked: by the leader, not by a client
};

// What a batch has staged so far, and where it stages. All of it is committed or given up together.
struct Batch {
  store::WriteTxn& txn;
  mvcc::Writer& writer;
  lease::Table& leases;
  once::Table& clients;
  store::Meta meta;  // to be saved with the batch; its applied index and term are of the entries that were executed
  Alarms alarms;
  Members members;
  std::vector<mvcc::EventBatch> events;
  std::vector<LeaseChange> lease_changes;
  std::vector<int64_t> revocations_refused;
  bool attributes = false;  // a member has told of itself
  auth::StatePtr auth = {};
  std::vector<store::TokenRow> tokens = {};
  int64_t read_bytes = 0;  // for compares and responses, as mvcc::ReadBudget counts them
  int64_t repeats = 0;     // writes that got their stored result
};

// Which responses are built. This is local to a member and has no effect on the replicated state.
struct Responses {
  // Whether a caller on this member waits for the entry's response.
  std::function<bool(uint64_t proposer, uint64_t request_id)> awaited = [](uint64_t, uint64_t) { return true; };
  int64_t bytes_max = mvcc::kResponseBytesDefault;
};

struct Executed {
  uint64_t request_id = 0;
  uint64_t proposer = 0;
  Reply reply;
  const char* operation = "Noop";  // for metrics and logs
};

inline constexpr const char* kErrorOtherTerm = "etcdserver: decided by a leader of another term";
inline constexpr const char* kErrorNoCommand = "etcdserver: entry without a command";

// Errors stop the batch: kFailedPrecondition: of a newer version than this build knows; kDataLoss: not an entry at all,
// or the store's; kResourceExhausted: the store's disk is full.
Result<Executed> execute(Batch& batch, const LogEntry& entry, const Responses& responses);

// Whether execute() can take this as the data of a command; what it cannot take stops every member. For what others
// hand in to be proposed. Pure, any thread. kInvalidArgument: not an entry, or one without a command.
// kFailedPrecondition: of a newer version.
Status check_command(const Bytes& data);

}  // namespace apply
