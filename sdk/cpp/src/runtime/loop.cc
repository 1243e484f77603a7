#include "runtime/loop.h"

#include <poll.h>
#include <sys/eventfd.h>
#include <sys/timerfd.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <cerrno>
#include <map>
#include <mutex>
#include <system_error>
#include <unordered_map>
#include <utility>

#include "runtime/descriptor.h"
#include "runtime/thread.h"

namespace conclave::inline v1::internal {

namespace {

// Owns the result of a call that creates a descriptor. Throws if that call failed.
Descriptor timer_descriptor(int fd) {
  if (const int error = errno; fd < 0) throw std::system_error(error, std::generic_category(), "cannot create a timer");
  return Descriptor(fd);
}

void drain(int fd) {
  std::uint64_t count = 0;
  while (::read(fd, &count, sizeof count) > 0) {
  }
}

}  // namespace

struct ThreadLoop::State {
  using Key = std::pair<TimePoint, TimerId>;  // ids rise: tasks posted for one time run in order

  std::mutex mutex;
  std::map<Key, Work> tasks;
  std::unordered_map<TimerId, std::map<Key, Work>::iterator> due;
  TimerId last_id = 0;
  bool stopped = false;
  TimePoint looks_at = TimePoint::min();  // when the thread takes the next look by itself; min: it is awake
  std::atomic<std::thread::id> thread{};
  const Descriptor timer_fd = timer_descriptor(::timerfd_create(CLOCK_BOOTTIME, TFD_CLOEXEC | TFD_NONBLOCK));
  const Descriptor wake_fd = timer_descriptor(::eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK));
  const OnClockMoved moved{[this] { wake(); }};

  void wake() {
    const std::uint64_t one = 1;
    [[maybe_unused]] const auto written = ::write(wake_fd.get(), &one, sizeof one);
  }

  TimerId add(TimePoint when, Work task) {
    std::unique_lock lock(mutex);
    if (stopped) return ++last_id;
    const TimerId id = ++last_id;
    due.emplace(id, tasks.emplace_hint(tasks.end(), Key(when, id), std::move(task)));
    // Most tasks are deadlines that are cancelled in time: the thread sleeps on through them.
    const bool earlier = when < looks_at;
    if (earlier) looks_at = when;
    lock.unlock();
    if (earlier) wake();
    return id;
  }

  void arm(TimePoint when) {
    itimerspec spec{};
    if (when != kNever) {
      // The kernel's clock was not moved. At least a nanosecond: zero would disarm the timer.
      const auto since =
          std::max(when.time_since_epoch() - std::chrono::nanoseconds(clock_moved), BootClock::duration(1));
      const auto whole = std::chrono::duration_cast<std::chrono::seconds>(since);
      spec.it_value.tv_sec = whole.count();
      spec.it_value.tv_nsec = (since - whole).count();
    }
    ::timerfd_settime(timer_fd.get(), TFD_TIMER_ABSTIME, &spec, nullptr);
  }

  // The next task that is due, else when to look again.
  bool take(Work& task, TimePoint& next) {
    std::scoped_lock lock(mutex);
    next = kNever;
    if (!tasks.empty()) next = tasks.begin()->first.first;
    looks_at = next;
    if (stopped || tasks.empty() || next > BootClock::now()) return false;
    looks_at = TimePoint::min();
    const auto first = tasks.begin();
    due.erase(first->first.second);
    task = std::move(first->second);
    tasks.erase(first);
    return true;
  }

  bool is_stopped() {
    std::scoped_lock lock(mutex);
    return stopped;
  }

  void run() {
    thread = std::this_thread::get_id();
    while (!is_stopped()) {
      Work task;
      TimePoint next;
      while (take(task, next)) {
        task();
        task = nullptr;
      }
      if (is_stopped()) break;
      arm(next);
      pollfd fds[2] = {{timer_fd.get(), POLLIN, 0}, {wake_fd.get(), POLLIN, 0}};
      ::poll(fds, 2, -1);
      drain(timer_fd.get());
      drain(wake_fd.get());
    }
  }
};

ThreadLoop::ThreadLoop(const char* thread_name) : state_(std::make_shared<State>()) {
  thread_ = start_thread(thread_name, [state = state_] { state->run(); });
}

ThreadLoop::~ThreadLoop() { stop(); }

ThreadLoop::TimerId ThreadLoop::at(TimePoint when, Work task) { return state_->add(when, std::move(task)); }

bool ThreadLoop::cancel(TimerId id) {
  Work dropped;  // destroyed after the mutex is free: it may own the last reference to something
  std::scoped_lock lock(state_->mutex);
  const auto it = state_->due.find(id);
  if (it == state_->due.end()) return false;
  const auto task = it->second;
  dropped = std::move(task->second);
  state_->tasks.erase(task);
  state_->due.erase(it);
  return true;
}

void ThreadLoop::stop() {
  std::map<State::Key, Work> dropped;
  {
    std::scoped_lock lock(state_->mutex);
    state_->stopped = true;
    dropped.swap(state_->tasks);
    state_->due.clear();
  }
  state_->wake();
  join_or_detach(thread_);
}

bool ThreadLoop::on_thread() const { return state_->thread == std::this_thread::get_id(); }

}  // namespace conclave::inline v1::internal
