// Not run under TSan, which never calls a signal handler in the child of a multithreaded process.
#include <gtest/gtest.h>
#include <signal.h>
#include <sys/wait.h>
#include <unistd.h>

#include "conclave/shutdown.h"

namespace conclave::shutdown_fork_test {
namespace {

TEST(ShutdownSignalAfterFork, LeavesTheChildItsSignals) {
  const ShutdownSignal shutdown;
  for (const bool exec : {true, false}) {
    const pid_t child = ::fork();
    ASSERT_GE(child, 0);
    if (child == 0) {
      if (exec) ::execl("/bin/sleep", "sleep", "30", nullptr);
      for (int i = 0; i < 300; ++i) ::usleep(100'000);
      ::_exit(0);
    }
    ::kill(child, SIGTERM);
    int status = 0;
    ASSERT_EQ(::waitpid(child, &status, 0), child);
    EXPECT_TRUE(WIFSIGNALED(status) && WTERMSIG(status) == SIGTERM) << "exec: " << exec << ", status: " << status;
  }
  EXPECT_EQ(shutdown.signal(), 0);
}

}  // namespace
}  // namespace conclave::shutdown_fork_test
