#include "runtime/firing.h"

#include <chrono>
#include <condition_variable>
#include <deque>
#include <functional>
#include <map>
#include <system_error>
#include <thread>
#include <utility>

#include "runtime/guarded.h"
#include "runtime/signal_mask.h"
#include "runtime/thread.h"

namespace conclave::inline v1::internal {

class ThreadFiring::State : public std::enable_shared_from_this<State> {
 public:
  void start() CONCLAVE_EXCLUDES(mutex_) {
    const MutexGuard lock(mutex_);
    add_thread();
  }

  // Returns false after stop().
  bool enqueue(const std::stop_source& source) CONCLAVE_EXCLUDES(mutex_) {
    const MutexGuard lock(mutex_);
    if (stopped_) return false;
    waiting_.push_back(source);
    dispatch();
    return true;
  }

  void stop() CONCLAVE_EXCLUDES(mutex_) {
    Threads threads;
    {
      const MutexGuard lock(mutex_);
      stopped_ = true;
      threads.swap(threads_);
      wake_.notify_all();
    }
    // Another callback may be waiting for the one that called this.
    const bool in_callback = threads.contains(std::this_thread::get_id());
    for (auto& [id, thread] : threads) in_callback ? thread.detach() : thread.join();
  }

 private:
  using Threads = std::map<std::thread::id, std::thread>;
  static constexpr std::chrono::seconds kSpareThreadIdleMax{1};

  void add_thread() CONCLAVE_REQUIRES(mutex_) {
    std::thread thread = start_thread("conclave-lost", std::bind_front(&State::run, shared_from_this()), mask_);
    const auto id = thread.get_id();
    threads_.emplace(id, std::move(thread));
    ++idle_;
  }

  // Finds a thread for the first waiting token.
  void dispatch() CONCLAVE_REQUIRES(mutex_) {
    if (waiting_.empty()) return;
    if (idle_ > 0) return wake_.notify_one();
    if (stopped_ || threads_.size() >= kFiringThreadsMax) return;
    try {
      add_thread();
    } catch (const std::system_error&) {  // the token waits for a running callback, or for the next attempt
    }
  }

  // Returns false if the calling thread is to end.
  bool wait_for_token() CONCLAVE_REQUIRES(mutex_) {
    while (waiting_.empty()) {
      if (stopped_) return false;
      if (idle_ == 1) {
        wake_.wait(mutex_);
        continue;
      }
      const bool expired = wake_.wait_for(mutex_, kSpareThreadIdleMax) == std::cv_status::timeout;
      if (expired && idle_ > 1 && waiting_.empty() && !stopped_) {
        threads_.extract(std::this_thread::get_id()).mapped().detach();
        return false;
      }
    }
    return true;
  }

  void run() CONCLAVE_EXCLUDES(mutex_) {
    while (true) {
      std::stop_source next(std::nostopstate);
      std::stop_token previous;
      {
        const MutexGuard lock(mutex_);
        const bool found = wait_for_token();
        --idle_;
        if (!found) return;
        next = std::move(waiting_.front());
        waiting_.pop_front();
        previous = std::exchange(last_taken_, next.get_token());
        dispatch();
      }
      // The thread that took the previous token is about to fire it, and sets the flag before it runs a callback.
      while (previous.stop_possible() && !previous.stop_requested()) std::this_thread::yield();
      {
        const ApplicationSignals signals;
        next.request_stop();
      }
      const MutexGuard lock(mutex_);
      ++idle_;
    }
  }

  const sigset_t mask_ = application_mask();  // enqueue() may run on a thread that serves other clients too
  AnnotatedMutex mutex_;
  std::condition_variable_any wake_;
  std::deque<std::stop_source> waiting_ CONCLAVE_GUARDED_BY(mutex_);  // at most two per session or held key
  std::stop_token last_taken_ CONCLAVE_GUARDED_BY(mutex_);
  Threads threads_ CONCLAVE_GUARDED_BY(mutex_);
  std::size_t idle_ CONCLAVE_GUARDED_BY(mutex_) = 0;  // threads that hold no token, including those still starting
  bool stopped_ CONCLAVE_GUARDED_BY(mutex_) = false;
};

ThreadFiring::ThreadFiring() : state_(std::make_shared<State>()) { state_->start(); }

ThreadFiring::~ThreadFiring() { stop(); }

void ThreadFiring::fire(std::stop_source source) {
  if (state_->enqueue(source)) return;
  const ApplicationSignals signals;
  source.request_stop();
}

void ThreadFiring::stop() { state_->stop(); }

}  // namespace conclave::inline v1::internal
