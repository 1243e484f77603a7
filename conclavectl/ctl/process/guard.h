// The guard is a process between conclavectl (the wrapper) and a user's command. It acts when the wrapper cannot: it
// kills the command's process tree if the wrapper dies or the deadline passes, and suspends the tree while the wrapper
// is stopped.
//
// The guard leads the command's process group, blocks all signals and adopts orphans, so no descendant can leave the
// tree. It exits with 0 when the tree is empty. It is this program under another name, which `pkill conclavectl`
// spares.
#pragma once

#include <sys/types.h>

#include <chrono>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "conclave/result.h"

namespace ctl {

inline constexpr char kGuardName[] = "conclave-guard";

struct GuardMessage {
  enum class Type : std::uint8_t {
    // To the guard. The first three carry a signal.
    kSignalCommand,
    kSignalGroup,
    kSignalTree,
    kResume,
    kDeadline,  // the boot_time() in nanoseconds at which to kill the tree
    kDetach,    // exit, and leave the remaining processes running
    // To the wrapper.
    kExited,          // the command has exited with this code
    kKilled,          // or was ended by this signal
    kTerminalSignal,  // the terminal has sent this signal to the command's group
    kExpired,         // the deadline has passed, and the tree is being killed
    // To the wrapper, which responds with kResume.
    kNeedsTerminal,
    kStopped,    // by Ctrl-Z
    kSuspended,  // because the wrapper was stopped
  };
  Type type = {};
  std::int64_t value = 0;
};

// Never blocks. A peer that has exited is detected by reading.
void send_guard_message(int socket, GuardMessage::Type type, std::int64_t value = 0);

struct GuardHandle {
  pid_t pid = -1;  // also the ID of the command's process group
  int socket = -1;
};

// With `foreground`, the command takes over the terminal on its standard input. `deadline` is as in kDeadline; zero
// means none.
conclave::Result<GuardHandle> spawn_guard(std::vector<std::string> command,
                                          const std::map<std::string, std::string>& variables, bool foreground,
                                          std::chrono::nanoseconds deadline);

// Does not return if this process was started by spawn_guard().
// In any other process, it sets the signal mask that a wrapper needs, so it must precede the start of any thread.
void run_if_guard(int argc, char** argv);

}  // namespace ctl
