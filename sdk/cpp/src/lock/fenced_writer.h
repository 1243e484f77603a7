// The writes of a lock holder or leader. Each is applied exactly once, and only while all the holder's keys
// exist. Below, "the holder's key" is the first of them.
//
// A write requires the marker key to have the version that this object last saw, and rewrites that key. It can
// therefore be sent again after a lost response: one copy is applied, and the marker shows at which revision. A marker
// serves one write at a time, so that each version belongs to one write. Concurrent commits use the session's spare
// markers, or wait for the holder's own if the user may not write those.
//
// A final commit deletes the holder's key, so it needs no marker to be applied only once. After a lost response, the
// revision that deleted the key is its own if that revision also has its puts. A branch without a put leaves no such
// proof, so it puts a witness, marker_key() of the holder's key, which the caller deletes afterwards.
#pragma once

#include <atomic>
#include <cstdint>
#include <optional>
#include <stop_token>
#include <string>

#include "lock/hold.h"
#include "session/commit_markers.h"
#include "session/local_queue.h"

namespace conclave::inline v1::internal {

// Thread-safe.
class FencedWriter {
 public:
  explicit FencedWriter(const Holds& holds);

  Task<Result<TxnResult>> commit(const Txn& txn, Limit limit);
  Task<Status> proclaim(const std::string& value, Limit limit);

  struct Final {
    Final(TxnResult response, bool all_deleted) : result(std::move(response)), deleted(all_deleted) {}

    TxnResult result;
    bool deleted;  // no key is left, not even a witness
  };
  // Commits `txn` and deletes the holder's keys in one transaction, or only commits if the server refuses that. One
  // call at a time, and none after an unknown outcome.
  Task<Result<Final>> commit_final(const Txn& txn, Limit limit);

 private:
  struct Write {
    const Txn& txn;
    std::optional<std::string> value;  // of the marker, if it changes
    Limit limit;
  };

  Txn fenced(Txn txn) const;  // adds the compares of all tokens
  Task<Result<TxnResult>> without_marker(const Write& write, Effect effect) const;
  // Returns nothing if the write was not applied and has to use the holder's own marker.
  Task<std::optional<Result<TxnResult>>> with_spare_marker(const Write& write);
  Task<Result<TxnResult>> in_turn(const Write& write, const Turn& turn);
  Task<Status> settle(CommitMarker& marker, Limit limit);
  Task<Result<TxnResult>> apply(CommitMarker& marker, const Write& write);
  Txn request(const CommitMarker& marker, const Write& write) const;
  // The response of an unconfirmed attempt, or nothing if it was not applied. `stored` is the marker's key, or empty if
  // that was deleted with the holder's.
  Task<Result<std::optional<TxnResult>>> resolve(const CommitMarker& marker, const Write& write,
                                                 const std::optional<KeyValue>& stored) const;

  Task<Result<Final>> commit_only(const Txn& txn, Limit limit);
  Txn final_writes(const Txn& txn) const;  // its first result is that of `txn`
  Task<Result<TxnResult>> resolve_final(const Txn& writes, Limit limit) const;

  Task<Result<Revision>> find_deletion(Limit limit) const;  // of the holder's key, which must be gone
  Task<Result<KeyValue>> read_before(const std::string& key, Revision revision, Limit limit) const;

  const std::shared_ptr<SessionCore> session_;
  const std::vector<LockKey> keys_;
  const LockKey& first_ = keys_.front();
  const Error key_gone_;
  std::atomic<Revision> existed_at_;
  // A response has shown that a key is missing. The marker's version is then unknown, so no further write is sent.
  std::atomic<bool> gone_{false};
  LocalQueue turns_;
  CommitMarker own_;  // belongs to the caller that is first in `turns_`
};

inline constexpr const char* kUnreadableWrites = "the keys that commit_and_unlock writes";  // an entry of Denials

// Records that the user may not access the spare markers, and logs the consequences.
void report_denied_markers(Core& core);

}  // namespace conclave::inline v1::internal
