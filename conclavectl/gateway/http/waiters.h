// Holds requests until a view changes or their time is up, with one thread for all of them.
#pragma once

#include <absl/synchronization/mutex.h>

#include <chrono>
#include <cstddef>
#include <functional>
#include <thread>
#include <vector>

namespace gateway {

using Clock = std::chrono::steady_clock;

class Waiters {
 public:
  // None of the functions may block or throw.
  struct Waiter {
    Clock::time_point deadline;
    std::function<bool()> ready;      // asked after each change
    std::function<bool()> abandoned;  // asked once a second
    std::function<void()> resume;
  };

  explicit Waiters(std::size_t limit) : limit_(limit), thread_([this] { run(); }) {}
  ~Waiters() { stop(); }

  [[nodiscard]] bool add(Waiter waiter);  // false at the limit
  void notify();                          // a view has changed
  std::size_t size() const;
  void stop();  // drops all waiters, and those added later

 private:
  void run();
  bool take_due(std::vector<Waiter>& due);  // waits; false after stop()

  const std::size_t limit_;
  mutable absl::Mutex mutex_;
  std::vector<Waiter> waiting_ ABSL_GUARDED_BY(mutex_);
  Clock::time_point next_sweep_ ABSL_GUARDED_BY(mutex_);
  bool changed_ ABSL_GUARDED_BY(mutex_) = false;
  bool stopped_ ABSL_GUARDED_BY(mutex_) = false;
  std::jthread thread_;
};

}  // namespace gateway
