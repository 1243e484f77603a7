// Decides when this member hashes all its rows, and does so in slices.
//
// The incremental hash follows what was written, so it misses a row that changed afterwards. A scan reads the rows
// themselves, history included. No member coordinates scans: each starts one at its own revision when one is due, and
// the others repeat it at that revision when they see its result.
#pragma once

#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <utility>

#include "base/world.h"
#include "member/integrity/hash_ledger.h"
#include "member/runtime/options.h"
#include "mvcc/kv_hash.h"

namespace member {

class RowScans {
 public:
  RowScans(const RowChecks& schedule, Clock& clock, mvcc::Mvcc& data);

  struct Needs {
    std::optional<int64_t> repeat;  // the revision of another member's scan
    bool start_unverified = false;  // no majority has confirmed the rows that this member started with
    bool undecided = false;         // members differ without a majority
    bool disputed = false;          // the alarm for that is active
  };
  void start_if_due(const Needs& needs);
  // Reads a slice if it is time for one. True: the scan has finished. An error ends the scan.
  Result<bool> advance();

  Time next_slice() const { return scan_ ? next_slice_ : kWhenWoken; }
  bool running_for_start() const { return scan_ && for_start_; }
  Time last_duration() const { return ended_ - began_; }
  const std::deque<std::pair<HashPoint, uint64_t>>& results() const { return results_; }  // the last few

 private:
  bool is_scheduled(const mvcc::Published& published, Time now) const;

  const RowChecks schedule_;
  Clock& clock_;
  mvcc::Mvcc& data_;
  std::unique_ptr<mvcc::KvHash> scan_;
  std::deque<std::pair<HashPoint, uint64_t>> results_;
  int64_t compacted_;  // as of the last scan, or of the start
  int start_scans_ = 0;
  bool for_start_ = false;
  Time began_;
  Time ended_;
  Time next_slice_{};
};

}  // namespace member
