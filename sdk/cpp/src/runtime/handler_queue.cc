#include "runtime/handler_queue.h"

#include <exception>
#include <utility>

#include "runtime/signal_mask.h"
#include "runtime/weak_call.h"

namespace conclave::inline v1::internal {

namespace {
thread_local int bypassing_handlers = 0;
}

void HandlerQueue::push(std::function<void()> handler) {
  {
    const MutexGuard lock(mutex_);
    waiting_.push_back(std::exchange(handler, nullptr));
    if (!flushed_) {
      if (!std::exchange(posted_, true)) queue_->post(weak_call(this, &HandlerQueue::run_next));
      return;
    }
  }
  run_all();
}

void HandlerQueue::dispatch(bool bypass, std::function<void()> handler) {
  if (!bypass && !bypass_) return push(std::exchange(handler, nullptr));
  ++bypassing_handlers;
  std::exception_ptr thrown;
  try {
    handler();
  } catch (...) {
    thrown = std::current_exception();
  }
  // The pool logs and counts it. It gets the only reference, because ThreadSanitizer cannot see the reference count.
  if (thrown) push([owned = std::move(thrown)] { std::rethrow_exception(owned); });
  handler = nullptr;  // it may own the client's last object
  --bypassing_handlers;
}

bool HandlerQueue::in_bypass() { return bypassing_handlers > 0; }

void HandlerQueue::flush() {
  {
    const MutexGuard lock(mutex_);
    flushed_ = true;
  }
  run_all();
}

std::function<void()> HandlerQueue::take() {
  const MutexGuard lock(mutex_);
  if (waiting_.empty() || running_) return nullptr;
  running_ = true;
  std::function<void()> handler = std::move(waiting_.front());
  waiting_.pop_front();
  return handler;
}

void HandlerQueue::run_next() {
  std::exception_ptr thrown;
  try {
    if (const auto handler = take()) handler();
  } catch (...) {
    thrown = std::current_exception();
  }
  after_handler();
  if (thrown) std::rethrow_exception(thrown);  // the callback pool logs and counts it
}

void HandlerQueue::after_handler() {
  {
    const MutexGuard lock(mutex_);
    running_ = false;
    if (!flushed_) {
      posted_ = !waiting_.empty();
      if (posted_) queue_->post(weak_call(this, &HandlerQueue::run_next));
      return;
    }
  }
  run_all();
}

void HandlerQueue::run_all() {
  const ApplicationSignals signals;
  while (auto handler = take()) {
    try {
      handler();
    } catch (...) {  // the client has ended, and its log with it
    }
    handler = nullptr;
    const MutexGuard lock(mutex_);
    running_ = false;
  }
}

}  // namespace conclave::inline v1::internal
