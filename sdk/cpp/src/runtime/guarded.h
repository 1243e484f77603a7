// A mutex with clang's thread-safety annotations (-Wthread-safety).
#pragma once

#include <mutex>

#if defined(__clang__)
#define CONCLAVE_ANNOTATE(x) __attribute__((x))
#else
#define CONCLAVE_ANNOTATE(x)
#endif
#define CONCLAVE_GUARDED_BY(x) CONCLAVE_ANNOTATE(guarded_by(x))
#define CONCLAVE_REQUIRES(...) CONCLAVE_ANNOTATE(requires_capability(__VA_ARGS__))
#define CONCLAVE_EXCLUDES(...) CONCLAVE_ANNOTATE(locks_excluded(__VA_ARGS__))

namespace conclave::inline v1::internal {

// Usable with std::condition_variable_any.
class CONCLAVE_ANNOTATE(capability("mutex")) AnnotatedMutex {
 public:
  void lock() CONCLAVE_ANNOTATE(acquire_capability()) { mutex_.lock(); }
  void unlock() CONCLAVE_ANNOTATE(release_capability()) { mutex_.unlock(); }

 private:
  std::mutex mutex_;
};

class CONCLAVE_ANNOTATE(scoped_lockable) MutexGuard {
 public:
  explicit MutexGuard(AnnotatedMutex& mutex) CONCLAVE_ANNOTATE(acquire_capability(mutex)) : mutex_(mutex) {
    mutex_.lock();
  }
  ~MutexGuard() CONCLAVE_ANNOTATE(release_capability()) { mutex_.unlock(); }
  MutexGuard(const MutexGuard&) = delete;
  MutexGuard& operator=(const MutexGuard&) = delete;

 private:
  AnnotatedMutex& mutex_;
};

}  // namespace conclave::inline v1::internal
