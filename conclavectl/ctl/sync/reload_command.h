// The command of `config sync --exec`. Unlike ChildProcess it runs from any thread and leaves the signals alone.
#pragma once

#include <chrono>
#include <map>
#include <string>

#include "conclave/result.h"

namespace ctl {

class ReloadCommand {
 public:
  // `variables` are added to the environment.
  ReloadCommand(std::string command, std::chrono::milliseconds timeout, std::map<std::string, std::string> variables);

  // Runs it with /bin/sh in a process group of its own, which is killed at the timeout. Its stderr is copied to this
  // process's unless `quiet`. An error has only the exit status, because the cluster stores it and the output can quote
  // the host's secrets. Programs that the command leaves running can write to stderr even after this process has
  // exited. kFailedPrecondition: with exit status 75, the command reports that it has not touched the program.
  conclave::Status run(bool quiet) const;

 private:
  std::string command_;
  std::chrono::milliseconds timeout_;
  std::map<std::string, std::string> variables_;
};

}  // namespace ctl
