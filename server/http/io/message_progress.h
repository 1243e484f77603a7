// Detects a request message that holds memory of the shared budget without getting closer to its end.
#pragma once

#include <cstdint>
#include <optional>

#include "http/io/io_thread.h"

namespace http {

inline constexpr const char* kErrorStalled = "the request was not processed because its message arrived too slowly";

// Follows the messages of one request, one after another. I/O thread only.
//
// A message must grow by Limits::body_progress_bytes in each body_progress_period. While requests hold more than half
// of their budget, it must also grow by an eighth of its size, so that a trickle cannot keep a large message alive.
class MessageProgress {
 public:
  // Call at each sweep while `bytes` of a message are waiting. Returns true if the caller must end the request.
  //
  // `paused` means that the server is not taking input, usually because the client does not read its responses. That
  // time is not counted, unless the message is large and requests hold more than half of their budget.
  bool stalled(const Shared& shared, IoThread::Clock::time_point now, uint64_t bytes, bool paused);

  // Call when a message is complete. The next call of stalled() begins a new period.
  void reset() { period_end_.reset(); }

 private:
  std::optional<IoThread::Clock::time_point> period_end_;
  uint64_t bytes_before_ = 0;  // when the period began
};

}  // namespace http
