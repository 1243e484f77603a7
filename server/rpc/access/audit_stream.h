// Standard output or standard error as the destination of the audit log.
//
// It uses the inherited descriptor, because /dev/stdout cannot be opened if it is a socket or belongs to another user.
// Other writers share that descriptor, so it stays in blocking mode.
#pragma once

#include <sys/types.h>

#include <atomic>
#include <chrono>
#include <memory>
#include <string_view>

#include "base/result.h"
#include "base/world.h"

namespace rpc {

class AuditStream {
 public:
  // Whether `path` is /dev/stdout, /dev/stderr or one of their aliases.
  static bool is_named_by(std::string_view path);
  // Fails if the process was started without that stream.
  static Result<std::unique_ptr<AuditStream>> open(std::string_view path, Clock& clock);
  ~AuditStream();
  AuditStream(const AuditStream&) = delete;
  AuditStream& operator=(const AuditStream&) = delete;

  // Writes `line` and a newline, and waits for the reader if necessary. One thread at a time.
  Status write(std::string_view line);
  // Makes running and later writes fail once `timeout` has passed. Thread-safe.
  void cancel_after(std::chrono::nanoseconds timeout) { deadline_ = clock_.monotonic() + timeout; }

 private:
  AuditStream(int inherited, Clock& clock);
  ssize_t write_some(std::string_view bytes) const;

  const int inherited_;
  Clock& clock_;
  mode_t mode_ = 0;
  int nonblocking_ = -1;  // the same pipe or terminal, if it can be opened again
  bool line_is_cut_ = false;
  std::atomic<std::chrono::nanoseconds> deadline_{std::chrono::nanoseconds::max()};
};

}  // namespace rpc
