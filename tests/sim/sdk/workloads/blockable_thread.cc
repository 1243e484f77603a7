#include "sim/sdk/workloads/blockable_thread.h"

#include <utility>

namespace sim::sdk {

class BlockableThread::Pool final : public conclave::internal::Executor {
 public:
  explicit Pool(BlockableThread& owner) : owner_(owner) {}

  void post(Work work) override { owner_.post(std::move(work)); }
  void stop() override { owner_.stop(); }
  bool on_thread() const override { return owner_.thread_->is_current(); }

 private:
  BlockableThread& owner_;
};

class BlockableThread::OfferingPlatform final : public conclave::internal::Platform {
 public:
  explicit OfferingPlatform(BlockableThread& owner) : owner_(owner) {}

  std::unique_ptr<conclave::internal::Executor> start_pool(const std::string& name, int threads) override {
    if (std::exchange(owner_.used_, true)) return usual_.start_pool(name, threads);
    return std::make_unique<Pool>(owner_);
  }

  conclave::internal::TimePoint now() override { return usual_.now(); }
  std::chrono::system_clock::time_point wall_time() override { return usual_.wall_time(); }
  std::uint64_t random() override { return usual_.random(); }
  std::string host_name() override { return usual_.host_name(); }
  std::int64_t process_id() override { return usual_.process_id(); }
  std::unique_ptr<conclave::internal::Loop> start_loop(const char* name) override { return usual_.start_loop(name); }
  std::unique_ptr<conclave::internal::Firing> start_firing() override { return usual_.start_firing(); }
  void wait(std::condition_variable& wake, std::unique_lock<std::mutex>& lock) override { usual_.wait(wake, lock); }

 private:
  BlockableThread& owner_;
  Platform& usual_ = conclave::internal::platform();
};

void BlockableThread::offer_during(const Work& work) {
  OfferingPlatform offering(*this);
  const conclave::internal::ScopedPlatform scope(offering);
  work();
}

void BlockableThread::post(Work work) {
  if (stopped_) return;
  queue_.push_back(std::move(work));
  thread_->after({}, [this] { run_next(); });
}

void BlockableThread::stop() {
  stopped_ = true;
  queue_.clear();
  while (blocked_) scheduler_.step();
  thread_->stop();
}

void BlockableThread::end_blocking() {
  blocking_ = false;
  thread_->after({}, [this] { run_next(); });
}

// Continues the blocked work, or starts the next.
void BlockableThread::run_next() {
  if (blocked_ ? blocking_ : queue_.empty()) return;
  if (!blocked_) {
    Work work = std::move(queue_.front());
    queue_.pop_front();
    if (!blocking_) return work();
    worker_ = std::thread([this, work = std::move(work)]() mutable {
      await_control(true);
      process_.run_inside([&work] { std::exchange(work, nullptr)(); });
      pass_control(false);
    });
  }
  pass_control(true);
  await_control(false);
  if (blocked_) return;
  worker_.join();
  if (!queue_.empty()) thread_->after({}, [this] { run_next(); });
}

void BlockableThread::block() {
  if (worker_.get_id() != std::this_thread::get_id()) return;
  blocked_ = true;
  pass_control(false);
  await_control(true);
  blocked_ = false;
}

void BlockableThread::pass_control(bool to_worker) {
  const conclave::internal::MutexGuard lock(mutex_);
  worker_has_control_ = to_worker;
  control_passed_.notify_all();
}

void BlockableThread::await_control(bool as_worker) {
  const conclave::internal::MutexGuard lock(mutex_);
  while (worker_has_control_ != as_worker) control_passed_.wait(mutex_);
}

}  // namespace sim::sdk
