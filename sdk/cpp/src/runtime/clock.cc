#include "runtime/clock.h"

#include <mutex>
#include <set>
#include <utility>

#include "runtime/fork.h"

namespace conclave::inline v1::internal {

namespace {

std::mutex waiting_mutex;
[[maybe_unused]] const int waiting_mutex_kept = free_after_fork<waiting_mutex>();

// Never destroyed: objects of static storage may end after it would. With the mutex held.
std::set<const OnClockMoved*>& waiting() {
  static std::set<const OnClockMoved*>& waiting = *new std::set<const OnClockMoved*>;
  return waiting;
}

}  // namespace

OnClockMoved::OnClockMoved(std::function<void()> moved) : moved_(std::move(moved)) {
  const std::scoped_lock lock(waiting_mutex);
  waiting().insert(this);
}

OnClockMoved::~OnClockMoved() {
  const std::scoped_lock lock(waiting_mutex);
  waiting().erase(this);
}

void move_clock(std::chrono::nanoseconds by) {
  clock_moved += std::max(by, std::chrono::nanoseconds(0)).count();
  const std::scoped_lock lock(waiting_mutex);
  for (const OnClockMoved* one : waiting()) one->moved_();
}

}  // namespace conclave::inline v1::internal
