// Queue::push. An item cannot prove that it was pushed, because a consumer may delete it at once. Each push therefore
// also writes its receipt to `__<name>/taken`, on condition that this key has not been deleted since it was read.
// After a lost response the producer deletes the key, which invalidates the request in case it is only delayed, and
// looks for the receipt in the key's history.
#pragma once

#include <chrono>

#include "lock/write_protocol.h"
#include "runtime/guarded.h"

namespace conclave::inline v1::internal {

// Saves a busy producer the read. An entry expires soon, because resolving a push needs the history since `seen`.
class ReceiptKeyCache {
 public:
  struct Entry {
    KeyValue key{};  // without a create revision, it must be read
    Revision seen{};
  };

  Entry get() CONCLAVE_EXCLUDES(mutex_) {
    const MutexGuard lock(mutex_);
    return BootClock::now() < expiry_ ? entry_ : Entry{};
  }
  void set(const Entry& entry) CONCLAVE_EXCLUDES(mutex_) {
    const MutexGuard lock(mutex_);
    entry_ = entry;
    expiry_ = after(kKeptFor);
  }

 private:
  static constexpr std::chrono::milliseconds kKeptFor{250};

  AnnotatedMutex mutex_;
  Entry entry_ CONCLAVE_GUARDED_BY(mutex_);
  TimePoint expiry_ CONCLAVE_GUARDED_BY(mutex_){};
};

Task<Status> push_with_receipt(Core& core, const QueueItem& item, Limit limit);

}  // namespace conclave::inline v1::internal
