// Runs one stage in a thread of its own. Another thread may run a step while this one is idle (Stage::run_or_wake).
#pragma once

#include <condition_variable>
#include <mutex>
#include <thread>

#include "base/world.h"
#include "member/runtime/stage.h"

namespace member {

class StageThread {
 public:
  StageThread(Stage& stage, Clock& clock);
  ~StageThread();  // stop()
  void start();
  void stop();  // after the step that is running; joins

 private:
  void run();
  void wake();
  void run_on_caller();
  bool wait_for_turn();

  Stage& stage_;
  Clock& clock_;
  std::mutex mutex_;
  std::condition_variable condition_;
  bool woken_ = false;     // under mutex_
  bool stopping_ = false;  // under mutex_
  bool stepping_ = false;  // under mutex_; some thread is in step()
  Time due_ = kNow;        // under mutex_; the result of the last step
  Time alarm_ = kNow;      // under mutex_; when the stage's own thread stops waiting
  std::thread thread_;
};

}  // namespace member
