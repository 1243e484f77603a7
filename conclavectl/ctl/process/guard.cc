#include "ctl/process/guard.h"

#include <fcntl.h>
#include <poll.h>
#include <spawn.h>
#include <sys/auxv.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/timerfd.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <chrono>
#include <csignal>
#include <cstdio>
#include <cstring>
#include <system_error>
#include <utility>

#include "ctl/process/environment.h"
#include "ctl/process/lease_deadline.h"
#include "ctl/process/process_table.h"
#include "ctl/process/terminal.h"

namespace ctl {
namespace {

constexpr int kWrapperPollMillis = 100;
constexpr int kKillPollMillis = 10;
constexpr int kSuspendPassesMax = 10;
// Lets a program such as sudo pass SIGTERM on to processes that the guard may not signal. Far below the shortest TTL.
constexpr std::chrono::milliseconds kAbandonedGrace{200};
constexpr std::chrono::seconds kAbandonedTimeout{10};

[[noreturn]] void exit_cannot_run(const char* program) {
  const int error = errno;
  std::fprintf(stderr, "Error: cannot run %s: %s\n", program, ::strerrordesc_np(error));
  ::_exit(error == ENOENT ? 127 : 126);
}

pid_t fork_command(char** command, bool foreground) {
  const pid_t guard = ::getpid();
  const pid_t pid = ::fork();
  if (pid < 0) exit_cannot_run(command[0]);
  if (pid > 0) return pid;
  ::prctl(PR_SET_PDEATHSIG, SIGKILL);  // in case the guard and the wrapper are killed together
  if (::getppid() != guard) ::_exit(126);
  if (foreground) ::tcsetpgrp(STDIN_FILENO, guard);
  for (const int number : {SIGPIPE, SIGTTIN, SIGTTOU}) std::signal(number, SIG_DFL);
  sigset_t none;
  ::sigemptyset(&none);
  ::pthread_sigmask(SIG_SETMASK, &none, nullptr);
  ::execvp(command[0], command);
  exit_cannot_run(command[0]);
}

std::vector<pid_t> signal_guarded_tree(int number) {
  std::vector<pid_t> tree = descendant_processes();
  if (number == SIGCONT) std::ranges::reverse(tree);  // a shell or su must not find its child stopped
  for (const pid_t pid : tree) ::kill(pid, number);
  if (process_info(::getpid()).name.empty()) ::kill(0, number);  // without /proc, only the group is known
  return tree;
}

class Guard {
 public:
  Guard(int socket, char** command, bool foreground, std::chrono::nanoseconds deadline) : socket_(socket) {
    sigset_t all;
    ::sigfillset(&all);
    signals_ = ::signalfd(-1, &all, SFD_CLOEXEC | SFD_NONBLOCK);
    timer_ = ::timerfd_create(CLOCK_BOOTTIME, TFD_CLOEXEC);
    if (signals_ < 0 || timer_ < 0 || ::fcntl(socket_, F_SETFD, FD_CLOEXEC) != 0) exit_cannot_run(command[0]);
    ::prctl(PR_SET_NAME, kGuardName);
    ::prctl(PR_SET_CHILD_SUBREAPER, 1);
    ::prctl(PR_SET_PDEATHSIG, SIGCONT);  // SIGSTOP to the command's group also stops the guard
    set_deadline(deadline);
    if (is_overdue()) {  // the wrapper was stopped before it started this process
      send_guard_message(socket_, Type::kExpired);
    } else {
      command_ = fork_command(command, foreground);
    }
  }

  void run() {
    while (reap()) {
      if (stop_requested_ && (command_stopped_ || command_ < 0)) request_resume(Type::kStopped);
      if (!suspended_ && process_info(wrapper_).stopped) suspend();
      std::array<pollfd, 3> readable = {
          {{socket_, POLLIN, 0}, {signals_, POLLIN, 0}, {expired_ ? -1 : timer_, POLLIN, 0}}};
      ::poll(readable.data(), readable.size(), expired_ ? kKillPollMillis : kWrapperPollMillis);
      read_signals();
      if (readable[0].revents == 0) {  // a pending message could have postponed the deadline
        enforce_deadline();
        continue;
      }
      GuardMessage message;
      if (::recv(socket_, &message, sizeof message, 0) <= 0) return end_abandoned_tree();
      if (message.type == Type::kDetach) return;
      const auto number = static_cast<int>(message.value);
      if (message.type == Type::kSignalCommand && command_ > 0) ::kill(command_, number);
      if (message.type == Type::kSignalGroup) ::kill(0, number);
      if (message.type == Type::kSignalTree) signal_guarded_tree(number);
      if (message.type == Type::kResume) resume();
      if (message.type == Type::kDeadline && !expired_) set_deadline(std::chrono::nanoseconds(message.value));
    }
  }

 private:
  using Type = GuardMessage::Type;

  // Unlike the timeout of poll(), the timer also fires as soon as the machine wakes from sleep.
  void set_deadline(std::chrono::nanoseconds deadline) {
    deadline_ = deadline;
    const auto seconds = std::chrono::floor<std::chrono::seconds>(deadline);
    const itimerspec time{.it_interval = {},
                          .it_value = {.tv_sec = seconds.count(), .tv_nsec = (deadline - seconds).count()}};
    ::timerfd_settime(timer_, TFD_TIMER_ABSTIME, &time, nullptr);
  }

  bool is_overdue() const { return deadline_.count() != 0 && boot_time() >= deadline_; }

  void enforce_deadline() {
    if (!is_overdue()) return;
    if (!std::exchange(expired_, true)) send_guard_message(socket_, Type::kExpired);
    signal_guarded_tree(SIGKILL);
  }

  // Returns whether any descendant remains.
  bool reap() {
    while (true) {
      int status = 0;
      const pid_t pid = ::waitpid(-1, &status, WNOHANG | WUNTRACED | WCONTINUED);
      if (pid <= 0) return pid == 0;
      if (pid == command_) on_command_status(status);
    }
  }

  void on_command_status(int status) {
    command_stopped_ = WIFSTOPPED(status);
    if (command_stopped_ && (WSTOPSIG(status) == SIGTTIN || WSTOPSIG(status) == SIGTTOU) &&
        ::getpgid(command_) == ::getpid())
      request_resume(Type::kNeedsTerminal);
    if (command_stopped_ || WIFCONTINUED(status)) return;
    command_ = -1;
    read_signals();  // a Ctrl-C is reported before the exit that it caused
    if (WIFSIGNALED(status)) return send_guard_message(socket_, Type::kKilled, WTERMSIG(status));
    send_guard_message(socket_, Type::kExited, WEXITSTATUS(status));
  }

  void read_signals() {
    for (signalfd_siginfo info{}; ::read(signals_, &info, sizeof info) > 0;) {
      const auto number = static_cast<int>(info.ssi_signo);
      if (number == SIGTSTP) stop_requested_ = true;
      if (number == SIGTTIN || number == SIGTTOU) request_resume(Type::kNeedsTerminal);
      if (info.ssi_code == SI_KERNEL && (number == SIGINT || number == SIGQUIT || number == SIGHUP))
        send_guard_message(socket_, Type::kTerminalSignal, number);
    }
  }

  void request_resume(Type reason) {
    if (!std::exchange(awaits_resume_, true)) send_guard_message(socket_, reason);
  }

  void suspend() {
    for (int pass = 0; pass < kSuspendPassesMax; ++pass) {
      const std::vector<pid_t> stopped = signal_guarded_tree(SIGSTOP);
      if (stopped == descendant_processes()) break;  // none has forked meanwhile
    }
    suspended_ = true;
    request_resume(Type::kSuspended);
  }

  void resume() {
    enforce_deadline();  // a stopped process must not take another step
    if (suspended_) signal_guarded_tree(SIGCONT);
    ::kill(0, SIGCONT);  // also discards the guard's pending stop signals
    suspended_ = awaits_resume_ = stop_requested_ = command_stopped_ = false;
  }

  void end_abandoned_tree() {
    ControllingTerminal().transfer(::getpid(), wrapper_group_);
    const auto started = std::chrono::steady_clock::now();
    signal_guarded_tree(suspended_ || is_overdue() ? SIGKILL : SIGTERM);
    while (reap() && std::chrono::steady_clock::now() < started + kAbandonedTimeout) {
      if (std::chrono::steady_clock::now() >= started + kAbandonedGrace || is_overdue()) signal_guarded_tree(SIGKILL);
      ::poll(nullptr, 0, kKillPollMillis);
    }
    if (reap())
      std::fputs("Error: conclavectl has exited, and some processes of its command cannot be killed\n", stderr);
  }

  const int socket_;
  const pid_t wrapper_ = ::getppid();
  const pid_t wrapper_group_ = ::getpgid(wrapper_);
  int signals_ = -1;
  int timer_ = -1;
  std::chrono::nanoseconds deadline_{0};
  bool expired_ = false;
  pid_t command_ = -1;
  bool stop_requested_ = false;  // the group has received SIGTSTP
  bool command_stopped_ = false;
  bool suspended_ = false;
  bool awaits_resume_ = false;
};

// /proc/self/exe still works after an upgrade has replaced the file.
const char* own_executable() {
  if (::access("/proc/self/exe", X_OK) == 0) return "/proc/self/exe";
  return reinterpret_cast<const char*>(::getauxval(AT_EXECFN));  // NOLINT(performance-no-int-to-ptr)
}

}  // namespace

void send_guard_message(int socket, GuardMessage::Type type, std::int64_t value) {
  const GuardMessage message{.type = type, .value = value};
  ::send(socket, &message, sizeof message, MSG_NOSIGNAL | MSG_DONTWAIT);
}

conclave::Result<GuardHandle> spawn_guard(std::vector<std::string> command,
                                          const std::map<std::string, std::string>& variables, bool foreground,
                                          std::chrono::nanoseconds deadline) {
  const auto failure = [program = command[0]](int error) {
    return conclave::fail(conclave::Code::kResourceExhausted,
                          "cannot start " + program + ": " + std::generic_category().message(error));
  };
  std::array<int, 2> sockets{};
  if (::socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, sockets.data()) != 0) return failure(errno);
  command.insert(command.begin(),
                 {kGuardName, std::to_string(sockets[1]), foreground ? "fg" : "bg", std::to_string(deadline.count())});
  std::vector<std::string> environment = environment_with(variables);
  ::fcntl(sockets[1], F_SETFD, 0);
  sigset_t all;
  ::sigfillset(&all);
  posix_spawnattr_t attributes;
  ::posix_spawnattr_init(&attributes);
  ::posix_spawnattr_setsigmask(&attributes, &all);
  ::posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETPGROUP | POSIX_SPAWN_SETSIGMASK);
  GuardHandle guard{.socket = sockets[0]};
  const int error = ::posix_spawn(&guard.pid, own_executable(), nullptr, &attributes, null_terminated(command).data(),
                                  null_terminated(environment).data());
  ::posix_spawnattr_destroy(&attributes);
  ::close(sockets[1]);
  if (error == 0) return guard;
  ::close(sockets[0]);
  return failure(error);
}

void run_if_guard(int argc, char** argv) {
  if (argc < 5 || std::strcmp(argv[0], kGuardName) != 0) return reserve_continue_signal();
  Guard(std::stoi(argv[1]), argv + 4, std::strcmp(argv[2], "fg") == 0, std::chrono::nanoseconds(std::stoll(argv[3])))
      .run();
  ::_exit(0);
}

}  // namespace ctl
