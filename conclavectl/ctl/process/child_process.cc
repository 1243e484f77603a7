#include "ctl/process/child_process.h"

#include <fcntl.h>
#include <poll.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstdio>
#include <system_error>
#include <utility>

#include "base/log_queue.h"
#include "ctl/process/process_table.h"

namespace ctl {

namespace {

using GuardType = GuardMessage::Type;

constexpr std::array kHandledSignals = {SIGCHLD, SIGHUP,  SIGINT,  SIGQUIT, SIGTERM, SIGUSR1,
                                        SIGUSR2, SIGTSTP, SIGTTIN, SIGTTOU, SIGWINCH};
constexpr int kTreePollMillis = 50;
constexpr auto kLeasePoll = std::chrono::milliseconds(50);
constexpr auto kLateSignal = std::chrono::milliseconds(500);
constexpr auto kKillTimeout = std::chrono::seconds(5);
constexpr pid_t kSentByKernel = -1;

struct CaughtSignal {
  int number = 0;  // zero only wakes the reader
  pid_t sender = 0;
};

// Carries signals from the handler to the main thread. It is never closed, because a handler may still run on another
// thread.
std::array<int, 2> signal_pipe = {-1, -1};

void wake_waiter(CaughtSignal caught) {
  const int saved = errno;
  [[maybe_unused]] const auto written = ::write(signal_pipe[1], &caught, sizeof caught);  // a full pipe wakes it too
  errno = saved;
}

void on_supervised_signal(int number, siginfo_t* info, void* /*context*/) {
  const pid_t sender = info->si_code == SI_KERNEL ? kSentByKernel : info->si_pid;
  if (sender != ::getpid()) wake_waiter({.number = number == SIGCHLD ? 0 : number, .sender = sender});
}

// The terminal signals whole groups. With nested wrappers, its signals arrive through the outer guard.
bool is_for_whole_group(CaughtSignal caught) {
  if (caught.sender == kSentByKernel || caught.number == SIGTSTP || caught.number == SIGWINCH) return true;
  return (caught.number == SIGINT || caught.number == SIGQUIT) && process_info(caught.sender).name == kGuardName;
}

// Reaps the orphans that this process has adopted, but not `except`. Returns whether any child remains.
bool reap_orphans(pid_t except) {
  while (true) {
    siginfo_t info{};
    if (::waitid(P_ALL, 0, &info, WEXITED | WNOHANG | WNOWAIT) != 0) return false;
    if (info.si_pid == 0 || info.si_pid == except) return true;
    ::waitpid(info.si_pid, nullptr, WNOHANG);
  }
}

}  // namespace

ChildProcess::ChildProcess(std::chrono::milliseconds kill_after, LeaseDeadline* lease)
    : kill_after_(kill_after), lease_(lease) {
  if (signal_pipe[0] < 0 && ::pipe2(signal_pipe.data(), O_CLOEXEC | O_NONBLOCK) != 0) {
    throw std::system_error(errno, std::generic_category(), "cannot create a pipe");
  }
  ::prctl(PR_SET_CHILD_SUBREAPER, 1);  // inherits the tree if the guard is killed
  struct sigaction handler {};
  handler.sa_sigaction = on_supervised_signal;
  handler.sa_flags = SA_SIGINFO | SA_RESTART | SA_NOCLDSTOP;
  for (const int number : kHandledSignals) {
    struct sigaction previous {};
    ::sigaction(number, nullptr, &previous);
    if (previous.sa_handler == SIG_IGN && number != SIGCHLD) continue;  // as under nohup
    previous_handlers_[number] = previous;
    struct sigaction action = handler;
    if (number == SIGTTOU) action.sa_flags &= ~SA_RESTART;  // a restarted write would raise it again
    ::sigaction(number, &action, nullptr);
  }
}

ChildProcess::~ChildProcess() {
  if (!completed() && !kill_at_) terminate_tree();
  ::prctl(PR_SET_CHILD_SUBREAPER, 0);
  if (guard_.socket >= 0 && completed()) {
    send(GuardType::kResume);
    send(GuardType::kDetach);
    on_guard_exit();
  }
  if (guard_.socket >= 0) ::close(guard_.socket);  // the guard keeps trying, and reports its failure
  terminal_.transfer(guard_.pid, ::getpgrp());
  for (const auto& [number, handler] : previous_handlers_) ::sigaction(number, &handler, nullptr);
}

conclave::Status ChildProcess::start(std::vector<std::string> command,
                                     const std::map<std::string, std::string>& variables) {
  // In a script or a pipeline, other processes of this group may be using the terminal.
  interactive_ = ::tcgetpgrp(STDIN_FILENO) == ::getpid() && ::isatty(STDOUT_FILENO) == 1;
  if (lease_ != nullptr) guard_deadline_ = lease_->kill_at();
  const auto guard = spawn_guard(std::move(command), variables, interactive_, guard_deadline_);
  if (!guard) return conclave::fail(guard.error());
  guard_ = *guard;
  return {};
}

void ChildProcess::send(GuardType type, std::int64_t value) const {
  if (guard_.socket < 0) return;
  if (process_info(guard_.pid).stopped) ::kill(guard_.pid, SIGCONT);
  send_guard_message(guard_.socket, type, value);
}

void ChildProcess::signal(int number) {
  send(GuardType::kSignalCommand, number);
  needs_terminal_ = false;  // the command continues, to handle the signal
}

bool ChildProcess::wait_for_event(int timeout_millis) {
  if (lease_ != nullptr) {
    if (const auto deadline = lease_->kill_at(); deadline > guard_deadline_ + kLeasePoll) {
      guard_deadline_ = deadline;
      send(GuardType::kDeadline, deadline.count());
    }
    const auto left = lease_->time_to_stop();
    const auto due = static_cast<int>((left.count() > 0 ? std::min(left, kLeasePoll) : kLeasePoll).count());
    timeout_millis = timeout_millis < 0 ? due : std::min(timeout_millis, due);
  }
  std::array<pollfd, 2> readable = {{{signal_pipe[0], POLLIN, 0}, {guard_.socket, POLLIN, 0}}};
  return ::poll(readable.data(), readable.size(), timeout_millis) != 0;
}

int ChildProcess::handle_signals() {
  for (CaughtSignal caught; ::read(signal_pipe[0], &caught, sizeof caught) > 0;) {
    const int number = caught.number;
    if (number == SIGINT || number == SIGTERM || number == SIGHUP || number == SIGQUIT) interrupted_ = true;
    if (number == 0) continue;
    if (number == SIGTTIN || number == SIGTTOU) {
      reclaim_terminal(number);
    } else if (is_for_whole_group(caught)) {
      send(GuardType::kSignalGroup, number);
    } else if (number == SIGINT || number == SIGTERM) {
      return number;
    } else {
      signal(number);
    }
  }
  return 0;
}

void ChildProcess::lend_terminal() {
  if (!terminal_.lend(guard_.pid)) {
    send(GuardType::kSignalTree, SIGKILL);  // it would stay stopped forever
    write_stderr("Error: the command was killed because it needs the terminal, but runs detached from the shell\n");
  } else if (const pid_t owner = terminal_.foreground(); owner > 0 && owner != guard_.pid) {
    needs_terminal_ = true;
    // The job was stopped and continued. After `kill %1`, another thread may still be handling the SIGTERM.
    const auto until = std::chrono::steady_clock::now() + kLateSignal;
    while (owner != ::getpgrp() && std::chrono::steady_clock::now() < until && !wait_for_event(kTreePollMillis))
      continue;
  }
}

// Another process of this group, such as a pager, was stopped for using the terminal.
void ChildProcess::reclaim_terminal(int number) {
  interactive_ = false;
  if (terminal_.transfer(guard_.pid, ::getpgrp())) {
    ::kill(0, SIGCONT);
  } else if (terminal_.foreground() != ::getpgrp()) {
    stop_job(number, false);
  }
}

void ChildProcess::read_guard() {
  while (guard_.socket >= 0) {
    GuardMessage message;
    const ssize_t size = ::recv(guard_.socket, &message, sizeof message, MSG_DONTWAIT);
    if (size < 0 && errno == EAGAIN) break;
    size > 0 ? on_message(message) : on_guard_exit();
  }
  reap_orphans(guard_.pid);
}

void ChildProcess::on_message(GuardMessage message) {
  const auto value = static_cast<int>(message.value);
  switch (message.type) {
    case GuardType::kExited:
      exit_code_ = value;
      return;
    case GuardType::kKilled:
      exit_code_ = 128 + value;
      interrupted_ = true;
      return;
    case GuardType::kTerminalSignal:
      interrupted_ = true;
      ::kill(0, value);  // for the script or pipeline that this process is part of
      return;
    case GuardType::kExpired:
      expired_ = interrupted_ = true;
      return;
    case GuardType::kNeedsTerminal:
      needs_terminal_ = true;
      break;
    case GuardType::kStopped:
      if (!kill_at_) stop_job(SIGTSTP, terminal_.transfer(guard_.pid, ::getpgrp()));
      break;
    default:
      break;
  }
  resume_due_ = true;
}

void ChildProcess::on_guard_exit() {
  int status = 0;
  while (::waitpid(guard_.pid, &status, 0) < 0 && errno == EINTR) continue;
  ::close(std::exchange(guard_.socket, -1));
  if (status == 0) return;
  guard_failed_ = interrupted_ = true;
  if (!exit_code_) exit_code_ = WIFSIGNALED(status) ? 128 + WTERMSIG(status) : WEXITSTATUS(status);
  ::kill(-guard_.pid, SIGKILL);
}

void ChildProcess::resume() {
  if (!resume_due_ || must_stop()) return;
  if (needs_terminal_ && !terminal_.transfer(::getpgrp(), guard_.pid)) return;
  resume_due_ = needs_terminal_ = false;
  if (interactive_) terminal_.transfer(::getpgrp(), guard_.pid);
  send(GuardType::kResume);
}

std::optional<int> ChildProcess::exit_code() {
  resume();
  read_guard();
  return exit_code_;
}

int ChildProcess::wait(const std::stop_token& stop) {
  const std::stop_callback wake(stop, [] { wake_waiter({}); });
  while (true) {
    read_guard();
    // A signal that was sent to a stopped job reaches the command before it continues.
    if (const int number = handle_signals()) return number;
    if (exit_code_ || stop.stop_requested() || must_stop()) return 0;
    wait_and_resume(-1);
  }
}

void ChildProcess::wait_and_resume(int timeout_millis) {
  if (std::exchange(needs_terminal_, false)) return lend_terminal();
  resume();
  wait_for_event(timeout_millis);
}

bool ChildProcess::wait_for_descendants(std::optional<std::chrono::milliseconds> timeout) {
  const auto started = std::chrono::steady_clock::now();
  while (tree_remains()) {
    handle_signals();
    if (interrupted_ || must_stop() || (timeout && std::chrono::steady_clock::now() >= started + *timeout))
      return false;
    wait_and_resume(timeout ? kTreePollMillis : -1);
  }
  return completed();
}

std::vector<std::string> ChildProcess::descendants() const {
  std::vector<std::string> names;
  for (const pid_t pid : descendant_processes()) {
    const std::string name = process_info(pid).name;
    if (pid != guard_.pid && !name.empty()) names.push_back(name + " (" + std::to_string(pid) + ")");
  }
  return names;
}

bool ChildProcess::tree_remains() {
  read_guard();
  return guard_.socket >= 0 || (guard_failed_ && reap_orphans(0));
}

bool ChildProcess::terminate_tree() {
  using Clock = std::chrono::steady_clock;
  interrupted_ = true;
  if (!kill_at_) {
    kill_at_ = Clock::now() + kill_after_;
    send(GuardType::kSignalTree, SIGTERM);
    send(GuardType::kResume);
  }
  const auto kill_at = kill_at_.value_or(Clock::now());
  const auto give_up_at = std::max(kill_at, Clock::now()) + kKillTimeout;
  while (tree_remains()) {
    if (Clock::now() >= give_up_at) return false;
    if (Clock::now() >= kill_at) send(GuardType::kSignalTree, SIGKILL);
    if (guard_failed_) {
      for (const pid_t pid : descendant_processes()) ::kill(pid, SIGKILL);
    }
    resume();
    wait_for_event(kTreePollMillis);
    handle_signals();
  }
  return true;
}

}  // namespace ctl
