// Runs a user's command for `lock` and `service register`.
//
// The child stays in this process group, so it keeps the terminal and job control. While it runs, SIGHUP, SIGQUIT,
// SIGUSR1 and SIGUSR2 are passed on to it. It is killed if this process dies. Only one ChildProcess may exist at a
// time, and only the main thread may use it.
#pragma once

#include <sys/types.h>

#include <chrono>
#include <csignal>
#include <map>
#include <optional>
#include <stop_token>
#include <string>
#include <vector>

#include "conclave/result.h"

namespace ctl {

class ChildProcess {
 public:
  ChildProcess();  // takes over the signals
  ~ChildProcess();
  ChildProcess(const ChildProcess&) = delete;
  ChildProcess& operator=(const ChildProcess&) = delete;

  // Executes `command` without a shell, with `variables` added to the environment. A command that cannot be executed
  // prints the reason and exits as in a shell: with 127 if it does not exist, otherwise with 126.
  conclave::Status start(std::vector<std::string> command, const std::map<std::string, std::string>& variables);

  // Waits until the child exits or `stop` fires, which return 0, or until SIGINT or SIGTERM arrives, which is returned
  // for the caller to pass on. Ctrl-C is not returned, because the terminal has already sent it to the child.
  int wait(const std::stop_token& stop = {});

  // The child's exit status, or 128 plus the signal that ended it. Unset while it runs.
  std::optional<int> exit_code();

  void signal(int number);

  // Sends SIGTERM to the child and all its descendants, then SIGKILL to those that remain after `grace`.
  void terminate_tree(std::chrono::milliseconds grace);

 private:
  bool reap();  // returns whether any descendant remains

  pid_t pid_ = -1;
  std::optional<int> exit_code_;
  std::map<int, struct sigaction> previous_handlers_;
};

}  // namespace ctl
