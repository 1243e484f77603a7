// For queues that share their prefix with other keys: the revision below which no item is left. It saves consumers
// from listing those keys for each pop.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <string>

#include "conclave/types.h"
#include "runtime/clock.h"
#include "runtime/guarded.h"

namespace conclave::inline v1::internal {

// A restore can bring items back without the client noticing, so a floor also expires.
struct QueueFloor {
  Revision revision{};      // no item has a lower create revision
  std::uint64_t epoch = 0;  // of the history
  TimePoint expires_at{};
  std::size_t claims = 0;  // how many the last search found; it only sizes the next one
};

// Thread-safe.
class QueueFloors {
 public:
  // Returns the stored floor if it is valid in the history `epoch`, and otherwise a new one at revision zero.
  QueueFloor get(const std::string& queue, std::uint64_t epoch) const CONCLAVE_EXCLUDES(mutex_) {
    const MutexGuard lock(mutex_);
    const auto found = floors_.find(queue);
    if (found != floors_.end() && found->second.epoch == epoch && BootClock::now() < found->second.expires_at)
      return found->second;
    return {.epoch = epoch, .expires_at = after(kKeptFor)};
  }

  // `floor` is a result of get() with a higher revision, or another number of claims. It may displace the floor of
  // another queue.
  void set(const std::string& queue, const QueueFloor& floor) CONCLAVE_EXCLUDES(mutex_) {
    const MutexGuard lock(mutex_);
    if (floors_.size() == kQueuesMax && !floors_.contains(queue)) floors_.erase(floors_.begin());
    floors_.insert_or_assign(queue, floor);
  }

 private:
  static constexpr std::chrono::minutes kKeptFor{1};
  static constexpr std::size_t kQueuesMax = 1024;

  mutable AnnotatedMutex mutex_;
  std::map<std::string, QueueFloor> floors_ CONCLAVE_GUARDED_BY(mutex_);
};

}  // namespace conclave::inline v1::internal
