// The unlocks and lease revocations that a client is completing in the background. try_lock and the reads of a lock's
// queue wait for them, so that they do not find the client's own released key.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <stop_token>
#include <string>

#include "runtime/guarded.h"
#include "runtime/limit.h"
#include "runtime/task.h"

namespace conclave::inline v1::internal {

class Core;

// Thread-safe.
class PendingReleases {
 public:
  explicit PendingReleases(Core& core) : core_(core) {}

  // A release of lock `name` is in flight until the result is destroyed. A lease revocation has no name, because it may
  // release any lock.
  std::shared_ptr<void> begin(std::optional<std::string> name) CONCLAVE_EXCLUDES(mutex_);

  // Waits for the releases that are in flight now and may affect `name`.
  Task<Status> wait(const std::string& name, Limit limit);

 private:
  using Releases = std::multimap<std::optional<std::string>, std::stop_source>;  // each fires when its release ends

  void end(Releases::iterator release) CONCLAVE_EXCLUDES(mutex_);
  std::vector<std::stop_token> affecting(const std::string& name) CONCLAVE_EXCLUDES(mutex_);

  Core& core_;
  AnnotatedMutex mutex_;
  Releases releases_ CONCLAVE_GUARDED_BY(mutex_);
};

}  // namespace conclave::inline v1::internal
