// A limited resource that clients share, such as the member's connections.
#pragma once

#include <atomic>
#include <cstdint>

namespace clients {

// The last sixteenth of the limit is a reserve, which the largest holders cannot use. Thread-safe.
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
    if (free > limit_ / 2 || held > largest_.load(std::memory_order_relaxed))
      largest_.store(held, std::memory_order_relaxed);
    if (is_within_share(held, free)) return Grant::kGranted;
    if (light_use && free > limit_ / 32) return Grant::kOverShare;
    release();
    count_refusal();
    return Grant::kRefused;
  }
  void release() { used_.fetch_sub(1, std::memory_order_relaxed); }
  // Whether a client's latest unit would be granted now. `held` includes it.
  bool would_grant_again(int64_t held) const { return is_within_share(held - 1, limit_ - used() + 1); }
  // Whether half of the units for light uses beyond a share are taken.
  bool is_nearly_exhausted() const { return limit_ - used() <= limit_ * 3 / 64; }
  void count_refusal() { refusals_.fetch_add(1, std::memory_order_relaxed); }

  int64_t limit() const { return limit_; }
  int64_t used() const { return used_.load(std::memory_order_relaxed); }
  int64_t refusals() const { return refusals_.load(std::memory_order_relaxed); }

 private:
  // The last units go only to holders of less than what is free, so that a series of leaks cannot use them up.
  bool is_within_share(int64_t held, int64_t free) const {
    if (free > limit_ / 16 || held < free) return true;
    return free > limit_ / 64 && held < largest_.load(std::memory_order_relaxed) / 4;
  }

  const int64_t limit_;
  std::atomic<int64_t> used_{0};
  std::atomic<int64_t> largest_{0};  // the most that a client has held since the pool was last half empty
  std::atomic<int64_t> refusals_{0};
};

}  // namespace clients
