// The current version of an immutable value that threads share.
#pragma once

#include <absl/synchronization/mutex.h>

#include <memory>

#include "serve/mutex_lock.h"

namespace gateway {

template <class T>
class Published {
 public:
  std::shared_ptr<const T> get() const {
    const serve::MutexLock lock(mutex_);
    return value_;
  }
  void set(std::shared_ptr<const T> value) {
    const serve::MutexLock lock(mutex_);
    value_.swap(value);
  }

 private:
  mutable absl::Mutex mutex_;
  std::shared_ptr<const T> value_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace gateway
