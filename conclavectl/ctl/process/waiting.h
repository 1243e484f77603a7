// Lets the main thread sleep until a callback or a stop token wakes it.
#pragma once

#include <atomic>
#include <chrono>
#include <functional>
#include <initializer_list>
#include <stop_token>
#include <utility>

#include "base/pause.h"
#include "conclave/call.h"

namespace ctl {

class Wakeup {
 public:
  explicit Wakeup(std::stop_token stop) : stop_(std::move(stop)), on_stop_(stop_, [this] { notify(); }) {}

  // Thread-safe. Notifications that wait() has not yet seen count as one.
  void notify() {
    pending_ = true;
    pending_.notify_one();
  }

  // Returns false once the token has fired.
  bool wait() {
    pending_.wait(false);
    pending_ = false;
    return !stop_.stop_requested();
  }

 private:
  std::atomic<bool> pending_ = false;
  const std::stop_token stop_;
  const std::stop_callback<std::function<void()>> on_stop_;
};

inline void wait_for_any(std::initializer_list<std::stop_token> tokens) {
  const conclave::AnyStop any(tokens);
  Wakeup(any.token()).wait();
}

}  // namespace ctl
