// A simulated application: one process with one production Client, and the tasks that use it.
#pragma once

#include <list>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "conclave/client.h"
#include "sim/sdk/clients/task.h"
#include "sim/sdk/simulation.h"

namespace sim::sdk {

class App {
 public:
  App(Simulation& simulation, std::size_t number);

  const std::string& name() const { return process.name(); }
  const conclave::Client& client() const { return *client_; }
  bool identified() const;  // all writes that it begins from now on carry its client's identity

  void post(Time delay, Work work) { main_->after(delay, std::move(work)); }  // runs on the main thread until the end
  void spawn(Task task);
  bool tasks_done() const;

  // Continues on the main thread, which is the only one that may block.
  struct Sleep : std::suspend_always {
    void await_suspend(std::coroutine_handle<> task) const {
      app->post(time, [task] { task.resume(); });
    }
    App* app;
    Time time;
  };
  Sleep sleep_up_to(Time longest) { return {{}, this, sim.dice.spread(50us, longest)}; }

  // Constructs an object that lives until the application ends.
  template <class T, class... Arguments>
  std::shared_ptr<T> keep(Arguments&&... arguments) {
    auto object = std::make_shared<T>(std::forward<Arguments>(arguments)...);
    objects_.push_back(object);
    return object;
  }

  void pause();
  void resume();
  Time time_paused() const;

  // Ends the tasks wherever they are, and the client, with or without Client::close.
  void end();
  bool ending() const { return ending_; }
  bool ended() const { return ended_; }

  Simulation& sim;
  Process process;
  std::size_t leases_needed = 0;  // by the objects that it keeps

 private:
  void open_client();
  void on_log(const conclave::LogLine& line);
  void end_now();

  const std::shared_ptr<Thread> main_;
  std::optional<conclave::Client> client_;
  std::vector<std::shared_ptr<void>> objects_;
  std::list<Task> tasks_;
  Time paused_at_{};
  Time time_paused_{};
  bool ending_ = false;
  bool ended_ = false;
};

}  // namespace sim::sdk
