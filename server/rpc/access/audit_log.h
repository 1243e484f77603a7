// Writes audit records on a thread of its own, so that a slow disk or reader never stalls a request. Thread-safe.
//
// Records that cannot be queued or written are counted in a metric, in the server log and in the audit log itself.
#pragma once

#include <memory>
#include <string>
#include <thread>
#include <variant>
#include <vector>

#include "base/rotating_file.h"
#include "base/thread.h"
#include "base/world.h"
#include "metrics/registry.h"
#include "rpc/access/audit_record.h"
#include "rpc/access/audit_stream.h"

namespace rpc {

class AuditLog {
 public:
  using Output = std::variant<std::unique_ptr<RotatingFile>, std::unique_ptr<AuditStream>>;

  static constexpr size_t kQueueBytesMax = 32 << 20;

  AuditLog(Output output, Clock& clock, metrics::Registry& metrics, size_t queue_bytes_max = kQueueBytesMax);
  ~AuditLog();  // writes what is queued, but waits only briefly for the reader of a stream
  AuditLog(const AuditLog&) = delete;
  AuditLog& operator=(const AuditLog&) = delete;

  void add(const AuditRecord& record) EXCLUDES(mutex_);

 private:
  void run() EXCLUDES(mutex_);
  Status write(const std::vector<std::string>& lines, uint64_t lost);

  const Output output_;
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
