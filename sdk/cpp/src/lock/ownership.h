// Detects the loss of a lock, permit, leadership or place in a barrier: the session is lost, or the key was deleted (by
// an operator, or with its lease). The key is watched once it has been held for 250 ms, so a short hold costs no
// request. The watch starts from the revision of the grant and misses no deletion.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <stop_token>
#include <string>

#include "lock/hold.h"
#include "session/session_core.h"
#include "watch/watch_core.h"

namespace conclave::inline v1::internal {

class Ownership : public std::enable_shared_from_this<Ownership> {
 public:
  explicit Ownership(const Hold& hold);

  void start();
  void end();  // what happens to the key from here on is the owner's doing
  // Around a request of the owner that may delete the key. A deletion in between is reported only by resume().
  void suspend();
  void resume();

  // Passes on the result of a call made under the hold. A caller that gets kAborted finds held() false and lost()
  // fired.
  template <class T>
  Result<T> observe(Result<T> result) {
    if (!result && result.error().code == Code::kAborted) await_loss();
    return result;
  }

  bool held() const { return !suspended_ && !gone_ && !ended_ && session_->held(); }
  std::stop_token lost() const { return lost_.get_token(); }
  std::string why() const;  // it was lost
  SessionCore& session() const { return *session_; }

 private:
  struct Fire {
    std::weak_ptr<Ownership> ownership;
    void operator()() const {
      const auto self = ownership.lock();
      if (!self) return;
      self->session_->core().firing().fire(self->lost_);
      self->end();
    }
  };

  void watch();
  void await_loss();
  void follow();
  void look();
  void gone();

  const std::shared_ptr<SessionCore> session_;
  const LockName name_;
  const std::string key_;
  const std::string marker_;
  const std::int64_t revision_;  // at which the key was created
  const Revision watch_from_;
  const std::stop_token vanished_;
  std::stop_source lost_;
  std::atomic<bool> gone_{false};       // written under the mutex
  std::atomic<bool> ended_{false};      // so is this
  std::atomic<bool> suspended_{false};  // and this
  std::optional<std::stop_callback<Fire>> on_session_lost_;
  std::optional<std::stop_callback<std::function<void()>>> on_vanished_;

  std::mutex mutex_;
  bool gone_while_suspended_ = false;
  Loop::TimerId timer_ = 0;
  std::shared_ptr<WatchCore> watch_;
  std::string refusal_;  // the last one that was logged
  std::shared_ptr<Call> call_;
};

}  // namespace conclave::inline v1::internal
