#include "server_process.h"

#include <fcntl.h>
#include <poll.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cerrno>
#include <chrono>
#include <csignal>

namespace conclave::testing {

ServerProcess::~ServerProcess() { end(SIGKILL); }

void ServerProcess::start(std::vector<std::string> command, const std::string& log) {
  std::vector<char*> arguments;
  arguments.reserve(command.size() + 1);
  for (std::string& argument : command) arguments.push_back(argument.data());
  arguments.push_back(nullptr);
  const pid_t parent = ::getpid();
  const pid_t child = ::fork();
  id_ = child;
  if (child != 0) return;
  // The child makes only system calls.
  ::prctl(PR_SET_PDEATHSIG, SIGKILL);
  if (::getppid() != parent) ::_exit(1);
  sigset_t none;
  sigemptyset(&none);
  ::sigprocmask(SIG_SETMASK, &none, nullptr);
  const int output = ::open(log.c_str(), O_WRONLY | O_CREAT | O_APPEND, 0600);
  ::dup2(output, STDOUT_FILENO);
  ::dup2(output, STDERR_FILENO);
  ::execv(arguments[0], arguments.data());
  ::_exit(127);
}

bool ServerProcess::exited() const {
  siginfo_t status{};
  return id_ < 0 ||
         (::waitid(P_PID, static_cast<id_t>(id_), &status, WEXITED | WNOHANG | WNOWAIT) == 0 && status.si_pid != 0);
}

void ServerProcess::end(int signal) {
  constexpr int kPollMs = 5;
  if (id_ < 0) return;
  if (paused_ && signal != SIGKILL) resume();
  paused_ = false;
  ::kill(id_, signal);
  const auto until = std::chrono::steady_clock::now() + std::chrono::seconds(10);
  while (true) {
    const pid_t ended = ::waitpid(id_, nullptr, signal == SIGKILL ? 0 : WNOHANG);
    if (ended > 0 || (ended < 0 && errno != EINTR)) break;
    ::poll(nullptr, 0, kPollMs);
    if (signal != SIGKILL && std::chrono::steady_clock::now() >= until) ::kill(id_, signal = SIGKILL);
  }
  id_ = -1;
}

void ServerProcess::pause() {
  if (id_ < 0 || paused_) return;
  ::kill(id_, SIGSTOP);
  ::waitpid(id_, nullptr, WUNTRACED);
  paused_ = true;
}

void ServerProcess::resume() {
  if (id_ > 0) ::kill(id_, SIGCONT);
  paused_ = false;
}

}  // namespace conclave::testing
