// The writes of a lock holder or leader. Each is applied exactly once, and only while all the holder's keys exist and
// its GrantProof holds. A WriteProtocol creates the implementation.
#pragma once

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "lock/grant_proof.h"
#include "lock/hold.h"
#include "runtime/local_queue.h"

namespace conclave::inline v1::internal {

// Thread-safe.
class FencedWriter {
 public:
  explicit FencedWriter(const Holds& holds);
  virtual ~FencedWriter() = default;

  Task<Status> prepare(Limit limit);  // must succeed before commit() and commit_final()

  virtual Task<Result<TxnResult>> commit(const Txn& txn, Limit limit) = 0;
  virtual Task<Status> proclaim(const std::string& value, Limit limit) = 0;  // applied in the order of the calls

  struct Final {
    Final(TxnResult response, bool all_deleted) : result(std::move(response)), deleted(all_deleted) {}

    TxnResult result;
    bool deleted;  // no key is left, not even a witness
  };
  // Commits `txn` and deletes the holder's keys in one transaction, or only commits if the server refuses that. One
  // call at a time, and none after an unknown outcome.
  virtual Task<Result<Final>> commit_final(const Txn& txn, Limit limit) = 0;
  // Whether that may put marker_key() of the first key, which the caller must then delete.
  virtual bool may_leave_witness(const Txn& txn) const = 0;

 protected:
  Txn with_tokens(Txn txn) const;  // adds the compares of all tokens, and of a claim's item
  Txn fenced(Txn txn) const;       // adds those, and the compares of the proof
  // Sends `txn` behind those compares, with no other write. Omits the proof if it leaves no room for it.
  Task<Result<TxnResult>> send_fenced(const Txn& txn, Limit limit, Purpose purpose) const;
  Task<Result<Final>> commit_only(const Txn& txn, Limit limit);
  Task<Status> await_turn(const Turn& turn, Limit limit) const;

  // An added write makes a valid transaction invalid if that writes the holder's key itself, is at a size limit, or
  // only deletes while the cluster is out of space.
  static bool addition_may_cause(const Error& error);

  const std::shared_ptr<SessionCore> session_;
  const std::vector<LockKey> keys_;
  const LockKey& first_ = keys_.front();
  const std::shared_ptr<const KeyValue> item_;  // of a claim
  GrantProof proof_;
  const Error key_gone_;
  LocalQueue turns_;
};

// The result of the transaction that is the first operation of `outer`.
Result<TxnResult> nested_result(TxnResult outer);

// Whether any branch, at any depth, has a put or a delete.
bool has_writes(const Txn& txn);

}  // namespace conclave::inline v1::internal
