// Finds the holder that a timeout message names. A waiter only watches the key directly before its own, so the holder
// is read once more shortly before the deadline. This keeps the call within its timeout.
#pragma once

#include <memory>
#include <optional>
#include <string>

#include "lock/lock_spec.h"
#include "runtime/guarded.h"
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
  // "held by ...". Until the read has completed it names `blocker`, the oldest key that the waiter itself saw.
  std::string describe(const std::optional<KeyValue>& blocker) const;
  // The same for a caller that is still in its session's local queue.
  std::string describe_local_wait() const;

 private:
  struct Found {
    AnnotatedMutex mutex;
    std::optional<KeyValue> oldest CONCLAVE_GUARDED_BY(mutex);
  };

  const std::shared_ptr<SessionCore> session_;
  const LockSpec& spec_;
  const TimePoint deadline_;
  std::shared_ptr<Found> found_;  // null until scheduled
  Loop::TimerId timer_ = 0;
};

// Reads the oldest key with this prefix.
RangeOptions oldest_key(std::string prefix);

}  // namespace conclave::inline v1::internal
