#include "ctl/sync/reload_command.h"

#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <spawn.h>
#include <sys/eventfd.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cstdio>
#include <system_error>
#include <utility>
#include <vector>

#include "ctl/output/failure.h"
#include "ctl/output/text.h"
#include "ctl/process/environment.h"

namespace ctl {
namespace {

constexpr std::size_t kErrorTailMax = 300;
constexpr std::size_t kErrorPipeBytes = 65536;
constexpr int kRunningPollMillis = 5;

conclave::Result<pid_t> spawn_shell(const std::string& command, const std::map<std::string, std::string>& variables,
                                    int errors) {
  std::vector<std::string> arguments = {"sh", "-c", command};
  std::vector<std::string> environment = environment_with(variables);
  posix_spawn_file_actions_t files;
  ::posix_spawn_file_actions_init(&files);
  ::posix_spawn_file_actions_adddup2(&files, errors, STDERR_FILENO);
  ::posix_spawn_file_actions_addopen(&files, STDIN_FILENO, "/dev/null", O_RDONLY, 0);
  // The SDK's threads block all signals, and this program ignores SIGPIPE.
  sigset_t signals;
  posix_spawnattr_t attributes;
  ::posix_spawnattr_init(&attributes);
  ::sigemptyset(&signals);
  ::posix_spawnattr_setsigmask(&attributes, &signals);
  ::sigaddset(&signals, SIGPIPE);
  ::posix_spawnattr_setsigdefault(&attributes, &signals);
  ::posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETPGROUP | POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETSIGDEF);
  pid_t pid = -1;
  const int error = ::posix_spawn(&pid, "/bin/sh", &files, &attributes, null_terminated(arguments).data(),
                                  null_terminated(environment).data());
  ::posix_spawnattr_destroy(&attributes);
  ::posix_spawn_file_actions_destroy(&files);
  if (error == 0) return pid;
  return conclave::fail(conclave::Code::kResourceExhausted,
                        "cannot start the command: " + std::generic_category().message(error));
}

}  // namespace

ReloadCommand::ReloadCommand(std::string command, std::chrono::milliseconds timeout)
    : command_(std::move(command)), timeout_(timeout), wake_(::eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK)) {
  if (wake_ < 0 || ::pipe2(errors_.data(), O_CLOEXEC) != 0 || ::fcntl(errors_[0], F_SETFL, O_NONBLOCK) != 0)
    throw io_failure("cannot create a pipe");
  ::signal(SIGCHLD, SIG_DFL);  // if it was inherited as ignored, the exit status would be lost
}

ReloadCommand::~ReloadCommand() {
  forwarder_ = {};
  for (const int descriptor : {errors_[0], errors_[1], wake_}) ::close(descriptor);
}

void ReloadCommand::wait_for_errors(int millis) const {
  std::array<pollfd, 2> readable = {{{errors_[0], POLLIN, 0}, {wake_, POLLIN, 0}}};
  ::poll(readable.data(), readable.size(), millis);
  eventfd_t count = 0;
  ::eventfd_read(wake_, &count);
}

std::string ReloadCommand::forward_errors() const {
  std::string text(kErrorPipeBytes, '\0');
  const ssize_t size = ::read(errors_[0], text.data(), text.size());
  text.resize(size > 0 ? static_cast<std::size_t>(size) : 0);
  std::fwrite(text.data(), 1, text.size(), stderr);
  return text;
}

void ReloadCommand::forward_while_idle() {
  forwarder_ = std::jthread([this](const std::stop_token& stop) {
    const std::stop_callback wake(stop, [this] { ::eventfd_write(wake_, 1); });
    while (!stop.stop_requested()) {
      wait_for_errors(-1);
      forward_errors();
    }
  });
}

conclave::Status ReloadCommand::run(const std::map<std::string, std::string>& variables) {
  forwarder_ = {};
  const auto started = std::chrono::steady_clock::now();
  const auto pid = spawn_shell(command_, variables, errors_[1]);
  std::string tail;
  std::string problem = pid ? "" : pid.error().message;
  int status = 0;
  for (bool running = pid.has_value(); running;) {
    wait_for_errors(kRunningPollMillis);
    running = ::waitpid(*pid, &status, WNOHANG) == 0;
    tail += forward_errors();
    if (tail.size() > kErrorTailMax) tail.erase(0, tail.size() - kErrorTailMax);
    const auto elapsed = std::chrono::steady_clock::now() - started;
    if (running && std::chrono::duration_cast<std::chrono::milliseconds>(elapsed) >= timeout_) {
      ::kill(-*pid, SIGKILL);
      problem = "the command did not finish within " + human_duration(timeout_) + " (--exec-timeout)";
    }
  }
  forward_while_idle();
  if (problem.empty() && status == 0) return {};
  if (problem.empty()) {
    problem = WIFSIGNALED(status) ? "the command was ended by signal " + std::to_string(WTERMSIG(status))
                                  : "the command exited with status " + std::to_string(WEXITSTATUS(status));
  }
  tail.erase(tail.find_last_not_of(" \t\r\n") + 1);
  return conclave::fail(conclave::Code::kInvalidArgument, problem + (tail.empty() ? "" : ": " + escape(tail)));
}

}  // namespace ctl
