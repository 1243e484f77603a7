// Runs the StreamPlan of one client: it has the mutex and the timer, and opens, cancels and probes what the plan says.
#pragma once

#include <cstddef>
#include <memory>
#include <string>

#include "client/core.h"
#include "runtime/guarded.h"
#include "watch/stream_plan.h"

namespace conclave::inline v1::internal {

// Thread-safe. The mutex of a watch must not be held.
class WatchHub {
 public:
  explicit WatchHub(Core& core) : core_(core), plan_(core) {}
  ~WatchHub();
  WatchHub(const WatchHub&) = delete;
  WatchHub& operator=(const WatchHub&) = delete;

  void update(const std::shared_ptr<WatchCore>& watch);  // follows WatchCore::wish()
  void forget(const WatchCore* watch);
  TimePoint heard_at(const WatchCore* watch);  // when its stream last sent something
  std::string last_failure();                  // empty once a stream is established again
  void endpoints_changed();                    // may be called with any mutex held

  // Calls `function(plan, actions)`, and then runs the actions.
  template <class Function>
  void change(Function function) CONCLAVE_EXCLUDES(mutex_) {
    StreamPlan::Actions actions;
    {
      const MutexGuard lock(mutex_);
      function(plan_, actions);
      set_timer();
    }
    run(actions);
  }

  // Returns `function(plan)`, which must make nothing due earlier.
  template <class Function>
  auto with_plan(Function function) CONCLAVE_EXCLUDES(mutex_) {
    const MutexGuard lock(mutex_);
    return function(plan_);
  }

 private:
  void set_timer() CONCLAVE_REQUIRES(mutex_);
  void on_timer();
  void run(const StreamPlan::Actions& actions) CONCLAVE_EXCLUDES(mutex_);
  void open(const Carrier& carrier, const StreamPlan::Watches& watches);
  void probe(std::size_t endpoint);
  void on_lag_check(std::size_t endpoint, TimePoint sent_at, bool lags);
  void mark_suspects();

  Core& core_;
  AnnotatedMutex mutex_;
  StreamPlan plan_ CONCLAVE_GUARDED_BY(mutex_);
  Loop::TimerId timer_ CONCLAVE_GUARDED_BY(mutex_) = 0;
  TimePoint timer_at_ CONCLAVE_GUARDED_BY(mutex_) = kNever;
};

// Returns the hub of `core`, creating it on first use. Thread-safe.
WatchHub& watch_hub(Core& core);

}  // namespace conclave::inline v1::internal
