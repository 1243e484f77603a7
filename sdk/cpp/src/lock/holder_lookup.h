// Finds the holder for the warning about a long wait, and for a timeout message. A waiter only watches the key directly
// before its own, so the holder has to be read. For the timeout, that happens shortly before the deadline.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "lock/lock_spec.h"
#include "session/session_core.h"

namespace conclave::inline v1::internal {

class HolderLookup {
 public:
  // `spec` must outlive this object.
  HolderLookup(std::shared_ptr<SessionCore> session, const LockSpec& spec, TimePoint deadline);
  ~HolderLookup();
  HolderLookup(const HolderLookup&) = delete;
  HolderLookup& operator=(const HolderLookup&) = delete;

  // Call when the caller has to wait. Later calls do nothing.
  void schedule();

  // "held by ...". Until a read has completed it names `blocker`, the oldest key that the waiter itself saw.
  std::string describe(const std::optional<KeyValue>& blocker) const;
  // The same for a caller that is still in its session's local queue.
  std::string describe_local_wait() const;

 private:
  class Reader;

  const std::shared_ptr<SessionCore> session_;
  const LockSpec& spec_;
  const TimePoint deadline_;
  std::shared_ptr<Reader> reader_;  // null until scheduled
  Loop::TimerId read_timer_ = 0;
  Loop::TimerId warning_timer_ = 0;
};

// Reads the oldest key with this prefix.
RangeOptions oldest_key(std::string prefix);

// Reads the oldest `count` keys (0: all) with this prefix, from the first one that is no stale marker.
Task<Result<RangeResult>> read_oldest_keys(Core& core, std::string prefix, std::int64_t count, Limit limit);

}  // namespace conclave::inline v1::internal
