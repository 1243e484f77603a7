// The writes of a lock holder or leader. Each is applied exactly once, and only while the holder's key exists.
//
// A write requires the marker key to have the version that this object last saw, and rewrites that key. It can
// therefore be sent again after a lost response: one copy is applied, and the marker shows at which revision. Writes
// run one at a time, so that each version belongs to one of them.
#pragma once

#include <cstdint>
#include <optional>
#include <stop_token>
#include <string>

#include "lock/hold.h"
#include "session/local_queue.h"

namespace conclave::inline v1::internal {

// Thread-safe.
class FencedWriter {
 public:
  explicit FencedWriter(const Hold& hold);

  Result<TxnResult> commit(const Txn& txn, const CallOptions& call);
  Status proclaim(const std::string& value, const CallOptions& call);

 private:
  struct Write {
    const Txn& txn;
    std::optional<std::string> value;  // of the marker, if it changes
    TimePoint deadline;
    std::stop_token stop;
  };

  Result<TxnResult> without_marker(const Write& write, Effect effect) const;
  Result<TxnResult> in_turn(const Write& write);
  Result<TxnResult> apply(const Write& write);
  Txn request(const Write& write) const;
  // The response of an unconfirmed attempt, or nothing if it was not applied. `marker` is empty if the lock is lost.
  Result<std::optional<TxnResult>> resolve(const Write& write, std::optional<KeyValue> marker) const;
  Result<KeyValue> marker_before(Revision revision, const Write& write) const;

  const std::shared_ptr<SessionCore> session_;
  const std::string key_;
  const std::string marker_;
  const std::int64_t created_;
  const Error key_gone_;
  LocalQueue turns_;
  // The rest belongs to the caller that is first in `turns_`.
  std::int64_t version_;
  std::string value_;
  Revision existed_at_;
  bool unsettled_ = false;  // an abandoned request may still be applied with `version_`
};

}  // namespace conclave::inline v1::internal
