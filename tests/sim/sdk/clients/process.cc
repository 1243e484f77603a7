#include "sim/sdk/clients/process.h"

#include <deque>
#include <utility>

namespace sim::sdk {

namespace {

namespace internal = conclave::internal;

// Also serves as a pool, which then has one thread.
class SimulatedLoop final : public internal::Loop {
 public:
  explicit SimulatedLoop(std::shared_ptr<Thread> thread) : thread_(std::move(thread)) {}
  ~SimulatedLoop() override { thread_->stop(); }

  TimerId at(internal::TimePoint when, Work work) override {
    return thread_->at(when.time_since_epoch(), std::move(work));
  }
  bool cancel(TimerId id) override { return thread_->cancel(id); }
  void stop() override { thread_->stop(); }
  bool on_thread() const override { return thread_->is_current(); }

 private:
  const std::shared_ptr<Thread> thread_;
};

class SimulatedFiring final : public internal::Firing {
 public:
  explicit SimulatedFiring(std::shared_ptr<Thread> threads) : threads_(std::move(threads)) {}
  ~SimulatedFiring() override { stop(); }

  void fire(std::stop_source source) override {
    queue_.push_back(std::move(source));
    if (stopped_) return fire_next();
    threads_->after({}, [this] { fire_next(); });
  }

  void stop() override {
    stopped_ = true;
    threads_->stop();
    while (!queue_.empty()) fire_next();
  }

 private:
  void fire_next() {
    const std::stop_source source = std::move(queue_.front());
    queue_.pop_front();
    source.request_stop();
  }

  const std::shared_ptr<Thread> threads_;
  std::deque<std::stop_source> queue_;
  bool stopped_ = false;
};

}  // namespace

void Process::run_inside(const Work& work) {
  const internal::ScopedPlatform scope(*this);
  work();
}

std::chrono::system_clock::time_point Process::wall_time() {
  constexpr std::chrono::years kSinceEpoch{55};
  return std::chrono::system_clock::time_point(kSinceEpoch + scheduler_.now());
}

std::unique_ptr<internal::Loop> Process::start_loop(const char*) {
  return std::make_unique<SimulatedLoop>(scheduler_.start_thread(*this));
}

std::unique_ptr<internal::Executor> Process::start_pool(const std::string&, int) {
  return std::make_unique<SimulatedLoop>(scheduler_.start_thread(*this));
}

std::unique_ptr<internal::Firing> Process::start_firing() {
  return std::make_unique<SimulatedFiring>(scheduler_.start_thread(*this, /*concurrent=*/true));
}

void Process::wait(std::condition_variable&, std::unique_lock<std::mutex>& lock) {
  lock.unlock();
  scheduler_.step();
  while (paused) scheduler_.step();
  lock.lock();
}

}  // namespace sim::sdk
