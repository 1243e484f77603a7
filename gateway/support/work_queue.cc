#include "gateway/support/work_queue.h"

#include <utility>

#include "serve/mutex_lock.h"

namespace gateway {

WorkQueue::WorkQueue(int threads) {
  threads_.reserve(static_cast<std::size_t>(threads));
  for (int i = 0; i < threads; ++i) {
    threads_.emplace_back([this] {
      while (const auto job = next()) job();
    });
  }
}

void WorkQueue::post(std::function<void()> job) {
  const serve::MutexLock lock(mutex_);
  if (!stopped_) jobs_.push_back(std::move(job));
  posted_.Signal();
}

std::function<void()> WorkQueue::next() {
  const serve::MutexLock lock(mutex_);
  while (jobs_.empty() && !stopped_) posted_.Wait(&mutex_);
  if (stopped_) return nullptr;
  auto job = std::move(jobs_.front());
  jobs_.pop_front();
  return job;
}

void WorkQueue::stop() {
  {
    const serve::MutexLock lock(mutex_);
    stopped_ = true;
    jobs_.clear();
    posted_.SignalAll();
  }
  threads_.clear();
}

}  // namespace gateway
