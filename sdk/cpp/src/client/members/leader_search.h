// Moves a client that writes often to the leader, which saves each write a round trip. All of its calls move, so a
// serializable read still sees the client's own writes. Other clients stay spread over the members. Thread-safe.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>

#include "runtime/clock.h"
#include "runtime/guarded.h"

namespace conclave::inline v1::internal {

class Core;

class LeaderSearch {
 public:
  explicit LeaderSearch(Core& core) : core_(core) {}

  void wrote(std::size_t endpoint, std::uint64_t term);  // after each successful write; no mutex may be held

 private:
  bool is_due(std::size_t endpoint, std::uint64_t term);
  void found(std::size_t endpoint);

  Core& core_;
  AnnotatedMutex mutex_;
  std::uint64_t term_ CONCLAVE_GUARDED_BY(mutex_) = 0;
  std::optional<std::size_t> leader_ CONCLAVE_GUARDED_BY(mutex_);  // in that term
  TimePoint period_start_ CONCLAVE_GUARDED_BY(mutex_){};
  int writes_ CONCLAVE_GUARDED_BY(mutex_) = 0;  // in that period
  TimePoint searched_at_ CONCLAVE_GUARDED_BY(mutex_){};
  std::chrono::seconds pause_ CONCLAVE_GUARDED_BY(mutex_){0};  // grows while the leader is unlisted, or keeps failing
};

}  // namespace conclave::inline v1::internal
