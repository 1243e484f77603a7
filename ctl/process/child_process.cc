#include "ctl/process/child_process.h"

#include <fcntl.h>
#include <poll.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <sstream>
#include <system_error>

#include "ctl/process/environment.h"

namespace ctl {

namespace {

constexpr std::array kHandledSignals = {SIGCHLD, SIGHUP, SIGINT, SIGQUIT, SIGTERM, SIGUSR1, SIGUSR2};
constexpr int kTreePollMillis = 20;
constexpr auto kKillTimeout = std::chrono::seconds(5);  // a process in uninterruptible sleep outlasts SIGKILL

// Carries signal numbers from the handler to wait(); zero only wakes it. It is never closed, because a handler may
// still run on another thread.
std::array<int, 2> signal_pipe = {-1, -1};

void wake_waiter(int number) {
  const int saved = errno;
  const auto byte = static_cast<unsigned char>(number);
  [[maybe_unused]] const auto written = ::write(signal_pipe[1], &byte, 1);  // a full pipe wakes the reader anyway
  errno = saved;
}

void on_supervised_signal(int number, siginfo_t* info, void* /*context*/) {
  const bool from_keyboard = info->si_code == SI_KERNEL && (number == SIGINT || number == SIGQUIT);
  wake_waiter(number == SIGCHLD || from_keyboard ? 0 : number);
}

int next_signal(int timeout_millis) {
  pollfd readable{.fd = signal_pipe[0], .events = POLLIN, .revents = 0};
  unsigned char byte = 0;
  return ::poll(&readable, 1, timeout_millis) == 1 && ::read(signal_pipe[0], &byte, 1) == 1 ? byte : 0;
}

std::vector<pid_t> descendant_processes() {
  std::multimap<pid_t, pid_t> children;
  std::error_code error;
  for (std::filesystem::directory_iterator entry("/proc", error), end; entry != end; entry.increment(error)) {
    if (entry->path().filename().string().find_first_not_of("0123456789") != std::string::npos) continue;
    std::ostringstream text;
    text << std::ifstream(entry->path() / "stat").rdbuf();
    const std::string stat = text.str();  // "PID (NAME) STATE PARENT ...", where NAME may hold any character
    std::istringstream fields(stat.substr(stat.rfind(')') + 1));
    char state = 0;
    pid_t parent = 0;
    if (fields >> state >> parent) children.emplace(parent, std::stoi(stat));
  }
  std::vector<pid_t> found = {::getpid()};
  for (std::size_t i = 0; i < found.size(); ++i) {
    while (const auto child = children.extract(found[i])) found.push_back(child.mapped());
  }
  found.erase(found.begin());
  return found;
}

// Runs between fork and exec in a process that had threads, so it must not allocate.
[[noreturn]] void execute(char** arguments, char** environment) {
  ::execvpe(arguments[0], arguments, environment);
  const int error = errno;
  for (const char* part :
       {"Error: cannot run ", static_cast<const char*>(arguments[0]), ": ", ::strerrordesc_np(error), "\n"}) {
    [[maybe_unused]] const auto written = ::write(STDERR_FILENO, part, std::strlen(part));
  }
  ::_exit(error == ENOENT ? 127 : 126);
}

}  // namespace

ChildProcess::ChildProcess() {
  if (signal_pipe[0] < 0 && ::pipe2(signal_pipe.data(), O_CLOEXEC | O_NONBLOCK) != 0) {
    throw std::system_error(errno, std::generic_category(), "cannot create a pipe");
  }
  ::prctl(PR_SET_CHILD_SUBREAPER, 1);  // orphans stay in the tree that terminate_tree() walks
  struct sigaction handler {};
  handler.sa_sigaction = on_supervised_signal;
  handler.sa_flags = SA_SIGINFO | SA_RESTART | SA_NOCLDSTOP;
  for (const int number : kHandledSignals) {
    struct sigaction previous {};
    ::sigaction(number, nullptr, &previous);
    if (previous.sa_handler == SIG_IGN && number != SIGCHLD) continue;  // as under nohup
    previous_handlers_[number] = previous;
    ::sigaction(number, &handler, nullptr);
  }
}

ChildProcess::~ChildProcess() {
  if (pid_ > 0 && !exit_code()) terminate_tree({});
  for (const auto& [number, handler] : previous_handlers_) ::sigaction(number, &handler, nullptr);
}

conclave::Status ChildProcess::start(std::vector<std::string> command,
                                     const std::map<std::string, std::string>& variables) {
  std::vector<std::string> environment = environment_with(variables);
  std::vector<char*> argument_pointers = null_terminated(command);
  std::vector<char*> environment_pointers = null_terminated(environment);
  const pid_t parent = ::getpid();
  // A signal must not reach the child while it still has this process's handlers.
  sigset_t all;
  sigset_t before;
  ::sigfillset(&all);
  ::pthread_sigmask(SIG_SETMASK, &all, &before);
  pid_ = ::fork();
  const int error = errno;
  if (pid_ == 0) {
    ::prctl(PR_SET_PDEATHSIG, SIGKILL);
    if (::getppid() != parent) ::_exit(126);
    for (const auto& handled : previous_handlers_) std::signal(handled.first, SIG_DFL);
    std::signal(SIGPIPE, SIG_DFL);
  }
  ::pthread_sigmask(SIG_SETMASK, &before, nullptr);
  if (pid_ == 0) execute(argument_pointers.data(), environment_pointers.data());
  if (pid_ > 0) return {};
  return conclave::fail(conclave::Code::kResourceExhausted,
                        "cannot start " + command[0] + ": " + std::generic_category().message(error));
}

bool ChildProcess::reap() {
  while (true) {
    int status = 0;
    const pid_t exited = ::waitpid(-1, &status, WNOHANG);
    if (exited <= 0) return exited == 0;
    if (exited == pid_ && !exit_code_) exit_code_ = WIFSIGNALED(status) ? 128 + WTERMSIG(status) : WEXITSTATUS(status);
  }
}

std::optional<int> ChildProcess::exit_code() {
  reap();
  return exit_code_;
}

void ChildProcess::signal(int number) {
  if (pid_ > 0 && !exit_code()) ::kill(pid_, number);
}

int ChildProcess::wait(const std::stop_token& stop) {
  const std::stop_callback wake(stop, [] { wake_waiter(0); });
  while (!exit_code() && !stop.stop_requested()) {
    const int number = next_signal(-1);
    if (number == SIGINT || number == SIGTERM) return number;
    if (number != 0) signal(number);
  }
  return 0;
}

void ChildProcess::terminate_tree(std::chrono::milliseconds grace) {
  const auto send = [this](int number) {
    const std::vector<pid_t> tree = descendant_processes();
    if (tree.empty()) signal(number);  // /proc is not mounted
    for (const pid_t pid : tree) ::kill(pid, number);
  };
  const auto kill_at = std::chrono::steady_clock::now() + grace;
  send(SIGTERM);
  while (reap() && std::chrono::steady_clock::now() < kill_at + kKillTimeout) {
    if (std::chrono::steady_clock::now() >= kill_at) send(SIGKILL);
    next_signal(kTreePollMillis);
  }
}

}  // namespace ctl
