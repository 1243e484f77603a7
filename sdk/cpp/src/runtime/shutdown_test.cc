#include "conclave/shutdown.h"

#include <gtest/gtest.h>
#include <signal.h>
#include <spawn.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <cstdio>
#include <cstdlib>
#include <string>

#include "runtime/thread.h"

namespace conclave::shutdown_test {
namespace {

// The signal that ended a process; zero if it exited.
int fatal_signal(int status) { return WIFSIGNALED(status) ? WTERMSIG(status) : 0; }

int fatal_signal_of(pid_t child) {
  int status = 0;
  EXPECT_EQ(::waitpid(child, &status, 0), child);
  return fatal_signal(status);
}

// Shells may reset their signal mask, so a plain program is spawned and signalled.
int fatal_signal_of_spawned(int number) {
  std::string program = "sleep";
  std::string seconds = "5";
  std::array<char*, 3> argv{program.data(), seconds.data(), nullptr};
  pid_t child = -1;
  if (::posix_spawnp(&child, "sleep", nullptr, nullptr, argv.data(), environ) != 0) return -1;
  ::kill(child, number);
  return fatal_signal_of(child);
}

TEST(ShutdownSignal, LeavesChildProcessesTheirSignals) {
  const ShutdownSignal shutdown;
  EXPECT_EQ(fatal_signal_of_spawned(SIGTERM), SIGTERM);
  EXPECT_EQ(fatal_signal_of_spawned(SIGINT), SIGINT);
  EXPECT_EQ(fatal_signal(std::system("kill -TERM $$")), SIGTERM);
  EXPECT_EQ(fatal_signal(::pclose(::popen("kill -TERM $$", "r"))), SIGTERM);
  EXPECT_EQ(shutdown.signal(), 0);
}

TEST(ShutdownSignal, LeavesChildrenOfSdkThreadsTheirSignals) {
  const ShutdownSignal shutdown;
  internal::start_thread("test", [] {
    const internal::ApplicationSignals signals;
    EXPECT_EQ(fatal_signal_of_spawned(SIGTERM), SIGTERM);
  }).join();
}

TEST(ShutdownSignal, FiresForAllObjectsAndRestoresTheHandlers) {
  struct sigaction before {};
  ::sigaction(SIGINT, nullptr, &before);
  for (const int number : {SIGINT, SIGTERM}) {
    const ShutdownSignal outer;
    { const ShutdownSignal gone; }
    const ShutdownSignal inner;
    EXPECT_FALSE(outer.token().stop_requested());
    ::raise(number);
    outer.wait();
    EXPECT_TRUE(inner.token().stop_requested());
    EXPECT_EQ(inner.signal(), number);
  }
  struct sigaction after {};
  ::sigaction(SIGINT, nullptr, &after);
  EXPECT_TRUE(after.sa_handler == before.sa_handler);
}

}  // namespace
}  // namespace conclave::shutdown_test
