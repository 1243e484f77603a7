// Writes audit records on a thread of its own, so that a slow disk never stalls a request. Thread-safe.
//
// Records that cannot be queued or written are counted in a metric, in the server log and in the audit log itself.
#pragma once

#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "base/rotating_file.h"
#include "base/thread.h"
#include "base/world.h"
#include "metrics/registry.h"
#include "rpc/access/audit_record.h"

namespace rpc {

class AuditLog {
 public:
  static constexpr size_t kQueueBytesMax = 32 << 20;

  AuditLog(std::unique_ptr<RotatingFile> file, Clock& clock, metrics::Registry& metrics,
           size_t queue_bytes_max = kQueueBytesMax);
  ~AuditLog();  // writes what is queued
  AuditLog(const AuditLog&) = delete;
  AuditLog& operator=(const AuditLog&) = delete;

  void add(const AuditRecord& record) EXCLUDES(mutex_);

 private:
  void run() EXCLUDES(mutex_);
  Status write(const std::vector<std::string>& lines, uint64_t lost);

  const std::unique_ptr<RotatingFile> file_;
  Clock& clock_;
  const size_t queue_bytes_max_;
  metrics::Counter& lost_total_;
  Mutex mutex_;
  Condition changed_;
  std::vector<std::string> queue_ GUARDED_BY(mutex_);
  size_t queue_bytes_ GUARDED_BY(mutex_) = 0;
  uint64_t dropped_ GUARDED_BY(mutex_) = 0;
  bool stopping_ GUARDED_BY(mutex_) = false;
  std::thread thread_;
};

}  // namespace rpc
