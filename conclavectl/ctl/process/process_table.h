// Reads /proc. Finds nothing if /proc is not mounted or belongs to another PID namespace.
#pragma once

#include <sys/types.h>

#include <string>
#include <vector>

namespace ctl {

struct ProcessInfo {
  std::string name = {};
  bool stopped = false;
  pid_t parent = 0;
};

ProcessInfo process_info(pid_t pid);        // empty if the process is not found
std::vector<pid_t> descendant_processes();  // of this process, parents first

}  // namespace ctl
