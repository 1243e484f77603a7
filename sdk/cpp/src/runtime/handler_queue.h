// Passes the results of asynchronous calls to a callback thread, one at a time and in order.
#pragma once

#include <atomic>
#include <deque>
#include <functional>
#include <memory>
#include <utility>

#include "runtime/callbacks.h"
#include "runtime/guarded.h"

namespace conclave::inline v1::internal {

// Unlike a CallbackQueue, it refuses nothing: its length is that of the calls that were admitted. Thread-safe.
class HandlerQueue : public std::enable_shared_from_this<HandlerQueue> {
 public:
  explicit HandlerQueue(std::unique_ptr<CallbackQueue> queue) : queue_(std::move(queue)) {}

  void push(std::function<void()> handler) CONCLAVE_EXCLUDES(mutex_);

  // Pushes `handler`. With `bypass` or after enable_bypass(), runs it inside this call, regardless of other handlers.
  void dispatch(bool bypass, std::function<void()> handler) CONCLAVE_EXCLUDES(mutex_);
  void enable_bypass() { bypass_ = true; }
  // Whether the caller is a handler that has bypassed any queue. It must not wait for the SDK's threads or calls.
  static bool in_bypass();

  // Once the callback threads have stopped, runs the waiting handlers in the calling thread, and later ones inside
  // push(). If a handler calls this, the others run when it returns.
  void flush() CONCLAVE_EXCLUDES(mutex_);

 private:
  void run_next() CONCLAVE_EXCLUDES(mutex_);
  void run_all() CONCLAVE_EXCLUDES(mutex_);
  void after_handler() CONCLAVE_EXCLUDES(mutex_);
  std::function<void()> take() CONCLAVE_EXCLUDES(mutex_);  // null if none waits or one is running

  const std::unique_ptr<CallbackQueue> queue_;
  std::atomic<bool> bypass_{false};
  AnnotatedMutex mutex_;
  std::deque<std::function<void()>> waiting_ CONCLAVE_GUARDED_BY(mutex_);
  bool flushed_ CONCLAVE_GUARDED_BY(mutex_) = false;
  bool posted_ CONCLAVE_GUARDED_BY(mutex_) = false;  // run_next() is due or running
  bool running_ CONCLAVE_GUARDED_BY(mutex_) = false;
};

}  // namespace conclave::inline v1::internal
