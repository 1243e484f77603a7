// The published auth state of a member, and notifications when it changes. Thread-safe.
//
// A state is published before the key-value data of the same batch. A permission check that follows a read therefore
// uses a state that is at least as new as the data.
#pragma once

#include <atomic>
#include <functional>
#include <list>

#include "auth/state.h"
#include "base/thread.h"

namespace auth {

class Authority {
 public:
  // Runs on the publishing thread, after state() has changed. Must not subscribe or unsubscribe.
  using Listener = std::function<void(const State&)>;

  // After its destructor has returned, the listener is not running and is not called again.
  class Subscription {
   public:
    Subscription(Authority& authority, Listener listener);
    ~Subscription();
    Subscription(const Subscription&) = delete;
    Subscription& operator=(const Subscription&) = delete;

   private:
    Authority& authority_;
    std::list<Listener>::iterator position_;
  };

  explicit Authority(StatePtr state) : state_(std::move(state)) {}

  StatePtr state() const EXCLUDES(state_mutex_);
  // Changes whenever state() does. Read it before state() to detect a later change without taking a lock.
  uint64_t generation() const { return generation_.load(std::memory_order_acquire); }
  void publish(const StatePtr& state) EXCLUDES(state_mutex_, listeners_mutex_);

 private:
  mutable Mutex state_mutex_;
  StatePtr state_ GUARDED_BY(state_mutex_);
  std::atomic<uint64_t> generation_{0};
  Mutex listeners_mutex_;
  std::list<Listener> listeners_ GUARDED_BY(listeners_mutex_);
};

}  // namespace auth
