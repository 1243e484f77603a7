// A limited resource that clients share, such as the member's connections.
#pragma once

#include <atomic>
#include <cstdint>

namespace clients {

// Near the limit, only the largest holders are refused: what a client may hold depends on how much is still free. A
// single client can take 16/17 of the limit, and the rest remains for the others. Thread-safe.
class Pool {
 public:
  enum class Grant : uint8_t {
    kRefused,
    kOverShare,  // only for a light use: applications behind one address count as one client, but few are at fault
    kGranted,
  };

  explicit Pool(int64_t limit) : limit_(limit) {}

  // Takes one unit for a client that holds `held`, unless the result is kRefused.
  Grant take(int64_t held, bool light_use) {
    const int64_t free = limit_ - used_.fetch_add(1, std::memory_order_relaxed);
    // The last units go to small holders alone, so that a series of leaking clients cannot use them up.
    const bool scarce = free <= limit_ / 64;
    if (held < (scarce ? free : 16 * free)) return Grant::kGranted;
    if (light_use && !scarce && held < 32 * free) return Grant::kOverShare;
    release();
    refusals_.fetch_add(1, std::memory_order_relaxed);
    return Grant::kRefused;
  }
  void release() { used_.fetch_sub(1, std::memory_order_relaxed); }

  int64_t limit() const { return limit_; }
  int64_t used() const { return used_.load(std::memory_order_relaxed); }
  int64_t refusals() const { return refusals_.load(std::memory_order_relaxed); }

 private:
  const int64_t limit_;
  std::atomic<int64_t> used_{0};
  std::atomic<int64_t> refusals_{0};
};

}  // namespace clients
