#include "client/calls/call_limiter.h"

#include <optional>
#include <utility>

#include "client/calls/attempt_failure.h"
#include "client/core.h"
#include "runtime/weak_call.h"

namespace conclave::inline v1::internal {

// Owned by the queue, and then by its call.
class CallLimiter::Queued : public std::enable_shared_from_this<Queued> {
 public:
  Queued(CallLimiter& limiter, std::uint64_t number, Request request, const CallPolicy& policy, Done done)
      : core_(limiter.core_.shared_from_this()),
        limiter_(limiter),
        number_(number),
        policy_(policy),
        request_(std::move(request)),
        done_(std::move(done)) {}

  void arm(const std::stop_token& stop) {
    on_stop_.emplace(stop, weak_call(this, &Queued::give_up, Code::kCancelled));
    timer_ = core_->loop().at(policy_.deadline, weak_call(this, &Queued::give_up, Code::kDeadlineExceeded));
  }

  // Returns false if the call has ended before.
  bool run() CONCLAVE_EXCLUDES(mutex_) {
    core_->loop().cancel(timer_);  // the call has its own
    Done done;
    {
      const MutexGuard lock(mutex_);
      done.swap(done_);
    }
    if (!done) return false;
    const auto call =
        core_->start(std::move(request_), policy_, [self = shared_from_this(), done](Result<Reply> reply) {
          done(std::move(reply));
          self->limiter_.free_slot();
        });
    {
      const MutexGuard lock(mutex_);
      call_ = call;
      if (!stopped_) return true;
    }
    call->cancel(stopped_error());
    return true;
  }

  void give_up(Code code) CONCLAVE_EXCLUDES(mutex_) {
    Done unsent;
    std::shared_ptr<PendingCall> call;
    {
      const MutexGuard lock(mutex_);
      unsent.swap(done_);
      stopped_ = stopped_ || code == Code::kCancelled;
      if (stopped_) call = call_.lock();
    }
    if (call) call->cancel(stopped_error());
    if (!unsent) return;
    core_->loop().cancel(timer_);
    limiter_.withdraw(number_);
    unsent(fail(code == Code::kCancelled ? stopped_error() : expired_before_sending()));
  }

 private:
  const std::shared_ptr<Core> core_;
  CallLimiter& limiter_;
  const std::uint64_t number_;
  const CallPolicy policy_;
  Request request_;
  std::atomic<Loop::TimerId> timer_{0};

  AnnotatedMutex mutex_;
  Done done_ CONCLAVE_GUARDED_BY(mutex_);  // null once the call has started or was given up
  bool stopped_ CONCLAVE_GUARDED_BY(mutex_) = false;
  std::weak_ptr<PendingCall> call_ CONCLAVE_GUARDED_BY(mutex_);

  std::optional<std::stop_callback<std::function<void()>>> on_stop_;
};

void CallLimiter::start(Request request, const CallPolicy& policy, const std::stop_token& stop, Done done) {
  std::uint64_t number = 0;
  {
    const MutexGuard lock(mutex_);
    number = ++last_number_;
  }
  auto queued = std::make_shared<Queued>(*this, number, std::move(request), policy, std::move(done));
  queued->arm(stop);
  {
    const MutexGuard lock(mutex_);
    if (!stop.stop_requested()) waiting_.emplace(number, queued);
  }
  if (stop.stop_requested()) queued->give_up(Code::kCancelled);
  run_waiting();
}

void CallLimiter::withdraw(std::uint64_t number) {
  const MutexGuard lock(mutex_);
  waiting_.erase(number);  // the caller has another reference
}

void CallLimiter::free_slot() {
  {
    const MutexGuard lock(mutex_);
    --running_;
  }
  run_waiting();
}

// Calls that end at once, as all do when the client is closed, return to this function. The loop avoids a recursion.
void CallLimiter::run_waiting() {
  const MutexGuard lock(mutex_);
  if (std::exchange(starting_, true)) return;
  while (running_ < kAsyncCallsMax && !waiting_.empty()) {
    auto next = std::move(waiting_.extract(waiting_.begin()).mapped());
    ++running_;
    mutex_.unlock();
    const bool ran = next->run();
    next = nullptr;  // its captures are destroyed without the mutex
    mutex_.lock();
    if (!ran) --running_;
  }
  starting_ = false;
}

}  // namespace conclave::inline v1::internal
