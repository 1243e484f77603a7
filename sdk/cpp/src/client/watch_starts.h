// The watches that do not know their first revision yet, because the application gave none and no member has accepted
// them. A write of the same client could overtake their requests, so it first gives them a revision that precedes it.
#pragma once

#include <cstdint>
#include <functional>
#include <map>

#include "conclave/types.h"
#include "runtime/guarded.h"

namespace conclave::inline v1::internal {

// Thread-safe.
class WatchStarts {
 public:
  // Makes a watch begin after `revision` of the history `epoch`, unless it already knows where it begins.
  using StartAfter = std::function<void(Revision revision, std::uint64_t epoch)>;

  // Returns a number for remove(), which is higher than all earlier ones.
  std::uint64_t add(StartAfter start_after) CONCLAVE_EXCLUDES(mutex_);
  void remove(std::uint64_t number) CONCLAVE_EXCLUDES(mutex_);
  // Returns the highest number of a waiting watch, or zero if there is none.
  std::uint64_t newest() const CONCLAVE_EXCLUDES(mutex_);
  // Passes the revision to the watches up to `number`, on the caller's thread, and removes them.
  void start_after(std::uint64_t number, Revision revision, std::uint64_t epoch) CONCLAVE_EXCLUDES(mutex_);

 private:
  mutable AnnotatedMutex mutex_;
  std::map<std::uint64_t, StartAfter> waiting_ CONCLAVE_GUARDED_BY(mutex_);
  std::uint64_t last_number_ CONCLAVE_GUARDED_BY(mutex_) = 0;
};

}  // namespace conclave::inline v1::internal
