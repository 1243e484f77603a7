#include "ctl/sync/reload_command.h"

#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <spawn.h>
#include <sys/wait.h>
#include <sysexits.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <system_error>
#include <utility>
#include <vector>

#include "base/log_queue.h"
#include "ctl/output/failure.h"
#include "ctl/output/text.h"
#include "ctl/process/environment.h"

namespace ctl {
namespace {

constexpr std::size_t kErrorPipeBytes = 65536;
constexpr int kRunningPollMillis = 5;

// Copies descriptor 3 to stderr in the background, and discards the rest once stderr is closed.
constexpr int kRelayInput = 3;
constexpr const char* kRelayScript = "cd /; exec >&2; (command -p cat || command -p cat >/dev/null) <&3 &";

// The shell gets `descriptor` under the number `target`.
pid_t spawn_shell(const std::string& command, const std::map<std::string, std::string>& variables, int descriptor,
                  int target) {
  std::vector<std::string> arguments = {"sh", "-c", command};
  std::vector<std::string> environment = environment_with(variables);
  posix_spawn_file_actions_t files;
  ::posix_spawn_file_actions_init(&files);
  ::posix_spawn_file_actions_adddup2(&files, descriptor, target);
  ::posix_spawn_file_actions_addopen(&files, STDIN_FILENO, "/dev/null", O_RDONLY, 0);
  // The command starts with no signal blocked, and with SIGPIPE at its default although this program ignores it.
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
  throw Failure(Exit::kError, "cannot start /bin/sh: " + std::generic_category().message(error));
}

// The stderr of one run.
class ErrorPipe {
 public:
  ErrorPipe() {
    if (::pipe2(ends_.data(), O_CLOEXEC) != 0) throw io_failure("cannot create a pipe");
  }
  // A program that the command left running would get SIGPIPE without a reader, so a relay process takes over.
  ~ErrorPipe() {
    ::close(ends_[1]);
    try {
      if (events(0) != POLLHUP) {
        const pid_t shell = spawn_shell(kRelayScript, {}, ends_[0], kRelayInput);
        while (::waitpid(shell, nullptr, 0) < 0 && errno == EINTR) continue;
      }
    } catch (const Failure& failure) {
      warn(std::string("cannot forward the output of a background program: ") + failure.what());
    }
    ::close(ends_[0]);
  }
  ErrorPipe(const ErrorPipe&) = delete;
  ErrorPipe& operator=(const ErrorPipe&) = delete;

  int write_end() const { return ends_[1]; }

  std::string read(int timeout_millis) const {
    if ((events(timeout_millis) & POLLIN) == 0) return {};
    std::string text(kErrorPipeBytes, '\0');
    const ssize_t size = ::read(ends_[0], text.data(), text.size());
    text.resize(size > 0 ? static_cast<std::size_t>(size) : 0);
    return text;
  }

 private:
  int events(int timeout_millis) const {
    pollfd readable = {ends_[0], POLLIN, 0};
    ::poll(&readable, 1, timeout_millis);
    return readable.revents;
  }

  std::array<int, 2> ends_ = {-1, -1};
};

}  // namespace

ReloadCommand::ReloadCommand(std::string command, std::chrono::milliseconds timeout,
                             std::map<std::string, std::string> variables)
    : command_(std::move(command)), timeout_(timeout), variables_(std::move(variables)) {
  ::signal(SIGCHLD, SIG_DFL);  // if it was inherited as ignored, the exit status would be lost
}

conclave::Status ReloadCommand::run(bool quiet) const try {
  const ErrorPipe errors;
  const auto started = std::chrono::steady_clock::now();
  const pid_t pid = spawn_shell(command_, variables_, errors.write_end(), STDERR_FILENO);
  std::string problem;
  int status = 0;
  for (bool running = true; running;) {
    running = ::waitpid(pid, &status, WNOHANG) == 0;
    const std::string text = errors.read(running ? kRunningPollMillis : 0);
    if (!quiet && !text.empty()) write_stderr(text);
    const auto elapsed = std::chrono::steady_clock::now() - started;
    if (running && std::chrono::duration_cast<std::chrono::milliseconds>(elapsed) >= timeout_) {
      ::kill(-pid, SIGKILL);
      problem = "the command did not finish within " + human_duration(timeout_) + " (--exec-timeout)";
    }
  }
  if (problem.empty() && status == 0) return {};
  if (problem.empty()) {
    problem = WIFSIGNALED(status) ? "the command was ended by signal " + std::to_string(WTERMSIG(status))
                                  : "the command exited with status " + std::to_string(WEXITSTATUS(status));
  }
  const bool untouched = WIFEXITED(status) && WEXITSTATUS(status) == EX_TEMPFAIL;
  return conclave::fail(untouched ? conclave::Code::kFailedPrecondition : conclave::Code::kInvalidArgument, problem);
} catch (const Failure& failure) {
  return conclave::fail(conclave::Code::kResourceExhausted, failure.what());
}

}  // namespace ctl
