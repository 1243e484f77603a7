// Paces the attempts of a blocking read-modify-write that calls the application's function.
#pragma once

#include <chrono>
#include <string>

#include "conclave/result.h"
#include "runtime/limit.h"
#include "runtime/local_queue.h"
#include "runtime/retry.h"

namespace conclave::inline v1::internal {

class Core;

// The second attempt follows at once. For each later one, the client's callers for one key pause and then take turns.
// Since functions may be slow or never return, a caller waits only as long as other turns end, and keeps some time for
// attempts without a turn.
class Conflicts {
 public:
  Conflicts(Core& core, std::chrono::milliseconds pause_max, Limit limit);

  // Counts a conflict on `key`, and blocks until the next attempt is due, or until the deadline. Returns whether that
  // attempt should use the values that the failed one has returned, instead of reading again.
  Result<bool> await_attempt(const std::string& key);
  int count() const { return count_; }

 private:
  Status await_turn(const std::string& key);

  Core& core_;
  const Limit limit_;
  const TimePoint turns_until_;
  Backoff backoff_;
  int count_ = 0;
  Turn turn_;
};

}  // namespace conclave::inline v1::internal
