// Job control: moves the controlling terminal, if there is one, between process groups.
#pragma once

#include <sys/types.h>

namespace ctl {

class ControllingTerminal {
 public:
  ControllingTerminal();
  ~ControllingTerminal();
  ControllingTerminal(const ControllingTerminal&) = delete;
  ControllingTerminal& operator=(const ControllingTerminal&) = delete;

  pid_t foreground() const;  // -1 without a terminal

  // Does nothing and returns false unless `from` is the foreground group.
  bool transfer(pid_t from, pid_t to) const;

  // Passes the terminal from this process's group to `to`. A background job is stopped instead, and the call returns
  // when it continues. Returns false if there is no shell that could bring it to the foreground.
  bool lend(pid_t to) const;

 private:
  const int descriptor_;
};

// Blocks SIGCONT outside lend(). If another thread took the signal, lend() would stop the job again instead of
// returning. Call it before any thread starts: SDK callbacks run with the signal mask that they inherit.
void reserve_continue_signal();

// Sends a stop signal to this process or its whole group, bypassing its handler. Returns when the process continues.
void stop_job(int number, bool whole_group);

}  // namespace ctl
