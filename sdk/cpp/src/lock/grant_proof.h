// Shows the server that a hold which had to wait still has its turn.
//
// A backup can date from when the holder was waiting. After its restore, the holder's key exists with the same token,
// but behind older keys. An exclusive holder therefore compares that no key of its queue is older. Older keys may
// remain beside a reader, a permit holder, or a writer that has skipped a stale marker, and no compare can exclude just
// the others. Such a holder creates its marker in a transaction that also lists the older keys, and then compares the
// marker's create revision.
#pragma once

#include <atomic>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "conclave/txn.h"
#include "lock/hold.h"

namespace conclave::inline v1::internal {

// Thread-safe.
class GrantProof {
 public:
  explicit GrantProof(const Holds& holds);

  bool empty() const { return oldest_.empty() && !marked_; }  // no hold has waited
  bool has_marker() const { return marked_.has_value(); }
  bool complete() const { return !marked_ || marked_at_ != 0; }

  // Creates the marker of an incomplete proof. May be applied twice without harm.
  Txn request() const;
  // Completes the proof, or returns false if the holder's key is gone or no longer has its turn.
  bool on_response(const TxnResult& result);

  // Returns `txn` with the compares of the proof, or unchanged if that is incomplete.
  Txn added_to(Txn txn) const;

 private:
  struct Marked {
    LockKey key;
    std::string range;
    LeaseId lease;
    int limit;  // fewer keys of the range than this may be older
  };

  std::vector<Compare> oldest_;
  std::optional<Marked> marked_;
  std::atomic<std::int64_t> marked_at_{0};
};

}  // namespace conclave::inline v1::internal
