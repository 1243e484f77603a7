#include "client/watch_starts.h"

#include <utility>

namespace conclave::inline v1::internal {

std::uint64_t WatchStarts::add(StartAfter start_after) {
  const MutexGuard lock(mutex_);
  waiting_.emplace(++last_number_, std::move(start_after));
  return last_number_;
}

void WatchStarts::remove(std::uint64_t number) {
  const MutexGuard lock(mutex_);
  waiting_.erase(number);
}

std::uint64_t WatchStarts::newest() const {
  const MutexGuard lock(mutex_);
  return waiting_.empty() ? 0 : waiting_.rbegin()->first;
}

// A watch stays listed until it has the revision. Otherwise a concurrent write could go ahead of it.
void WatchStarts::start_after(std::uint64_t number, Revision revision, std::uint64_t epoch) {
  while (true) {
    std::pair<std::uint64_t, StartAfter> oldest;
    {
      const MutexGuard lock(mutex_);
      if (waiting_.empty() || waiting_.begin()->first > number) return;
      oldest = *waiting_.begin();
    }
    oldest.second(revision, epoch);
    remove(oldest.first);
  }
}

}  // namespace conclave::inline v1::internal
