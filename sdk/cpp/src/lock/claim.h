// What Mutex, Election and their relatives share: one name for one session, and the way to a key below it.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "conclave/call.h"
#include "conclave/result.h"
#include "lock/hold.h"
#include "session/session_core.h"

namespace conclave::inline v1::internal {

class Claim {
 public:
  Claim(std::shared_ptr<SessionCore> session, std::string name, HoldKind kind);

  // Waits its turn, first among the threads of the session, then among the sessions. `queued` runs in the caller's
  // thread once the key is there.
  Result<std::unique_ptr<Hold>> wait(std::string value, const CallOptions& call,
                                     const std::function<void()>& queued = nullptr) const;
  // Null: somebody holds or awaits it.
  Result<std::unique_ptr<Hold>> try_now(const CallOptions& call) const;

  // The same with a key of its own for each hold. `arrive` creates it and waits its turn, or gives false: not now.
  using Arrive = std::function<Status(Hold& hold, TimePoint deadline, const std::stop_token& stop)>;
  using TryToArrive = std::function<Result<bool>(Hold& hold, TimePoint deadline, const std::stop_token& stop)>;
  Result<std::unique_ptr<Hold>> wait_as(LockName name, const CallOptions& call, const Arrive& arrive) const;
  Result<std::unique_ptr<Hold>> try_as(LockName name, const CallOptions& call, const TryToArrive& arrive) const;

  const std::string& given_name() const { return name_; }
  SessionCore& session() const { return *session_; }
  LockName name() const { return {name_, session_->lease()}; }

 private:
  bool over(const CallOptions& call, TimePoint deadline) const;
  Error ended(const CallOptions& call) const;
  Error waited(Error error, const CallOptions& call) const;

  const std::shared_ptr<SessionCore> session_;
  const std::string name_;
  const HoldKind kind_;
};

}  // namespace conclave::inline v1::internal
