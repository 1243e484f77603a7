#include "http/io/message_progress.h"

#include <algorithm>

namespace http {

bool MessageProgress::stalled(const Shared& shared, IoThread::Clock::time_point now, uint64_t bytes, bool paused) {
  const Limits& limits = shared.options.limits;
  const bool scarce = shared.requests_bytes.load(std::memory_order_relaxed) > limits.requests_bytes_max / 2;
  const bool excused = paused && (!scarce || bytes < limits.body_progress_bytes);
  if (period_end_ && !excused) {
    if (now < *period_end_) return false;
    const uint64_t required = std::max<uint64_t>(limits.body_progress_bytes, scarce ? bytes_before_ / 8 : 0);
    if (bytes < bytes_before_ + required) return true;
  }
  period_end_ = now + limits.body_progress_period;
  bytes_before_ = bytes;
  return false;
}

}  // namespace http
