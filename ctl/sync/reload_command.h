// The command of `config sync --exec`. Unlike ChildProcess it runs from any thread and leaves the signals alone.
#pragma once

#include <array>
#include <chrono>
#include <map>
#include <string>
#include <thread>

#include "conclave/result.h"

namespace ctl {

class ReloadCommand {
 public:
  ReloadCommand(std::string command, std::chrono::milliseconds timeout);
  ~ReloadCommand();
  ReloadCommand(const ReloadCommand&) = delete;
  ReloadCommand& operator=(const ReloadCommand&) = delete;

  // Runs it with /bin/sh in a process group of its own, which is killed at the timeout. `variables` are added to the
  // environment. An error has the exit status and the end of the command's stderr. One thread at a time.
  conclave::Status run(const std::map<std::string, std::string>& variables);

 private:
  void wait_for_errors(int millis) const;
  std::string forward_errors() const;  // copies what is in the pipe to stderr, and returns it
  void forward_while_idle();

  const std::string command_;
  const std::chrono::milliseconds timeout_;
  const int wake_;  // an eventfd that ends wait_for_errors()
  // The stderr of all runs. It stays open and is read between runs, because the command may start a daemon.
  std::array<int, 2> errors_ = {-1, -1};
  std::jthread forwarder_;
};

}  // namespace ctl
