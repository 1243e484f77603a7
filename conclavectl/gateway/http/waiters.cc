#include "gateway/http/waiters.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "serve/mutex_lock.h"

namespace gateway {

bool Waiters::add(Waiter waiter) {
  const serve::MutexLock lock(mutex_);
  if (waiting_.size() >= limit_) return false;
  changed_ = changed_ || waiter.ready();  // its notification may have come already
  if (!stopped_) waiting_.push_back(std::move(waiter));
  return true;
}

void Waiters::notify() {
  const serve::MutexLock lock(mutex_);
  changed_ = true;
}

std::size_t Waiters::size() const {
  const serve::MutexLock lock(mutex_);
  return waiting_.size();
}

void Waiters::stop() {
  {
    const serve::MutexLock lock(mutex_);
    stopped_ = changed_ = true;
    waiting_.clear();
  }
  if (thread_.joinable()) thread_.join();
}

void Waiters::run() {
  for (std::vector<Waiter> due; take_due(due); due.clear()) {
    for (const Waiter& waiter : due) waiter.resume();
  }
}

bool Waiters::take_due(std::vector<Waiter>& due) {
  const serve::MutexLock lock(mutex_);
  mutex_.AwaitWithTimeout(absl::Condition(&changed_), absl::Milliseconds(50));
  const bool changed = std::exchange(changed_, false);
  const Clock::time_point now = Clock::now();
  if (now >= next_sweep_) {
    next_sweep_ = now + std::chrono::seconds(1);
    std::erase_if(waiting_, [](const Waiter& waiter) { return waiter.abandoned(); });
  }
  const auto first_due = std::partition(waiting_.begin(), waiting_.end(), [&](const Waiter& waiter) {
    return now < waiter.deadline && !(changed && waiter.ready());
  });
  std::move(first_due, waiting_.end(), std::back_inserter(due));
  waiting_.erase(first_due, waiting_.end());
  return !stopped_;
}

}  // namespace gateway
