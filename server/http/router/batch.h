// Runs several unary calls that arrived in one JSON request. Each passes the interceptors and is counted as if it had
// arrived alone.
#pragma once

#include <cstddef>
#include <vector>

#include "http/router/handler.h"

namespace http {

// The responses to reads that one batch may hold. Larger ones need the response budget, which a batch does not use.
inline constexpr size_t kBatchReadBytesMax = size_t{256} * 1024;

struct BatchedCall {
  const UnaryMethod* method = nullptr;
  MessagePtr request;
  bool read_only = false;
};

// Call it on an io thread. When all calls have ended, `reply` gets the line {"responses":N} and then one line per call:
// its response, its error, or {"resend":true} for a read whose response does not fit.
void run_batch(std::vector<BatchedCall> calls, CallInfo info, Reply reply);

}  // namespace http
