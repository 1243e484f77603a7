// State shared by all sessions of one client: lock requests that no thread waits for, and releases in flight.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <stop_token>
#include <string>

#include "client/async_calls.h"
#include "client/core.h"
#include "runtime/guarded.h"

namespace conclave::inline v1::internal {

class SessionGroup : public std::enable_shared_from_this<SessionGroup> {
 public:
  static std::shared_ptr<SessionGroup> of(const Core& core);
  explicit SessionGroup(const Core& core);

  // Limits the connections that background lock requests use. It is separate from the queue of async.h, so that a
  // backlog of application calls does not delay an unlock.
  AsyncCalls& requests() { return *requests_; }

  // A release of lock `name` is in flight until the result is destroyed. A lease revocation has no name, because it may
  // release any lock.
  std::shared_ptr<void> begin_release(std::optional<std::string> name);
  // Waits for the releases that are in flight now and may affect `name`.
  Status wait_for_releases(const std::string& name, TimePoint deadline, const std::stop_token& stop);

 private:
  using Releases = std::multimap<std::optional<std::string>, std::stop_source>;  // each fires when its release ends
  void end_release(Releases::iterator release);

  const std::shared_ptr<AsyncCalls> requests_;
  AnnotatedMutex mutex_;
  Releases releases_ CONCLAVE_GUARDED_BY(mutex_);
};

}  // namespace conclave::inline v1::internal
