// The FencedWriter of the fallback. Below, "the holder's key" is the first of its keys.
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
#include <memory>
#include <optional>
#include <string>

#include "lock/fenced_writer.h"
#include "session/commit_markers.h"

namespace conclave::inline v1::internal {

// Borrows one of the session's spare markers, unless none is free or the user may not write them.
class SpareMarker {
 public:
  explicit SpareMarker(SessionCore& session);
  ~SpareMarker();
  SpareMarker(const SpareMarker&) = delete;
  SpareMarker& operator=(const SpareMarker&) = delete;

  explicit operator bool() const { return marker_ != nullptr; }
  CommitMarker& operator*() const { return *marker_; }
  CommitMarker* operator->() const { return marker_.get(); }

 private:
  SpareMarkers& markers_;
  std::unique_ptr<CommitMarker> marker_;
};

class MarkedWriter final : public FencedWriter {
 public:
  explicit MarkedWriter(const Holds& holds);

  Task<Result<TxnResult>> commit(const Txn& txn, Limit limit) override;
  Task<Status> proclaim(const std::string& value, Limit limit) override;
  Task<Result<Final>> commit_final(const Txn& txn, Limit limit) override;
  bool may_leave_witness(const Txn& txn) const override;

 private:
  struct Write {
    const Txn& txn;
    std::optional<std::string> value;  // of the marker, if it changes
    Limit limit;
  };

  // Returns nothing if the write was not applied and has to use the holder's own marker.
  Task<std::optional<Result<TxnResult>>> with_spare_marker(const Write& write);
  Task<Result<TxnResult>> in_turn(const Write& write, const Turn& turn);
  Task<Status> settle(CommitMarker& marker, Limit limit);
  Task<Result<TxnResult>> apply(CommitMarker& marker, const Write& write);
  Txn request(const CommitMarker& marker, const Write& write) const;
  // How many leading keys still exist, by the reads of a request whose compares have failed.
  std::size_t count_intact(const TxnResult& refused) const;
  // The response of an unconfirmed attempt, or nothing if it was not applied. `stored` is the marker's key, or empty if
  // that was deleted with the holder's.
  Task<Result<std::optional<TxnResult>>> resolve(const CommitMarker& marker, const Write& write,
                                                 const std::optional<KeyValue>& stored) const;

  Txn final_writes(const Txn& txn) const;  // its first result is that of `txn`
  Task<Result<TxnResult>> resolve_final(const Txn& writes, Limit limit) const;

  Task<Result<Revision>> find_deletion(Limit limit) const;  // of the holder's key, which must be gone
  Task<Result<KeyValue>> read_before(const std::string& key, Revision revision, Limit limit) const;

  std::atomic<Revision> existed_at_;
  // A response has shown that a key is missing, the proof has failed or the holder's marker is spent. That marker
  // then identifies no commit, so no further write is sent.
  std::atomic<bool> gone_{false};
  CommitMarker own_;  // belongs to the caller that is first in `turns_`
};

inline constexpr const char* kUnreadableWrites = "the keys that commit_and_unlock writes";  // an entry of Denials

// Records that the user may not access the spare markers, and logs the consequences.
void report_denied_markers(Core& core);

}  // namespace conclave::inline v1::internal
