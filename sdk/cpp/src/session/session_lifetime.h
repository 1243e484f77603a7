// Ends a session once the program has no more use for it.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>

#include "session/session_source.h"

namespace conclave::inline v1::internal {

// Shared by the copies of a Session and the holds that it has granted. It does not keep the client running.
// Thread-safe; the destructor does not block.
class SessionLifetime {
 public:
  explicit SessionLifetime(std::shared_ptr<SessionSource> source);
  ~SessionLifetime();
  SessionLifetime(const SessionLifetime&) = delete;
  SessionLifetime& operator=(const SessionLifetime&) = delete;

  void orphan();  // leaves the lease to expire

  static Error ended_error();  // of an acquisition that outlasts the copies of its Session

 private:
  const std::shared_ptr<SessionSource> source_;
  const std::uint64_t closer_;
  std::atomic<bool> orphaned_{false};
};

}  // namespace conclave::inline v1::internal
