// A simulated thread whose work can block for any time. The scheduler's own threads cannot: their blocked work stays on
// its stack. Work that may block therefore gets a real thread, which runs only while the scheduler waits for it.
#pragma once

#include <condition_variable>
#include <deque>
#include <memory>
#include <thread>

#include "runtime/guarded.h"
#include "sim/sdk/clients/process.h"

namespace sim::sdk {

// It must outlive the SDK object that uses it.
class BlockableThread {
 public:
  BlockableThread(Scheduler& scheduler, Process& process)
      : scheduler_(scheduler), process_(process), thread_(scheduler.start_thread(process)) {}

  // Runs `work`. If this object is still unused, it becomes the first thread pool that the SDK starts meanwhile.
  void offer_during(const Work& work);

  void begin_blocking() { blocking_ = true; }
  void end_blocking();
  // From this thread's work, waits for end_blocking(). Anywhere else it returns at once.
  void block();

 private:
  class Pool;
  class OfferingPlatform;

  void post(Work work);
  void stop();
  void run_next();
  void pass_control(bool to_worker) CONCLAVE_EXCLUDES(mutex_);
  void await_control(bool as_worker) CONCLAVE_EXCLUDES(mutex_);

  Scheduler& scheduler_;
  Process& process_;
  const std::shared_ptr<Thread> thread_;
  std::deque<Work> queue_;
  bool used_ = false;
  bool stopped_ = false;
  bool blocking_ = false;
  bool blocked_ = false;
  std::thread worker_;

  conclave::internal::AnnotatedMutex mutex_;
  std::condition_variable_any control_passed_;
  bool worker_has_control_ CONCLAVE_GUARDED_BY(mutex_) = false;
};

}  // namespace sim::sdk
