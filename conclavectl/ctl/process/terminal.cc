#include "ctl/process/terminal.h"

#include <fcntl.h>
#include <unistd.h>

#include <cerrno>
#include <csignal>

namespace ctl {
namespace {

class ScopedDisposition {
 public:
  ScopedDisposition(int number, sighandler_t disposition) : number_(number) {
    struct sigaction action {};
    action.sa_handler = disposition;
    ::sigaction(number_, &action, &previous_);
  }
  ~ScopedDisposition() { ::sigaction(number_, &previous_, nullptr); }
  ScopedDisposition(const ScopedDisposition&) = delete;
  ScopedDisposition& operator=(const ScopedDisposition&) = delete;

 private:
  const int number_;
  struct sigaction previous_ {};
};

}  // namespace

ControllingTerminal::ControllingTerminal() : descriptor_(::open("/dev/tty", O_RDONLY | O_CLOEXEC | O_NONBLOCK)) {}

ControllingTerminal::~ControllingTerminal() {
  if (descriptor_ >= 0) ::close(descriptor_);
}

pid_t ControllingTerminal::foreground() const { return ::tcgetpgrp(descriptor_); }

bool ControllingTerminal::transfer(pid_t from, pid_t to) const {
  const ScopedDisposition allowed_in_background(SIGTTOU, SIG_IGN);
  return foreground() == from && ::tcsetpgrp(descriptor_, to) == 0;
}

bool ControllingTerminal::lend(pid_t to) const {
  if (const pid_t owner = foreground(); owner < 0 || owner == to) return true;
  const ScopedDisposition stops_in_background(SIGTTOU, SIG_DFL);
  const ScopedDisposition interrupts_the_call(SIGCONT, [](int) {});
  sigset_t others;  // their handlers would restart it
  sigset_t before;
  ::sigfillset(&others);
  for (const int number : {SIGTTOU, SIGCONT}) ::sigdelset(&others, number);
  ::pthread_sigmask(SIG_SETMASK, &others, &before);
  const bool has_shell = ::tcsetpgrp(descriptor_, to) == 0 || errno == EINTR;
  ::pthread_sigmask(SIG_SETMASK, &before, nullptr);
  return has_shell;
}

void reserve_continue_signal() {
  sigset_t signals;
  ::sigemptyset(&signals);
  ::sigaddset(&signals, SIGCONT);
  ::pthread_sigmask(SIG_BLOCK, &signals, nullptr);
}

void stop_job(int number, bool whole_group) {
  const ScopedDisposition stops(number, SIG_DFL);
  ::kill(whole_group ? 0 : ::getpid(), number);
}

}  // namespace ctl
