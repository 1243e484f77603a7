// Locks an absl::Mutex with any version of Abseil. Current ones deprecate the only spelling that older ones have.
#pragma once

#include <absl/synchronization/mutex.h>

namespace serve {

#if !defined(ABSL_LTS_RELEASE_VERSION) || ABSL_LTS_RELEASE_VERSION >= 20250814
inline void lock(absl::Mutex& mutex) ABSL_EXCLUSIVE_LOCK_FUNCTION(mutex) { mutex.lock(); }
inline void unlock(absl::Mutex& mutex) ABSL_UNLOCK_FUNCTION(mutex) { mutex.unlock(); }
#else
inline void lock(absl::Mutex& mutex) ABSL_EXCLUSIVE_LOCK_FUNCTION(mutex) { mutex.Lock(); }
inline void unlock(absl::Mutex& mutex) ABSL_UNLOCK_FUNCTION(mutex) { mutex.Unlock(); }
#endif

class ABSL_SCOPED_LOCKABLE MutexLock {
 public:
  explicit MutexLock(absl::Mutex& mutex) ABSL_EXCLUSIVE_LOCK_FUNCTION(mutex) : mutex_(mutex) { lock(mutex_); }
  MutexLock(const MutexLock&) = delete;
  MutexLock& operator=(const MutexLock&) = delete;
  ~MutexLock() ABSL_UNLOCK_FUNCTION() { unlock(mutex_); }

 private:
  absl::Mutex& mutex_;
};

}  // namespace serve
