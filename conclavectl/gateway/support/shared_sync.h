// Lets one round trip to the cluster serve all consistent reads that arrived before it began.
#pragma once

#include <absl/synchronization/mutex.h>

#include <chrono>
#include <functional>
#include <stop_token>
#include <utility>

#include "conclave/result.h"
#include "serve/mutex_lock.h"

namespace gateway {

class SharedSync {
 public:
  using TimePoint = std::chrono::steady_clock::time_point;
  explicit SharedSync(std::function<conclave::Status(const std::stop_token&)> sync) : sync_(std::move(sync)) {}

  // Blocks, and throws conclave::Exception.
  void run(TimePoint arrived, const std::stop_token& stop) const {
    const serve::MutexLock lock(mutex_);
    if (began_ <= arrived) {
      const TimePoint now = std::chrono::steady_clock::now();
      result_ = sync_(stop);
      began_ = now;
    }
    if (!result_) throw conclave::Exception(result_.error());
  }

 private:
  const std::function<conclave::Status(const std::stop_token&)> sync_;
  mutable absl::Mutex mutex_;
  mutable TimePoint began_ ABSL_GUARDED_BY(mutex_);
  mutable conclave::Status result_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace gateway
