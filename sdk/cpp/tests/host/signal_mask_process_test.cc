// The signal masks of SDK threads, of the application code on them, and of the processes that it starts.
#include <fcntl.h>
#include <gtest/gtest.h>
#include <pthread.h>
#include <signal.h>
#include <spawn.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <cstdint>
#include <filesystem>
#include <fstream>
#include <initializer_list>
#include <map>
#include <string>

#include "conclave/conclave.h"
#include "runtime/guarded.h"
#include "runtime/signal_mask.h"
#include "runtime/wait_for_stop.h"
#include "support/test_server.h"
#include "support/test_wait.h"

namespace conclave::signal_mask_test {
namespace {

using namespace std::chrono_literals;
using testing::eventually;

using Signals = std::uint64_t;  // as in /proc/PID/status

Signals bits_of(std::initializer_list<int> numbers) {
  Signals bits = 0;
  for (const int number : numbers) bits |= Signals{1} << (number - 1);
  return bits;
}

std::string status_field(const std::filesystem::path& task, const std::string& name) {
  std::ifstream status(task / "status");
  for (std::string line; std::getline(status, line);)
    if (line.starts_with(name + ":\t")) return line.substr(name.size() + 2);
  return {};
}

Signals blocked_in(const std::filesystem::path& task) { return std::stoull(status_field(task, "SigBlk"), nullptr, 16); }

// Shells may reset their signal mask, so a plain program reports it.
Signals blocked_in_a_child() {
  std::array<int, 2> output{};
  EXPECT_EQ(::pipe2(output.data(), O_CLOEXEC), 0);
  posix_spawn_file_actions_t files;
  ::posix_spawn_file_actions_init(&files);
  ::posix_spawn_file_actions_adddup2(&files, output[1], STDOUT_FILENO);
  std::array<std::string, 3> words{"grep", "SigBlk", "/proc/self/status"};
  const std::array<char*, 4> argv{words[0].data(), words[1].data(), words[2].data(), nullptr};
  pid_t child = -1;
  EXPECT_EQ(::posix_spawnp(&child, "grep", &files, nullptr, argv.data(), environ), 0);
  ::posix_spawn_file_actions_destroy(&files);
  ::close(output[1]);
  std::string line(64, '\0');
  EXPECT_GT(::read(output[0], line.data(), line.size()), 0);
  ::close(output[0]);
  ::waitpid(child, nullptr, 0);
  return std::stoull(line.substr(line.find('\t')), nullptr, 16);
}

class ThisThreadBlocks {
 public:
  explicit ThisThreadBlocks(std::initializer_list<int> numbers) {
    sigemptyset(&mask_);
    for (const int number : numbers) sigaddset(&mask_, number);
    ::pthread_sigmask(SIG_SETMASK, &mask_, &before_);
  }
  ~ThisThreadBlocks() { ::pthread_sigmask(SIG_SETMASK, &before_, nullptr); }
  ThisThreadBlocks(const ThisThreadBlocks&) = delete;
  ThisThreadBlocks& operator=(const ThisThreadBlocks&) = delete;

 private:
  sigset_t mask_{};
  sigset_t before_{};
};

// The mask of a child that each kind of callback has started.
class ChildMasks {
 public:
  void record(const std::string& callback) {
    if (all().contains(callback)) return;
    const Signals blocked = blocked_in_a_child();
    const internal::MutexGuard lock(mutex_);
    masks_[callback] = blocked;
  }
  std::map<std::string, Signals> all() {
    const internal::MutexGuard lock(mutex_);
    return masks_;
  }

 private:
  internal::AnnotatedMutex mutex_;
  std::map<std::string, Signals> masks_ CONCLAVE_GUARDED_BY(mutex_);
};

std::string thread_name() { return status_field("/proc/thread-self", "Name"); }

TEST(SignalMask, ChildrenOfCallbacksStartWithTheApplicationsMask) {
  const testing::TestServer server;
  const ThisThreadBlocks application({SIGUSR1, SIGSEGV});
  ChildMasks masks;
  ClientOptions options = server.options();
  options.on_call = [&](const CallReport& /*report*/) {
    if (thread_name() == "conclave-lead") masks.record("on_call");
  };
  const Client client = Client::open(options).or_throw();

  Registry registry(client);
  const auto check = [&] {
    masks.record("health check");
    return Health::passing();
  };
  const auto registration =
      registry.add({.service = "orders", .address = "127.0.0.1", .port = 80, .health = {.check = check}}).or_throw();
  const auto on_change = [&](const auto& /*now*/) { masks.record("on_change"); };
  const auto discovery = Discovery::open(client, {.service = "orders", .on_change = on_change}).or_throw();
  const auto lead = [&](Leadership& /*mine*/, const std::stop_token& stop) {
    masks.record("lead");
    internal::wait_for_stop(stop);
  };
  const auto candidate = Candidate::open(client, {.election = "e", .lead = lead}).or_throw();
  InformerOptions<std::string> reconciling;
  reconciling.prefix = "/services/";
  reconciling.decode = [](const KeyValue& kv) -> Result<std::string> { return kv.value; };
  reconciling.reconcile = [&](const std::string& /*key*/, const auto& /*now*/) -> Result<Requeue> {
    masks.record("reconcile");
    return Requeue::done();
  };
  const auto informer = Informer<std::string>::open(client, reconciling).or_throw();
  Session session = Session::open(client).or_throw();
  const std::stop_callback on_lost(session.lost(), [&] { masks.record("lost"); });
  session.close().or_throw();
  const ShutdownSignal shutdown;
  const std::stop_callback on_shutdown(shutdown.token(), [&] { masks.record("shutdown"); });
  ::raise(SIGINT);

  EXPECT_TRUE(eventually([&] { return masks.all().size() == 7; })) << ::testing::PrintToString(masks.all());
  for (const auto& [callback, blocked] : masks.all()) EXPECT_EQ(blocked, bits_of({SIGUSR1})) << callback;
}

// A program may therefore block signals for sigwait() after it has opened a client.
TEST(SignalMask, IdleThreadsBlockEverythingButFaults) {
  const testing::TestServer server;
  const Client client = server.client();
  std::atomic<bool> called{false};
  nonblocking::put(client, "k", "v", {}, [&](const auto& /*result*/) { called = true; });
  ASSERT_TRUE(eventually([&] { return called.load(); }));

  const Signals faults = bits_of({SIGABRT, SIGBUS, SIGFPE, SIGILL, SIGSEGV, SIGSYS, SIGTRAP});
  const Signals others = bits_of({SIGHUP, SIGINT, SIGTERM, SIGUSR1, SIGPIPE, SIGCHLD});
  int checked = 0;
  for (const auto& task : std::filesystem::directory_iterator("/proc/self/task")) {
    const std::string name = status_field(task, "Name");
    if (!name.starts_with("conclave-")) continue;
    ++checked;
    EXPECT_TRUE(eventually([&] { return (blocked_in(task) & (faults | others)) == others; }, 2s)) << name;
  }
  EXPECT_GE(checked, 2);
}

void crash_in_a_callback() {
  struct sigaction action {};
  action.sa_handler = [](int /*number*/) { ::_exit(42); };
  ::sigaction(SIGSEGV, &action, nullptr);
  auto* const page = static_cast<volatile char*>(::mmap(nullptr, 1, PROT_NONE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0));
  const Client client = Client::open({.endpoints = {"http://127.0.0.1:1"}, .quiet = true}).or_throw();
  nonblocking::get(client, "k", {.call = {.timeout = 1ms}}, [page](const auto& /*result*/) { *page = 1; });
  eventually([] { return false; });
}

TEST(SignalMask, AFaultInACallbackRunsTheCrashHandler) {
  GTEST_FLAG_SET(death_test_style, "threadsafe");
  EXPECT_EXIT(crash_in_a_callback(), ::testing::ExitedWithCode(42), "");
}

TEST(SignalMaskOfPool, AddedThreadHasTheMaskOfThePoolsCreator) {
  const ThisThreadBlocks creator({SIGUSR1});
  std::atomic<int> running{0};
  const auto pool = internal::start_thread_pool("test", 3);
  const ThisThreadBlocks poster({SIGUSR2});
  for (int i = 1; i <= 3; ++i) {
    pool->post([&] {
      EXPECT_NE(blocked_in("/proc/thread-self") & bits_of({SIGTERM}), 0);
      const internal::ApplicationSignals signals;
      EXPECT_EQ(blocked_in("/proc/thread-self"), bits_of({SIGUSR1}));
      ++running;
      eventually([&] { return running == 3; }, 20s);
    });
    EXPECT_TRUE(eventually([&] { return running == i; }));
  }
}

}  // namespace
}  // namespace conclave::signal_mask_test
