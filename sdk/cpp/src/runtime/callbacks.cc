#include "runtime/callbacks.h"

#include <chrono>
#include <condition_variable>
#include <deque>
#include <exception>
#include <mutex>
#include <thread>
#include <utility>
#include <vector>

#include "runtime/platform.h"
#include "runtime/thread.h"

namespace conclave::inline v1::internal {

namespace {
constexpr std::chrono::seconds kSlowCallback{1};
}

struct CallbackPool::State {
  std::unique_ptr<Executor> threads;
  std::mutex mutex;
  bool stopped = false;
  std::uint64_t thrown = 0;
  std::function<void(const std::string&)> report;

  void schedule(const std::shared_ptr<CallbackQueue::State>& queue);
  void run_one(const std::shared_ptr<CallbackQueue::State>& queue);
  void call(const std::function<void()>& callback, const std::string& name);
};

struct CallbackQueue::State {
  std::shared_ptr<CallbackPool::State> pool;
  std::string name;
  // Guarded by the pool's mutex.
  std::deque<std::function<void()>> waiting;
  bool scheduled = false;  // posted to the threads, or being run
  bool closed = false;
  std::thread::id running{};
  std::condition_variable idle;
};

void CallbackPool::State::schedule(const std::shared_ptr<CallbackQueue::State>& queue) {
  threads->post([queue] { queue->pool->run_one(queue); });
}

// One callback, then the queue goes to the back: a busy object does not keep the others waiting.
void CallbackPool::State::run_one(const std::shared_ptr<CallbackQueue::State>& queue) {
  std::function<void()> callback;
  {
    std::scoped_lock lock(mutex);
    if (stopped || queue->closed || queue->waiting.empty()) {
      queue->scheduled = false;
      return;
    }
    callback = std::move(queue->waiting.front());
    queue->waiting.pop_front();
    queue->running = std::this_thread::get_id();
  }
  call(callback, queue->name);
  callback = nullptr;  // what it captured ends before close() may return
  std::scoped_lock lock(mutex);
  queue->running = {};
  queue->idle.notify_all();
  if (queue->waiting.empty() || queue->closed || stopped) {
    queue->scheduled = false;
  } else {
    schedule(queue);
  }
}

void CallbackPool::State::call(const std::function<void()>& callback, const std::string& name) {
  const auto start = BootClock::now();
  std::string problem;
  try {
    const ApplicationSignals signals;
    callback();
  } catch (const std::exception& e) {
    problem = name + ": callback threw: " + e.what();
  } catch (...) {
    problem = name + ": callback threw";
  }
  const bool threw = !problem.empty();
  const auto took = BootClock::now() - start;
  if (!threw && took > kSlowCallback)
    problem = name + ": callback took " +
              std::to_string(std::chrono::duration_cast<std::chrono::milliseconds>(took).count()) + " ms";
  if (problem.empty()) return;
  std::function<void(const std::string&)> tell;
  {
    std::scoped_lock lock(mutex);
    if (threw) ++thrown;
    tell = report;
  }
  if (tell) tell(problem);
}

CallbackPool::CallbackPool(int threads) : state_(std::make_shared<State>()) {
  state_->threads = platform().start_pool("conclave-cb", threads);
}

CallbackPool::~CallbackPool() { stop(); }

void CallbackPool::set_reporter(std::function<void(const std::string&)> report) {
  std::scoped_lock lock(state_->mutex);
  state_->report = std::move(report);
}

std::uint64_t CallbackPool::thrown() const {
  std::scoped_lock lock(state_->mutex);
  return state_->thrown;
}

void CallbackPool::stop() {
  std::function<void(const std::string&)> report;
  {
    std::scoped_lock lock(state_->mutex);
    state_->stopped = true;
    report.swap(state_->report);
  }
  state_->threads->stop();
}

bool CallbackPool::on_thread() const { return state_->threads->on_thread(); }

CallbackQueue::CallbackQueue(std::shared_ptr<CallbackPool> pool, std::string name) : state_(std::make_shared<State>()) {
  state_->pool = pool->state_;
  state_->name = std::move(name);
}

CallbackQueue::~CallbackQueue() { close(); }

bool CallbackQueue::post(std::function<void()> callback) {
  auto& pool = *state_->pool;
  std::scoped_lock lock(pool.mutex);
  if (state_->closed || pool.stopped || state_->waiting.size() >= kCallbacksWaitingMax) return false;
  state_->waiting.push_back(std::exchange(callback, nullptr));
  if (!state_->scheduled) {
    state_->scheduled = true;
    pool.schedule(state_);
  }
  return true;
}

void CallbackQueue::close() {
  std::deque<std::function<void()>> dropped;  // destroyed after the mutex is free
  auto& pool = *state_->pool;
  std::unique_lock lock(pool.mutex);
  state_->closed = true;
  dropped.swap(state_->waiting);
  state_->idle.wait(
      lock, [this] { return state_->running == std::thread::id{} || state_->running == std::this_thread::get_id(); });
}

}  // namespace conclave::inline v1::internal
