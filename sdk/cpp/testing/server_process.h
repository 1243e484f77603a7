// The process of a server in a test.
#pragma once

#include <sys/types.h>

#include <atomic>
#include <string>
#include <vector>

namespace conclave::testing {

// One thread at a time may use it, except for id().
class ServerProcess {
 public:
  ServerProcess() = default;
  ~ServerProcess();  // kills the process
  ServerProcess(const ServerProcess&) = delete;
  ServerProcess& operator=(const ServerProcess&) = delete;

  // Appends the output to the file `log`. The kernel kills the process when the calling thread ends.
  void start(std::vector<std::string> command, const std::string& log);
  void end(int signal);  // waits for the exit, and kills the process if that takes 10 s
  void pause();          // returns once all its threads have stopped
  void resume();

  pid_t id() const { return id_; }  // negative before start() and after end()
  bool paused() const { return paused_; }
  bool exited() const;

 private:
  std::atomic<pid_t> id_{-1};
  bool paused_ = false;
};

}  // namespace conclave::testing
