// Detects the loss of a lock, permit, claim, leadership or place in a barrier: the session is lost, or a key was
// deleted (by an operator, or with its lease). The watch starts from the revision of the grant and misses no deletion.
#pragma once

#include <atomic>
#include <chrono>
#include <functional>
#include <list>
#include <memory>
#include <optional>
#include <stop_token>
#include <string>
#include <vector>

#include "lock/hold.h"
#include "runtime/guarded.h"
#include "session/session_core.h"
#include "watch/follower.h"

namespace conclave::inline v1::internal {

constexpr std::chrono::milliseconds kWatchKeyAfter{250};  // so that a short hold costs no request

using MaxHold = std::optional<std::chrono::milliseconds>;

// Thread-safe.
class Ownership : public std::enable_shared_from_this<Ownership> {
 public:
  explicit Ownership(const Holds& holds, MaxHold max_hold = std::nullopt);

  void start() CONCLAVE_EXCLUDES(mutex_);
  void end() CONCLAVE_EXCLUDES(mutex_);  // what happens to the keys from here on is the owner's doing
  // Around a request of the owner that may delete the keys. A deletion in between is reported only by resume().
  void suspend() CONCLAVE_EXCLUDES(mutex_);
  void resume() CONCLAVE_EXCLUDES(mutex_);

  // For a call that is about to return kAborted: afterwards, held() is false and lost() has fired.
  Task<void> await_loss();
  // Logs a warning and counts the loss, unless it has done so before or the program has closed the session.
  void log_loss();

  // Reports the loss, unless the ownership has ended or is suspended.
  void gone() CONCLAVE_EXCLUDES(mutex_);

  bool held() const { return !suspended_ && !gone_ && !ended_ && !overdue() && session_->held(); }
  TimePoint due_at() const { return due_at_; }  // the end of `max_hold`, or kNever
  bool overdue() const { return due_at_ != kNever && BootClock::now() >= due_at_; }
  std::stop_token lost() const { return lost_.get_token(); }
  std::string why() const;  // it was lost
  SessionCore& session() const { return *session_; }

 private:
  void measure(Readings& readings) const;
  void follow() CONCLAVE_EXCLUDES(mutex_);
  void on_list(const Listing& listing);
  void on_session_lost();

  const std::shared_ptr<SessionCore> session_;
  const std::vector<LockKey> keys_;
  const HoldKind kind_;
  const TimePoint since_ = BootClock::now();
  const MaxHold max_hold_;
  const TimePoint due_at_ = max_hold_ ? after(*max_hold_) : kNever;
  std::vector<WatchOptions> watches_;
  std::vector<std::stop_token> vanished_;
  std::stop_source lost_;
  std::atomic<bool> loss_logged_{false};
  // Written under the mutex.
  std::atomic<bool> gone_{false};
  std::atomic<bool> gone_before_session_{false};
  std::atomic<bool> ended_{false};
  std::atomic<bool> suspended_{false};

  AnnotatedMutex mutex_;
  bool gone_while_suspended_ CONCLAVE_GUARDED_BY(mutex_) = false;
  Loop::TimerId timer_ CONCLAVE_GUARDED_BY(mutex_) = 0;
  std::shared_ptr<Follower> follower_ CONCLAVE_GUARDED_BY(mutex_);

  std::list<std::stop_callback<std::function<void()>>> callbacks_;  // set by start()
  std::shared_ptr<void> measured_;                                  // likewise
};

}  // namespace conclave::inline v1::internal
