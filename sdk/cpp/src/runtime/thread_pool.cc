#include <condition_variable>
#include <deque>
#include <vector>

#include "runtime/executor.h"
#include "runtime/guarded.h"
#include "runtime/thread.h"

namespace conclave::inline v1::internal {

namespace {

class ThreadPool final : public Executor {
 public:
  ThreadPool() = default;
  ~ThreadPool() override { stop(); }
  ThreadPool(const ThreadPool&) = delete;
  ThreadPool& operator=(const ThreadPool&) = delete;

  void add_thread(const std::string& name) {
    threads_.push_back(start_thread(name, [queue = queue_] { queue->run(); }));
  }

  void post(Work work) override {
    const MutexGuard lock(queue_->mutex);
    if (queue_->stopped) return;
    queue_->waiting.push_back(std::move(work));
    queue_->wake.notify_one();
  }

  void stop() override {
    std::deque<Work> dropped;
    {
      const MutexGuard lock(queue_->mutex);
      if (std::exchange(queue_->stopped, true)) return;
      dropped.swap(queue_->waiting);
      queue_->wake.notify_all();
    }
    for (std::thread& thread : threads_) join_or_detach(thread);
  }

  bool on_thread() const override { return served == queue_.get(); }

 private:
  // Shared with the threads, which may outlive the pool.
  struct Queue {
    AnnotatedMutex mutex;
    std::condition_variable_any wake;
    std::deque<Work> waiting CONCLAVE_GUARDED_BY(mutex);
    bool stopped CONCLAVE_GUARDED_BY(mutex) = false;

    Work take() CONCLAVE_EXCLUDES(mutex) {
      const MutexGuard lock(mutex);
      while (!stopped && waiting.empty()) wake.wait(mutex);
      if (stopped) return nullptr;
      Work work = std::move(waiting.front());
      waiting.pop_front();
      return work;
    }

    void run() {
      served = this;
      while (const Work work = take()) work();
    }
  };

  static inline thread_local const Queue* served = nullptr;

  const std::shared_ptr<Queue> queue_ = std::make_shared<Queue>();
  std::vector<std::thread> threads_;
};

}  // namespace

std::unique_ptr<Executor> start_thread_pool(const std::string& name, int threads) {
  auto pool = std::make_unique<ThreadPool>();
  for (int i = 0; i < threads; ++i) pool->add_thread(name + std::to_string(i));
  return pool;
}

}  // namespace conclave::inline v1::internal
