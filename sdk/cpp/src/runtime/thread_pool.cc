// A pool starts with at most two threads and grows up to its limit. When all threads are busy, it starts one standby
// thread, which joins them once work has waited for kPoolGrowthDelay. Bursts of short work therefore add no more.
#include <algorithm>
#include <chrono>
#include <condition_variable>
#include <deque>
#include <system_error>
#include <utility>
#include <vector>

#include "runtime/executor.h"
#include "runtime/guarded.h"
#include "runtime/thread.h"

namespace conclave::inline v1::internal {

namespace {

constexpr int kPoolInitialThreads = 2;
constexpr std::chrono::milliseconds kPoolGrowthDelay{10};

// Shared with the threads, which may outlive the pool.
class PoolState : public std::enable_shared_from_this<PoolState> {
 public:
  PoolState(std::string name, int limit) : name_(std::move(name)), limit_(limit) {}

  void start() CONCLAVE_EXCLUDES(mutex_) {
    const MutexGuard lock(mutex_);
    while (std::ssize(threads_) < std::min(limit_, kPoolInitialThreads)) {
      add_thread(&PoolState::serve);
      ++idle_;
    }
  }

  void post(Executor::Work work) CONCLAVE_EXCLUDES(mutex_) {
    const MutexGuard lock(mutex_);
    if (stopped_) return;
    waiting_.push_back({std::exchange(work, nullptr), Clock::now() + kPoolGrowthDelay});
    wake_.notify_one();
    alert_standby();
  }

  void stop() CONCLAVE_EXCLUDES(mutex_) {
    std::deque<Waiting> dropped;
    std::vector<std::thread> threads;
    {
      const MutexGuard lock(mutex_);
      stopped_ = true;
      dropped.swap(waiting_);
      threads.swap(threads_);
      wake_.notify_all();
      wake_standby_.notify_one();
    }
    for (std::thread& thread : threads) join_or_detach(thread);
  }

  bool on_thread() const { return served == this; }

 private:
  using Clock = std::chrono::steady_clock;
  enum class Standby : std::uint8_t { kNone, kAsleep, kAlert };
  struct Waiting {
    Executor::Work work;
    Clock::time_point overdue_at;
  };

  bool saturated() const CONCLAVE_REQUIRES(mutex_) { return idle_ == 0 && !waiting_.empty(); }

  void add_thread(void (PoolState::*run)()) CONCLAVE_REQUIRES(mutex_) {
    threads_.push_back(
        start_thread(name_ + std::to_string(threads_.size()), std::bind_front(run, shared_from_this()), mask_));
  }

  void alert_standby() CONCLAVE_REQUIRES(mutex_) {
    if (!saturated()) return;
    if (standby_ == Standby::kAsleep) wake_standby_.notify_one();
    if (standby_ != Standby::kNone || std::ssize(threads_) >= limit_) return;
    try {
      add_thread(&PoolState::stand_by);
      standby_ = Standby::kAlert;
    } catch (const std::system_error&) {  // the work waits for a busy thread, or for the next attempt
    }
  }

  void stand_by() CONCLAVE_EXCLUDES(mutex_) {
    {
      const MutexGuard lock(mutex_);
      while (!stopped_) {
        standby_ = saturated() ? Standby::kAlert : Standby::kAsleep;
        if (standby_ == Standby::kAsleep) {
          wake_standby_.wait(mutex_);
          continue;
        }
        const Clock::time_point overdue_at = waiting_.front().overdue_at;
        if (Clock::now() >= overdue_at) break;
        wake_standby_.wait_until(mutex_, overdue_at);
      }
      standby_ = Standby::kNone;
      ++idle_;
    }
    serve();
  }

  Executor::Work take() CONCLAVE_EXCLUDES(mutex_) {
    const MutexGuard lock(mutex_);
    while (!stopped_ && waiting_.empty()) wake_.wait(mutex_);
    if (stopped_) return nullptr;
    Executor::Work work = std::move(waiting_.front().work);
    waiting_.pop_front();
    --idle_;
    alert_standby();
    return work;
  }

  void serve() CONCLAVE_EXCLUDES(mutex_) {
    served = this;
    while (Executor::Work work = take()) {
      work();
      work = nullptr;  // its captures are destroyed without the mutex
      const MutexGuard lock(mutex_);
      ++idle_;
    }
  }

  static inline thread_local const PoolState* served = nullptr;

  const std::string name_;
  const int limit_;
  const sigset_t mask_ = application_mask();  // post() may run on a thread with another mask
  AnnotatedMutex mutex_;
  std::condition_variable_any wake_;
  std::condition_variable_any wake_standby_;
  std::deque<Waiting> waiting_ CONCLAVE_GUARDED_BY(mutex_);
  std::vector<std::thread> threads_ CONCLAVE_GUARDED_BY(mutex_);
  int idle_ CONCLAVE_GUARDED_BY(mutex_) = 0;  // threads without work, except for the standby
  Standby standby_ CONCLAVE_GUARDED_BY(mutex_) = Standby::kNone;
  bool stopped_ CONCLAVE_GUARDED_BY(mutex_) = false;
};

class ThreadPool final : public Executor {
 public:
  explicit ThreadPool(std::shared_ptr<PoolState> state) : state_(std::move(state)) {}
  ~ThreadPool() override { stop(); }
  ThreadPool(const ThreadPool&) = delete;
  ThreadPool& operator=(const ThreadPool&) = delete;

  void post(Work work) override { state_->post(std::exchange(work, nullptr)); }
  void stop() override { state_->stop(); }
  bool on_thread() const override { return state_->on_thread(); }

 private:
  const std::shared_ptr<PoolState> state_;
};

}  // namespace

std::unique_ptr<Executor> start_thread_pool(const std::string& name, int threads) {
  const auto state = std::make_shared<PoolState>(name, threads);
  auto pool = std::make_unique<ThreadPool>(state);  // stops the first thread if the second cannot start
  state->start();
  return pool;
}

}  // namespace conclave::inline v1::internal
