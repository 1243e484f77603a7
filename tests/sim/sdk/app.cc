#include "sim/sdk/app.h"

#include <algorithm>

#include "client/core.h"
#include "sim/sdk/workloads/workload.h"

namespace sim::sdk {

App::App(Simulation& simulation, std::size_t number)
    : sim(simulation),
      process(sim.scheduler, "c" + std::to_string(number), sim.dice.next()),
      main_(sim.scheduler.start_thread(process)) {
  if (sim.plan.upgrade_after)
    process.once_routes_from = sim.dice.one_in(4) ? Time::max() : sim.started_at + *sim.plan.upgrade_after;
  process.run_inside([this] { open_client(); });
}

void App::open_client() {
  conclave::ClientOptions options{.log = [this](const conclave::LogLine& line) { on_log(line); }};
  const std::size_t size = sim.plan.cluster.size;
  std::size_t first = sim.dice.below(size);
  const std::size_t endpoints = sim.plan.endpoints.value_or(sim.dice.one_in(6) ? 1 : size);
  if (endpoints == 1 && first == sim.plan.doomed_member) ++first;
  options.call_timeout = sim.plan.call_timeout;
  for (std::size_t i = 0; i < endpoints; ++i) options.endpoints.push_back(ClientNetwork::url((first + i) % size));
  if (sim.plan.cluster.authentication) {
    options.user = kUser;
    options.password = kPassword;
  }
  client_ = conclave::internal::Access::open(std::move(options), sim.network.transport(process)).or_throw();

  conclave::internal::Tuning& tuning = conclave::internal::Access::core(*client_).tuning();
  tuning.watch_message_bytes = kWatchMessageBytesMax;
  if (sim.plan.idles_early) conclave::internal::Access::core(*client_).identity().set_idle_after(50ms);
  if (!sim.plan.restless_watches) return;
  tuning.watch_quiet = sim.dice.pick({300ms, 1000ms});
  tuning.watch_gather = sim.dice.pick({100ms, 1000ms});
  if (sim.dice.one_in(3)) tuning.watch_queue_bytes = 1024;
}

bool App::identified() const {
  return sim.plan.all_identified() || conclave::internal::Access::core(*client_).identity().supported();
}

void App::on_log(const conclave::LogLine& line) {
  sim.journal.note(name() + " logs: " + line.text);
  if (!line.text.starts_with("member ") || line.text.find(" failed") == std::string::npos) return;
  sim.journal.count("member reported as failed");
  if (sim.plan.reliable()) sim.journal.violation(name() + " blames a healthy member: " + line.text);
}

void App::spawn(Task task) {
  post({}, [&started = tasks_.emplace_back(std::move(task))] { started.start(); });
}

bool App::tasks_done() const { return std::ranges::all_of(tasks_, &Task::done); }

void App::pause() {
  if (!std::exchange(process.paused, true)) paused_at_ = sim.scheduler.now();
}

void App::resume() {
  time_paused_ = time_paused();
  process.paused = false;
}

Time App::time_paused() const { return time_paused_ + (process.paused ? sim.scheduler.now() - paused_at_ : Time()); }

void App::end() {
  post({}, [this] {
    // The client would wait for a blocked callback, which cannot return while this work is above it on the stack.
    if (process.running > 1) return post(10ms, [this] { end(); });
    end_now();
  });
}

void App::end_now() {
  ending_ = true;
  main_->stop();
  const bool closes = sim.dice.one_in(2);
  sim.journal.note(name() + (closes ? " closes its client" : " destroys its client"));
  if (closes) (void)client_->close({.timeout = sim.dice.pick({0ms, 3ms, 500ms})});
  if (sim.dice.one_in(2)) client_.reset();  // so that another object is the client's last
  tasks_.clear();
  while (!objects_.empty()) objects_.pop_back();
  client_.reset();
  ended_ = true;
}

}  // namespace sim::sdk
