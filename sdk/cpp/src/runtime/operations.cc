#include "runtime/operations.h"

namespace conclave::inline v1::internal {

namespace {
constexpr int kStepsBetweenTimers = 32;
}

std::shared_ptr<void> Operations::track() {
  const MutexGuard lock(mutex_);
  ++tracked_;
  return {nullptr, [self = shared_from_this()](std::nullptr_t) {
            const MutexGuard ending(self->mutex_);
            --self->tracked_;
            if (self->phase_ == Phase::kFinishing) self->changed_.notify_one();
          }};
}

bool Operations::enqueue(Executor::Work step) {
  const MutexGuard lock(mutex_);
  if (phase_ == Phase::kFinished) return false;
  steps_.push_back(std::move(step));
  if (phase_ == Phase::kIdle) schedule();
  if (phase_ == Phase::kFinishing) changed_.notify_one();
  return true;
}

void Operations::schedule() {
  phase_ = Phase::kScheduled;
  loop_.post([self = shared_from_this()] { self->run_steps(); });
}

void Operations::run_first() {
  const Executor::Work step = std::move(steps_.front());
  steps_.pop_front();
  mutex_.unlock();
  step();
  mutex_.lock();
}

void Operations::run_steps() {
  const MutexGuard lock(mutex_);
  in_step_ = true;
  for (int i = 0; i < kStepsBetweenTimers && !steps_.empty(); ++i) run_first();
  in_step_ = false;
  if (phase_ != Phase::kScheduled) return;
  if (!steps_.empty()) return schedule();
  phase_ = Phase::kIdle;
}

// A step may release the client's last reference and so call this. Its task then ends after this returns.
void Operations::finish() {
  const MutexGuard lock(mutex_);
  phase_ = Phase::kFinishing;
  const std::size_t own = in_step_ ? 1 : 0;
  while (!steps_.empty() || tracked_ > own) steps_.empty() ? changed_.wait(mutex_) : run_first();
  phase_ = Phase::kFinished;
}

}  // namespace conclave::inline v1::internal
