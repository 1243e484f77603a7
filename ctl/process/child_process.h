// Runs a user's command for `lock`, `service register` and `watch`, below a guard process (guard.h).
//
// The command has a process group of its own, so a signal to this process's group reaches it only when it is passed on.
// To the shell, both groups are one job: they stop together, and the terminal goes to the one that uses it. Only one
// ChildProcess may exist at a time, and only the main thread may use it.
#pragma once

#include <chrono>
#include <csignal>
#include <functional>
#include <map>
#include <optional>
#include <stop_token>
#include <string>
#include <vector>

#include "conclave/result.h"
#include "ctl/process/guard.h"
#include "ctl/process/terminal.h"

namespace ctl {

class ChildProcess {
 public:
  // Takes over the signals. `kill_after` is the time between SIGTERM and SIGKILL. A suspended command continues only if
  // `may_resume` is unset or returns true.
  explicit ChildProcess(std::chrono::milliseconds kill_after, std::function<bool()> may_resume = nullptr);
  ~ChildProcess();  // terminates the tree unless the command has completed()
  ChildProcess(const ChildProcess&) = delete;
  ChildProcess& operator=(const ChildProcess&) = delete;

  // Executes `command` without a shell, with `variables` added to the environment. A command that cannot be executed
  // prints the reason and exits as in a shell: with 127 if it does not exist, otherwise with 126.
  conclave::Status start(std::vector<std::string> command, const std::map<std::string, std::string>& variables);

  // Waits until the command exits or `stop` fires, which return 0, or until SIGINT or SIGTERM arrives, which is
  // returned for the caller to pass on. Ctrl-C and other signals are passed on at once.
  int wait(const std::stop_token& stop = {});

  // The command's exit status, or 128 plus the signal that ended it. Unset while it runs.
  std::optional<int> exit_code();

  // Whether the command has exited without being asked to. Only then may it leave processes behind, such as a daemon.
  bool completed() const { return exit_code_ && !interrupted_; }

  void signal(int number);

  // Sends SIGTERM to the command and all its descendants, then SIGKILL. Returns false if some outlast that by seconds:
  // those of another user, or in uninterruptible sleep. May be repeated.
  bool terminate_tree();

 private:
  void send(GuardMessage::Type type, int value = 0) const;
  void wait_for_event(int timeout_millis) const;
  int handle_signals();  // returns as wait() does
  void lend_terminal();
  void reclaim_terminal(int number);
  void read_guard();
  void on_message(GuardMessage message);
  void on_guard_exit();
  void resume();
  bool tree_remains();

  const std::chrono::milliseconds kill_after_;
  const std::function<bool()> may_resume_;
  const ControllingTerminal terminal_;
  std::map<int, struct sigaction> previous_handlers_;
  GuardHandle guard_;          // without a socket once the guard has exited
  bool guard_failed_ = false;  // this process has inherited the tree
  bool interactive_ = false;   // the command gets the terminal before it asks for it
  bool needs_terminal_ = false;
  bool resume_due_ = false;
  bool interrupted_ = false;
  std::optional<std::chrono::steady_clock::time_point> kill_at_;
  std::optional<int> exit_code_;
};

}  // namespace ctl
