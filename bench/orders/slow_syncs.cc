// Runs a program whose fsync and fdatasync calls can be delayed, also if it does not use the C library, as etcd.
//   slow_syncs DIRECTORY PROGRAM [ARGUMENT...]
// While the file DIRECTORY/PID exists, each sync waits for the number of milliseconds in it. Needs Linux 5.19.
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <sys/ioctl.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <chrono>
#include <csignal>
#include <cstddef>
#include <cstdio>
#include <cstdlib>
#include <fstream>
#include <string>
#include <thread>

namespace {

constexpr unsigned kIgnoreSignalsWhileWaiting = 1U << 5;  // SECCOMP_FILTER_FLAG_WAIT_KILLABLE_RECV

void check(bool ok, const char* operation) {
  if (ok) return;
  std::perror(operation);
  std::_Exit(1);
}

// Returns the descriptor that reports the syncs of this process.
int intercept_syncs() {
  std::array<sock_filter, 5> instructions{
      {BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(seccomp_data, nr)),
       BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_fsync, 2, 0), BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_fdatasync, 1, 0),
       BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW), BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_USER_NOTIF)}};
  const sock_fprog program{instructions.size(), instructions.data()};
  check(::prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) == 0, "prctl");
  const long listener = ::syscall(SYS_seccomp, SECCOMP_SET_MODE_FILTER,
                                  SECCOMP_FILTER_FLAG_NEW_LISTENER | kIgnoreSignalsWhileWaiting, &program);
  check(listener >= 0, "seccomp");
  return static_cast<int>(listener);
}

[[noreturn]] void delay_syncs(int listener, const std::string& control_file) {
  while (true) {
    seccomp_notif sync{};
    if (::ioctl(listener, SECCOMP_IOCTL_NOTIF_RECV, &sync) != 0) {
      check(errno == ENOENT || errno == EINTR, "receiving a sync");
      continue;
    }
    const auto resume = [listener, id = sync.id](std::chrono::milliseconds delay) {
      std::this_thread::sleep_for(delay);
      seccomp_notif_resp response{.id = id, .val = 0, .error = 0, .flags = SECCOMP_USER_NOTIF_FLAG_CONTINUE};
      ::ioctl(listener, SECCOMP_IOCTL_NOTIF_SEND, &response);
    };
    if (int delay = 0; std::ifstream(control_file) >> delay) {
      std::thread(resume, std::chrono::milliseconds(delay)).detach();  // at most one for each thread of the program
    } else {
      resume({});
    }
  }
}

}  // namespace

int main(int argc, char** argv) {
  if (argc < 3) {
    std::fputs("usage: slow_syncs DIRECTORY PROGRAM [ARGUMENT...]\n", stderr);
    return 2;
  }
  const pid_t program = ::getpid();
  const int listener = intercept_syncs();
  const pid_t helper = ::fork();
  check(helper >= 0, "fork");
  if (helper == 0) {
    check(::prctl(PR_SET_PDEATHSIG, SIGKILL) == 0 && ::getppid() == program, "prctl");
    delay_syncs(listener, std::string(argv[1]) + "/" + std::to_string(program));
  }
  ::execvp(argv[2], argv + 2);
  check(false, argv[2]);
}
