// Blocking acquisition, shared by Mutex, SharedMutex, Semaphore, Election and DoubleBarrier.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "conclave/call.h"
#include "conclave/contender.h"
#include "conclave/result.h"
#include "lock/hold.h"
#include "lock/lock_spec.h"
#include "session/session_source.h"

namespace conclave::inline v1::internal {

// Waits its turn on one lease, first among the session's callers, then among the sessions. `queued` runs in the
// caller's thread once the key exists.
Result<std::unique_ptr<Hold>> acquire_hold(const std::shared_ptr<SessionCore>& session, const LockSpec& spec,
                                           TimePoint deadline, const std::stop_token& stop,
                                           const std::function<void()>& queued = nullptr);

// One lock name used through one Session. If the session reopens, wait() and try_now() continue on the new lease.
class Claim {
 public:
  Claim(const Session& session, LockSpec spec);

  Result<std::unique_ptr<Hold>> wait(const CallOptions& call, std::string value = {}) const;
  // Null if it would have to wait.
  Result<std::unique_ptr<Hold>> try_now(const CallOptions& call) const;
  // For a recipe with its own protocol: `arrive` creates the key and waits.
  using Arrive = std::function<Status(Hold& hold, TimePoint deadline)>;
  Result<std::unique_ptr<Hold>> wait_with(const CallOptions& call, const Arrive& arrive) const;

  // The keys of the queue, oldest first, read after this client's earlier releases. A `limit` of zero returns all.
  Result<std::vector<KeyValue>> read_queue(const CallOptions& call, std::int64_t limit) const;
  Result<std::vector<Contender>> contenders(const CallOptions& call) const;

  const std::shared_ptr<Handle>& handle() const { return handle_; }
  const std::shared_ptr<SessionSource>& source() const { return source_; }
  const LockSpec& spec() const { return spec_; }

 private:
  using Attempt = std::function<Result<std::unique_ptr<Hold>>(const std::shared_ptr<SessionCore>& session)>;
  Result<std::shared_ptr<SessionCore>> live_session(TimePoint deadline, const std::stop_token& stop) const;
  Result<std::unique_ptr<Hold>> on_live_session(TimePoint deadline, const std::stop_token& stop,
                                                const Attempt& attempt) const;

  const std::shared_ptr<Handle> handle_;
  const std::shared_ptr<SessionSource> source_;
  const LockSpec spec_;
};

}  // namespace conclave::inline v1::internal
