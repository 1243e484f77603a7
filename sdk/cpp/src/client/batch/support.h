// Whether an endpoint accepts batches. etcd, older members and some proxies do not. Thread-safe.
#pragma once

#include <atomic>
#include <memory>

#include "http/transport.h"
#include "runtime/guarded.h"
#include "runtime/loop.h"

namespace conclave::inline v1::internal {

class BatchSupport : public std::enable_shared_from_this<BatchSupport> {
 public:
  BatchSupport() = default;
  ~BatchSupport();
  BatchSupport(const BatchSupport&) = delete;
  BatchSupport& operator=(const BatchSupport&) = delete;

  // While false, asks `member` in the background, at most every 2 s.
  bool is_confirmed(Member& member) CONCLAVE_EXCLUDES(mutex_);
  // Makes is_confirmed() false for at least 2 s.
  void pause();

 private:
  std::atomic<bool> confirmed_{false};
  std::atomic<TimePoint> next_check_{TimePoint{}};
  AnnotatedMutex mutex_;
  std::shared_ptr<Exchange> check_ CONCLAVE_GUARDED_BY(mutex_);
};

}  // namespace conclave::inline v1::internal
