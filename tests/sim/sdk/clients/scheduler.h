// Runs the work of all simulated threads, and the members' steps, in an order that the seed determines.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "sim/sdk/dice.h"
#include "sim/sdk/members.h"

namespace sim::sdk {

using namespace std::chrono_literals;
using Work = std::function<void()>;

class Scheduler;

// The process that a thread belongs to.
class ThreadGroup {
 public:
  virtual ~ThreadGroup() = default;
  virtual void run_inside(const Work& work) { work(); }

  bool paused = false;
  int running = 0;  // work of its threads that is on the stack
};

// A simulated thread: a queue of work, ordered by time and then by arrival.
class Thread {
 public:
  using Id = std::uint64_t;

  // A `concurrent` one stands for many threads: its next work may start while earlier work is blocked.
  Thread(Scheduler& scheduler, ThreadGroup& group, bool concurrent)
      : scheduler_(scheduler), group_(group), concurrent_(concurrent) {}

  Id at(Time when, Work work);
  Id after(Time delay, Work work);
  bool cancel(Id id);
  void stop();  // destroys the queued work, and all that is added later
  bool is_current() const;

 private:
  friend class Scheduler;

  Scheduler& scheduler_;
  ThreadGroup& group_;
  const bool concurrent_;
  std::map<std::pair<Time, Id>, Work> queue_;
  Id last_id_ = 0;
  Time stalled_until_{};
  int running_ = 0;
  bool stopped_ = false;
};

class Scheduler {
 public:
  Scheduler(Members& members, std::uint64_t seed);

  Time now() const { return members_.now(); }
  std::shared_ptr<Thread> start_thread(ThreadGroup& group, bool concurrent = false);
  void stop_all();

  // Runs one piece of work or one step of a member, or skips idle time. Work that blocks calls this again. A run that
  // never ends aborts the program, because blocked work cannot be unwound.
  void step();
  void run_for(Time time);
  // Tests `done` every few virtual milliseconds. Returns false if it is still false after `limit`.
  bool run_until(const std::function<bool()>& done, Time limit);

  void mix(std::string_view bytes);  // adds to the trace
  std::uint64_t trace() const { return trace_ ^ members_.trace(); }

  Time stall_max = 1ms;  // the longest time for which the operating system occasionally deschedules a thread

 private:
  friend class Thread;
  void run(const std::shared_ptr<Thread>& chosen);
  void mix(std::uint64_t number) { trace_ = std::rotl((trace_ ^ number) * 0x100000001b3ULL, 29); }

  Members& members_;
  const std::uint64_t seed_;
  Dice dice_;
  ThreadGroup own_group_;
  std::vector<std::shared_ptr<Thread>> threads_;
  std::shared_ptr<Thread> alarms_;
  std::vector<std::size_t> due_;
  const Thread* current_ = nullptr;
  std::uint64_t steps_ = 0;
  std::uint64_t trace_ = 0;
};

}  // namespace sim::sdk
