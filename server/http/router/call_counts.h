// What happened to the calls of one method, for the metrics grpc_server_*. Each io thread has its own numbers, which
// only it writes: counting costs no lock. JSON calls count as well, as in etcd, whose gateway makes them by gRPC.
#pragma once

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>

#include "base/result.h"

namespace http {

// Events of a call. From kCallHandled on: it ended, with the code that is added.
inline constexpr size_t kCallStarted = 0;
inline constexpr size_t kCallReceived = 1;  // a message
inline constexpr size_t kCallSent = 2;      // a message
inline constexpr size_t kCallHandled = 3;
inline constexpr size_t kCallCodes = static_cast<size_t>(Code::kUnauthenticated) + 1;

class CallCounts {
 public:
  // Owner's thread.
  void add(size_t event) {
    counts_[event].store(counts_[event].load(std::memory_order_relaxed) + 1, std::memory_order_relaxed);
  }
  // Any thread, for counts that have no owner.
  void add_shared(size_t event) { counts_[event].fetch_add(1, std::memory_order_relaxed); }
  uint64_t of(size_t event) const { return counts_[event].load(std::memory_order_relaxed); }

 private:
  std::array<std::atomic<uint64_t>, kCallHandled + kCallCodes> counts_{};
};

inline size_t handled_as(const Status& outcome) {
  return kCallHandled + (outcome ? 0 : static_cast<size_t>(outcome.error().code));
}

}  // namespace http
