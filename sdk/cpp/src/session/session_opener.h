// The retry loop that obtains a lease in the background, for a reopening Session, a Registry, a Candidate and an
// adoption report. The owner holds the session and decides when it needs the next one.
#pragma once

#include <chrono>
#include <memory>

#include "client/core.h"
#include "runtime/guarded.h"
#include "session/session_core.h"

namespace conclave::inline v1::internal {

// Called on the timer thread, and never after SessionOpener::end().
class SessionOwner {
 public:
  virtual ~SessionOwner() = default;
  virtual bool needs_session() { return true; }                       // checked before each attempt
  virtual void on_session(std::shared_ptr<SessionCore> session) = 0;  // its keepalives start after this call
  virtual void on_grant_failed(const Error& error) = 0;
  virtual void on_session_lost(LeaseId /*lease*/) {}
};

class SessionOpener : public std::enable_shared_from_this<SessionOpener> {
 public:
  struct Options {
    std::chrono::seconds ttl{};
    Urgency urgency = Urgency::kOrdinary;
    Backoff refused_backoff = Backoff();  // after errors that repeating does not cure
    SessionCore::Listener on_state = nullptr;
    int keepalives_per_ttl = kKeepalivesPerTtl;
  };

  SessionOpener(std::shared_ptr<Core> core, SessionOwner& owner, Options options);

  // Starts the loop after `delay`, unless it is running. The owner may hold its mutex.
  void open(std::chrono::milliseconds delay = {});
  void end();  // waits for a running call to the owner, which therefore must not hold its mutex
  std::shared_ptr<SessionCore> make_session(const GrantedLease& granted);  // the owner is notified of its loss

 private:
  Task<void> run(std::chrono::milliseconds delay);
  bool is_needed() CONCLAVE_EXCLUDES(mutex_);
  void report(const Result<GrantedLease>& granted) CONCLAVE_EXCLUDES(mutex_);
  void on_lost(LeaseId lease);

  const std::shared_ptr<Core> core_;
  const Options options_;

  AnnotatedMutex mutex_;
  SessionOwner* owner_ CONCLAVE_GUARDED_BY(mutex_);  // null after end()
  std::stop_source stop_;
  bool running_ = false;  // timer thread only
};

}  // namespace conclave::inline v1::internal
