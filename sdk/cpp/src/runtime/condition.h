// The condition variable of tasks; see wait_until() in client/calls/waits.h.
#pragma once

#include <stop_token>
#include <utility>

#include "runtime/guarded.h"

namespace conclave::inline v1::internal {

// Thread-safe.
class Condition {
 public:
  // Returns a token that fires at the next notify(). Take it before checking the state that it stands for.
  std::stop_token next() CONCLAVE_EXCLUDES(mutex_) {
    const MutexGuard lock(mutex_);
    if (!source_.stop_possible()) source_ = std::stop_source();
    return source_.get_token();
  }

  // Only schedules the waiting tasks, so the caller may hold a mutex.
  void notify() CONCLAVE_EXCLUDES(mutex_) {
    std::stop_source waiting(std::nostopstate);
    {
      const MutexGuard lock(mutex_);
      waiting.swap(source_);
    }
    waiting.request_stop();
  }

 private:
  AnnotatedMutex mutex_;
  std::stop_source source_ CONCLAVE_GUARDED_BY(mutex_){std::nostopstate};
};

}  // namespace conclave::inline v1::internal
