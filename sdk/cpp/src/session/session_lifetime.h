// Ends a session once the program has no more use for it.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>

#include "session/session_source.h"

namespace conclave::inline v1::internal {

// Shared by the copies of a Session, its recipes, and what they have granted. A waiting acquisition does not share it,
// and neither does it keep the client running. Thread-safe; the destructor does not block.
class SessionLifetime {
 public:
  explicit SessionLifetime(std::shared_ptr<SessionSource> source);
  ~SessionLifetime();
  SessionLifetime(const SessionLifetime&) = delete;
  SessionLifetime& operator=(const SessionLifetime&) = delete;

  const std::shared_ptr<SessionSource>& source() const { return source_; }
  void orphan();  // leaves the lease to expire

  static Error ended_error();  // for a grant that arrives after the destruction

 private:
  const std::shared_ptr<SessionSource> source_;
  const std::uint64_t closer_;
  std::atomic<bool> orphaned_{false};
};

}  // namespace conclave::inline v1::internal
