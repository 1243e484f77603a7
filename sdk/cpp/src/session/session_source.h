// The leases behind one Session: a single one, or with `reopen` one after another. Also runs `on_state`.
#pragma once

#include <atomic>
#include <chrono>
#include <cstddef>
#include <functional>
#include <memory>
#include <stop_token>
#include <string>

#include "client/core.h"
#include "conclave/session.h"
#include "runtime/guarded.h"
#include "runtime/retry.h"
#include "session/session_opener.h"

namespace conclave::inline v1::internal {

class SessionSource final : public SessionOwner, public std::enable_shared_from_this<SessionSource> {
 public:
  struct Current {
    std::shared_ptr<SessionCore> session;
    bool reopens = false;           // once lost, `session` will be replaced
    std::stop_token replaced = {};  // fires when it is replaced, or reopening ends; for callbacks that do not block
  };

  // Starts the keepalives of the first lease.
  static std::shared_ptr<SessionSource> start(const std::shared_ptr<Core>& core, SessionOptions options,
                                              const GrantedLease& granted);
  SessionSource(std::shared_ptr<Core> core, SessionOptions options);

  Core& core() const { return *core_; }
  const std::shared_ptr<SessionCore>& first() const { return first_; }
  Current current() const;
  // Returns a live session, waiting for the replacement of a lost one. kAborted if there will be none.
  Task<Result<std::shared_ptr<SessionCore>>> wait_live(Limit limit) const;
  // Whether a waiter that failed with `error` queues again. A deleted key is often the first sign of a lost lease.
  bool requeues_after(const Error& error) const { return error.code == Code::kAborted && current().reopens; }
  // Stops reopening and returns the last session. Must be called before destruction.
  std::shared_ptr<SessionCore> stop_reopening();
  // Ends the acquisitions, once the Session has no copy left.
  void abandon() { abandoned_.request_stop(); }
  std::stop_token abandoned() const { return abandoned_.get_token(); }
  void end_callbacks() { callbacks_->close(); }  // none runs or starts afterwards

  std::atomic<std::size_t>& async_acquisitions() { return async_acquisitions_; }  // how many are pending

 private:
  void report(SessionState state, const std::string& why);
  void on_session(std::shared_ptr<SessionCore> session) override;
  void on_grant_failed(const Error& error) override;
  void on_session_lost(LeaseId lease) override;

  const std::shared_ptr<Core> core_;
  const SessionOptions options_;
  const std::unique_ptr<CallbackQueue> callbacks_;
  std::shared_ptr<SessionOpener> opener_;  // set by start()
  std::shared_ptr<SessionCore> first_;     // set by start()
  std::atomic<std::size_t> async_acquisitions_{0};
  std::stop_source abandoned_;

  // Used on the timer thread only.
  Backoff backoff_;
  TimePoint changed_at_ = BootClock::now();  // when the current session was granted or lost
  bool failure_logged_ = false;

  mutable AnnotatedMutex mutex_;
  std::shared_ptr<SessionCore> current_ CONCLAVE_GUARDED_BY(mutex_);
  bool reopens_ CONCLAVE_GUARDED_BY(mutex_);
  std::stop_source replaced_ CONCLAVE_GUARDED_BY(mutex_);
};

}  // namespace conclave::inline v1::internal
