#include "sim/sdk/clients/scheduler.h"

#include <algorithm>
#include <cstdio>
#include <cstdlib>

namespace sim::sdk {

namespace {
constexpr std::uint64_t kStepsMax = 20'000'000;
constexpr Time kRunTimeMax = 30min;
constexpr Time kConditionInterval = 50ms;
constexpr std::uint64_t kStallOneIn = 40;
}  // namespace

Thread::Id Thread::at(Time when, Work work) {
  ++last_id_;
  if (!stopped_) queue_.emplace(std::pair(when, last_id_), std::move(work));
  return last_id_;
}

Thread::Id Thread::after(Time delay, Work work) { return at(scheduler_.now() + delay, std::move(work)); }

bool Thread::cancel(Id id) {
  const auto found = std::ranges::find_if(queue_, [id](const auto& entry) { return entry.first.second == id; });
  if (found == queue_.end()) return false;
  const auto dropped = queue_.extract(found);  // its destructor may use the queue
  return true;
}

void Thread::stop() {
  stopped_ = true;
  group_.run_inside([this] { std::exchange(queue_, {}).clear(); });
}

bool Thread::is_current() const { return scheduler_.current_ == this; }

Scheduler::Scheduler(Members& members, std::uint64_t seed) : members_(members), seed_(seed), dice_(~seed) {
  alarms_ = start_thread(own_group_);
}

std::shared_ptr<Thread> Scheduler::start_thread(ThreadGroup& group, bool concurrent) {
  std::erase_if(threads_, [](const auto& thread) { return thread->stopped_; });
  return threads_.emplace_back(std::make_shared<Thread>(*this, group, concurrent));
}

void Scheduler::stop_all() {
  for (const auto& thread : std::exchange(threads_, {})) thread->stop();
}

void Scheduler::step() {
  const Time time = now();
  if (++steps_ > kStepsMax || time > kRunTimeMax) {
    std::fprintf(stderr, "check failed: seed %llu does not end\n", static_cast<unsigned long long>(seed_));
    std::abort();
  }
  due_.clear();
  Time next = Time::max();
  for (std::size_t i = 0; i < threads_.size(); ++i) {
    const Thread& thread = *threads_[i];
    if (thread.queue_.empty() || thread.group_.paused || (thread.running_ > 0 && !thread.concurrent_)) continue;
    const Time when = std::max(thread.queue_.begin()->first.first, thread.stalled_until_);
    if (when <= time) due_.push_back(i);
    next = std::min(next, when);
  }
  if (due_.empty() || dice_.one_in(3)) return members_.step(next);
  const std::size_t chosen = due_[dice_.below(due_.size())];
  mix(static_cast<std::uint64_t>(time.count()) + chosen);
  if (dice_.one_in(kStallOneIn)) {
    threads_[chosen]->stalled_until_ = time + dice_.spread(20us, stall_max);
  } else {
    run(threads_[chosen]);
  }
}

void Scheduler::run(const std::shared_ptr<Thread>& chosen) {
  // NOLINTNEXTLINE(performance-unnecessary-copy-initialization): the work may change threads_.
  const std::shared_ptr<Thread> thread = chosen;
  members_.spend(dice_.between(1us, 20us));
  const Thread* const outer = std::exchange(current_, thread.get());
  ++thread->running_;
  ++thread->group_.running;
  thread->group_.run_inside([&thread] { thread->queue_.extract(thread->queue_.begin()).mapped()(); });
  --thread->group_.running;
  --thread->running_;
  current_ = outer;
}

void Scheduler::run_for(Time time) {
  const Time end = now() + time;
  alarms_->at(end, [] {});
  while (now() < end) step();
}

bool Scheduler::run_until(const std::function<bool()>& done, Time limit) {
  for (const Time end = now() + limit; !done(); run_for(kConditionInterval)) {
    if (now() >= end) return false;
  }
  return true;
}

void Scheduler::mix(std::string_view bytes) { mix(std::hash<std::string_view>()(bytes)); }

}  // namespace sim::sdk
