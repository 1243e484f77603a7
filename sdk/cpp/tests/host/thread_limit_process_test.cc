// The SDK in a process that cannot start more threads. This file replaces pthread_create for its whole program.
#include <dlfcn.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <pthread.h>
#include <signal.h>

#include <cerrno>
#include <string>
#include <system_error>

#include "conclave/conclave.h"
#include "conclave/nonblocking.h"
#include "conclave/testing.h"
#include "runtime/wait_for_stop.h"
#include "support/test_files.h"
#include "support/test_server.h"
#include "support/test_wait.h"

namespace conclave::thread_limit_test {
thread_local int threads_left = -1;  // how many the calling thread may start; negative: any number
}

// Defined only in programs that are linked with a sanitizer, which must see every thread.
// NOLINTNEXTLINE(bugprone-reserved-identifier,readability-identifier-naming)
extern "C" [[gnu::weak]] int __interceptor_pthread_create(pthread_t*, const pthread_attr_t*, void* (*)(void*), void*);

extern "C" int pthread_create(pthread_t* thread, const pthread_attr_t* attributes, void* (*run)(void*),
                              void* argument) noexcept {
  int& left = conclave::thread_limit_test::threads_left;
  if (left == 0) return EAGAIN;
  if (left > 0) --left;
  auto* create = &__interceptor_pthread_create;
  if (create == nullptr) create = reinterpret_cast<decltype(create)>(::dlsym(RTLD_NEXT, "pthread_create"));
  return create(thread, attributes, run, argument);
}

namespace conclave::thread_limit_test {
namespace {

using namespace std::chrono_literals;
using testing::eventually;

class FreeThreads {
 public:
  explicit FreeThreads(int count) { threads_left = count; }
  ~FreeThreads() { threads_left = -1; }
  FreeThreads(const FreeThreads&) = delete;
  FreeThreads& operator=(const FreeThreads&) = delete;
};

// Allows one more thread in each attempt, so that every thread start in `open` fails once.
template <class Open>
auto with_fewest_threads(Open open) {
  for (int count = 0; count < 16; ++count) {
    const FreeThreads limit(count);
    auto opened = open();
    if (opened) {
      EXPECT_GT(count, 0);
      return std::move(*opened);
    }
    EXPECT_EQ(opened.error().code, Code::kResourceExhausted) << to_string(opened.error());
    EXPECT_THAT(opened.error().message, ::testing::HasSubstr("cannot start the thread conclave-"));
  }
  throw std::runtime_error("it did not open");
}

TEST(ThreadLimit, ClientOpenFailsAndLeavesNoThread) {
  const testing::TestServer server;
  const Client first = with_fewest_threads([&] { return Client::open(server.options()); });
  EXPECT_TRUE(first.put("k", "v"));
  const auto before = testing::count_threads();
  ClientOptions options = server.options();
  options.callback_threads = 4;
  EXPECT_TRUE(with_fewest_threads([&] { return Client::open(options); }).put("k", "v"));
  EXPECT_TRUE(eventually([&] { return testing::count_threads() <= before; }));
  EXPECT_TRUE(with_fewest_threads([] { return Client::open({.endpoints = {"https://127.0.0.1:1"}}); }).close());
}

class ThreadLimitWithClient : public ::testing::Test {
 protected:
  void SetUp() override { (void)client.put("items/a", "").or_throw(); }

  const testing::TestServer server;
  const Client client = server.client();
};

TEST_F(ThreadLimitWithClient, CandidateOpenFails) {
  const CandidateOptions options{.election = "e", .lead = [](Leadership& /*mine*/, const std::stop_token& stop) {
                                   internal::wait_for_stop(stop);
                                 }};
  const Candidate candidate = with_fewest_threads([&] { return Candidate::open(client, options); });
  EXPECT_TRUE(eventually([&] { return candidate.state() == CandidateState::kLeading; }));
}

TEST_F(ThreadLimitWithClient, InformerOpenFailsAndLeavesNoWorker) {
  const auto reconciled = std::make_shared<std::atomic<bool>>(false);
  {
    InformerOptions<std::string> options;
    options.prefix = "items/";
    options.workers = 3;
    options.decode = [](const KeyValue& kv) -> Result<std::string> { return kv.value; };
    options.reconcile = [reconciled](const std::string& /*key*/, const auto& /*now*/) -> Result<Requeue> {
      *reconciled = true;
      return Requeue::done();
    };
    const auto informer = with_fewest_threads([&] { return Informer<std::string>::open(client, options); });
    EXPECT_TRUE(eventually([&] { return reconciled->load(); }));
  }
  EXPECT_TRUE(eventually([&] { return reconciled.use_count() == 1; }));  // a remaining worker would keep the callback
}

TEST_F(ThreadLimitWithClient, RegistryAddFailsAndRegistersNothing) {
  Registry registry = [&] {
    const FreeThreads limit(0);
    return Registry(client);
  }();
  const ServiceOptions service{
      .service = "orders", .id = "a", .address = "127.0.0.1", .port = 80, .health = {.check = &Health::passing}};
  EXPECT_TRUE(with_fewest_threads([&] { return registry.add(service); }).wait_ready({.timeout = 10s}));
}

TEST_F(ThreadLimitWithClient, ABlockedLostThreadGetsItsReliefLater) {
  internal::ThreadFiring firing;
  std::stop_source blocked;
  std::stop_source delayed;
  std::stop_source later;
  const std::stop_callback block(blocked.get_token(), [&] { eventually([&] { return later.stop_requested(); }, 20s); });
  firing.fire(blocked);
  ASSERT_TRUE(eventually([&] { return blocked.stop_requested(); }));
  {
    const FreeThreads limit(0);
    firing.fire(delayed);
  }
  firing.fire(later);
  EXPECT_TRUE(eventually([&] { return later.stop_requested(); }));
  EXPECT_TRUE(delayed.stop_requested());
}

// Work that occupies a thread of the pool until this object is destroyed.
struct BlockedPool {
  explicit BlockedPool(int limit) : pool(internal::start_thread_pool("test", limit)) {}
  ~BlockedPool() { release.request_stop(); }
  void post(int count) {
    for (int i = 0; i < count; ++i) {
      pool->post([this] {
        ++running;
        internal::wait_for_stop(release.get_token());
      });
    }
  }
  bool reaches(int count, std::chrono::milliseconds limit = 10s) const {
    return eventually([&] { return running >= count; }, limit);
  }

  std::stop_source release;
  std::atomic<int> running{0};
  const std::unique_ptr<internal::Executor> pool;
};

TEST(ThreadLimit, PoolStartsTwoThreadsAndGrowsOnDemandUpToItsLimit) {
  const FreeThreads counted(100);
  BlockedPool blocked(8);
  blocked.post(2);
  EXPECT_TRUE(blocked.reaches(2));
  EXPECT_EQ(threads_left, 98);
  blocked.post(7);
  EXPECT_TRUE(blocked.reaches(8));
  EXPECT_FALSE(blocked.reaches(9, 100ms));
}

TEST(ThreadLimit, PoolThatCannotGrowKeepsItsWorkAndGrowsLater) {
  BlockedPool blocked(4);
  blocked.post(2);
  EXPECT_TRUE(blocked.reaches(2));
  {
    const FreeThreads limit(0);
    blocked.post(1);
  }
  EXPECT_FALSE(blocked.reaches(3, 50ms));
  blocked.post(1);
  EXPECT_TRUE(blocked.reaches(4));
}

TEST(ThreadLimit, InlineHandlerEndsItsClientWithoutANewThread) {
  testing::TestServer server;
  std::optional<Client> client = server.client();
  const std::weak_ptr<internal::Core> core = internal::Access::handle(*client)->core();
  nonblocking::complete_inline(*client);
  server.pause();
  std::stop_source stop;
  nonblocking::get(*client, "k", {.call = {.stop = stop.get_token()}}, [&client](const auto& /*result*/) {
    const FreeThreads limit(0);
    client.reset();
  });
  stop.request_stop();
  EXPECT_TRUE(eventually([&] { return core.expired(); }));
}

TEST(ThreadLimit, ShutdownSignalThrowsAndLeavesTheHandlersAlone) {
  struct sigaction before {};
  ::sigaction(SIGTERM, nullptr, &before);
  {
    const FreeThreads limit(0);
    EXPECT_THROW(ShutdownSignal(), std::system_error);
  }
  struct sigaction after {};
  ::sigaction(SIGTERM, nullptr, &after);
  EXPECT_TRUE(after.sa_handler == before.sa_handler);

  const ShutdownSignal shutdown;
  ::raise(SIGTERM);
  EXPECT_TRUE(eventually([&] { return shutdown.signal() == SIGTERM; }));
}

TEST(ThreadLimit, TestingClusterStartFails) {
  const auto cluster =
      with_fewest_threads([] { return testing::Cluster::start({.program = testing::server_program()}); });
  EXPECT_TRUE(Client::open(cluster.options()).or_throw().put("k", "v"));
}

}  // namespace
}  // namespace conclave::thread_limit_test
