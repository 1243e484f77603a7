// Runs a user's command for `lock`, `elect`, `service register` and `watch`, below a guard process (guard.h).
//
// The command has a process group of its own, so a signal to this process's group reaches it only when it is passed on.
// To the shell, both groups are one job: they stop together, and the terminal goes to the one that uses it. Only one
// ChildProcess may exist at a time, and only the main thread may use it.
#pragma once

#include <chrono>
#include <csignal>
#include <cstdint>
#include <map>
#include <optional>
#include <stop_token>
#include <string>
#include <vector>

#include "conclave/result.h"
#include "ctl/process/guard.h"
#include "ctl/process/lease_deadline.h"
#include "ctl/process/terminal.h"

namespace ctl {

class ChildProcess {
 public:
  // Takes over the signals. `kill_after` is the time between SIGTERM and SIGKILL. With a `lease`, which must outlive
  // this object, the guard kills the tree at its deadline, and a suspended command continues only while it may work.
  explicit ChildProcess(std::chrono::milliseconds kill_after, LeaseDeadline* lease = nullptr);
  ~ChildProcess();  // terminates the tree unless the command has completed()
  ChildProcess(const ChildProcess&) = delete;
  ChildProcess& operator=(const ChildProcess&) = delete;

  // Executes `command` without a shell, with `variables` added to the environment. A command that cannot be executed
  // prints the reason and exits as in a shell: with 127 if it does not exist, otherwise with 126.
  conclave::Status start(std::vector<std::string> command, const std::map<std::string, std::string>& variables);

  // Waits until the command exits, `stop` fires or the lease requires the work to stop, which return 0, or until SIGINT
  // or SIGTERM arrives, which is returned for the caller to pass on. Ctrl-C and other signals are passed on at once.
  int wait(const std::stop_token& stop = {});

  // For a command that has completed(): waits until its descendants have exited too, and then returns true. Returns
  // false after `timeout`, if the lease requires the work to stop, or on a signal that ends completed().
  bool wait_for_descendants(std::optional<std::chrono::milliseconds> timeout = std::nullopt);

  // Returns the running processes of the tree as "NAME (PID)", parents first.
  std::vector<std::string> descendants() const;

  // Whether the guard has killed the tree at the lease's deadline.
  bool expired() const { return expired_; }

  // The command's exit status, or 128 plus the signal that ended it. Unset while it runs.
  std::optional<int> exit_code();

  // Whether the command has exited without being asked to. Only then may it leave processes behind, such as a daemon.
  bool completed() const { return exit_code_ && !interrupted_; }

  void signal(int number);

  // Sends SIGTERM to the command and all its descendants, then SIGKILL. Returns false if some outlast that by seconds:
  // those of another user, or in uninterruptible sleep. May be repeated.
  bool terminate_tree();

 private:
  void send(GuardMessage::Type type, std::int64_t value = 0) const;
  bool wait_for_event(int timeout_millis);  // false after the timeout, which a lease shortens
  void wait_and_resume(int timeout_millis);
  bool must_stop() const { return expired_ || (lease_ != nullptr && lease_->must_stop()); }
  int handle_signals();  // returns as wait() does
  void lend_terminal();
  void reclaim_terminal(int number);
  void read_guard();
  void on_message(GuardMessage message);
  void on_guard_exit();
  void resume();
  bool tree_remains();

  const std::chrono::milliseconds kill_after_;
  LeaseDeadline* const lease_;
  std::chrono::nanoseconds guard_deadline_{0};  // the latest that the guard was sent
  const ControllingTerminal terminal_;
  std::map<int, struct sigaction> previous_handlers_;
  GuardHandle guard_;          // without a socket once the guard has exited
  bool guard_failed_ = false;  // this process has inherited the tree
  bool interactive_ = false;   // the command gets the terminal before it asks for it
  bool needs_terminal_ = false;
  bool resume_due_ = false;
  bool interrupted_ = false;
  bool expired_ = false;
  std::optional<std::chrono::steady_clock::time_point> kill_at_;
  std::optional<int> exit_code_;
};

}  // namespace ctl
