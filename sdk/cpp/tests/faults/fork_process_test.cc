// What a forked child can do with the objects of its parent (nothing, and that at once), and with a client of its own.
#include <fcntl.h>
#include <gtest/gtest.h>
#include <signal.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include <chrono>
#include <condition_variable>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <functional>
#include <memory>
#include <mutex>
#include <set>
#include <stdexcept>
#include <stop_token>
#include <string>
#include <string_view>
#include <utility>

#include "conclave/conclave.h"
#include "support/test_server.h"
#include "support/test_wait.h"

namespace {
bool in_child = false;
}
// What was held by threads that do not exist in a child looks leaked there.
extern "C" int __lsan_is_turned_off() {  // NOLINT(bugprone-reserved-identifier): the sanitizer asks by this name
  return in_child ? 1 : 0;
}

namespace conclave {
namespace {

using namespace std::chrono_literals;
using testing::eventually;
using testing::TestServer;

// Forks; the child runs `run` and exits as any program does, with 0 if no expectation failed. Gives that, or -1 if it
// had to be killed.
int fork_and_wait(const std::function<void()>& run, std::chrono::milliseconds limit = 10s) {
  std::fflush(nullptr);
  const pid_t child = ::fork();
  if (child < 0) throw std::runtime_error("cannot fork the test process");
  if (child == 0) {
    in_child = true;
    run();
    std::exit(::testing::Test::HasFailure() ? 1 : 0);
  }
  int status = 0;
  if (!eventually([&] { return ::waitpid(child, &status, WNOHANG) == child; }, limit)) {
    ::kill(child, SIGKILL);
    ::waitpid(child, &status, 0);
  }
  return WIFEXITED(status) ? WEXITSTATUS(status) : -1;
}

Result<std::string> text_of(const ConfigSet& set) { return *set.find("text"); }

CandidateOptions standing() {
  return {.election = "elections/a", .lead = [](Leadership&, const std::stop_token& stop) {
            std::mutex mutex;
            std::unique_lock lock(mutex);
            std::condition_variable_any().wait(lock, stop, [] { return false; });
          }};
}

InformerOptions<std::string> reconciling() {
  InformerOptions<std::string> options;
  options.prefix = "config/";
  options.decode = [](const KeyValue& kv) -> Result<std::string> { return kv.value; };
  options.reconcile = [](const std::string&, const auto&) -> Result<Requeue> { return Requeue::done(); };
  return options;
}

// One of each.
struct Everything {
  explicit Everything(const Client& from) : client(from) {
    registration.wait_ready({.timeout = 10s}).or_throw();
    discovery.wait_ready({.timeout = 10s}).or_throw();
    candidate.wait_ready({.timeout = 10s}).or_throw();
  }
  Client client;
  Session session = Session::open(client, {.ttl = 2s}).or_throw();
  Mutex mutex{session, "locks/a"};
  Lock lock = mutex.lock().or_throw();
  SharedMutex shared_mutex{session, "locks/shared"};
  Semaphore semaphore{session, "semaphores/a", 2};
  Election election{session, "elections/b"};
  Leadership leadership = election.campaign("me").or_throw();
  DoubleBarrier double_barrier{session, "barriers/a", 1};
  Presence presence = double_barrier.enter().or_throw();
  Registry registry{client, {.ttl = 2s}};
  Registration registration =
      registry.add({.service = "orders", .id = "x", .address = "127.0.0.1", .port = 8080}).or_throw();
  Discovery discovery = Discovery::open(client, {.service = "orders"}).or_throw();
  Candidate candidate = Candidate::open(client, standing()).or_throw();
  LeaderView view = LeaderView::open(client, {.election = "elections/a"}).or_throw();
  ConfigReloader<std::string> config =
      ConfigReloader<std::string>::open(client, {.prefix = "config/", .bind = text_of}).or_throw();
  ConfigReloader<std::string> adopting =
      ConfigReloader<std::string>::open(client, {.prefix = "config/", .bind = text_of, .adoption = {{.id = "a"}}})
          .or_throw();
  Informer<std::string> informer = Informer<std::string>::open(client, reconciling()).or_throw();
  Watch watch = Watch::open(client, {.key = "a"}).or_throw();
  Subscription subscription = subscribe(client, {.key = "a"}, [](const WatchBatch&) {}).or_throw();
  ShutdownSignal shutdown;
};

template <class Answer>
void expect_refused(const Answer& answer, const char* what) {
  ASSERT_FALSE(answer) << what;
  EXPECT_EQ(answer.error().code, Code::kFailedPrecondition) << what;
  EXPECT_EQ(answer.error().outcome, Outcome::kNothingHappened) << what;
  EXPECT_EQ(answer.error().message, "the client was opened before fork; open a new Client in the child process")
      << what;
}
#define EXPECT_REFUSED(call) expect_refused(call, #call)

void expect_all_refused(Everything& all) {
  EXPECT_REFUSED(all.client.get("a"));
  EXPECT_REFUSED(all.client.put("a", "b"));
  EXPECT_REFUSED(all.client.update("a", [](const auto&) -> Result<std::string> { return "b"; }));
  EXPECT_REFUSED(all.client.status());
  EXPECT_REFUSED(put_async(all.client, "a", "b").get());
  EXPECT_REFUSED(Session::open(all.client));
  EXPECT_REFUSED(all.mutex.lock());
  EXPECT_REFUSED(all.mutex.try_lock());
  EXPECT_REFUSED(all.lock.commit(Txn()));
  EXPECT_REFUSED(all.lock.unlock());
  EXPECT_REFUSED(all.shared_mutex.lock_shared());
  EXPECT_REFUSED(all.semaphore.acquire());
  EXPECT_REFUSED(all.election.campaign("me"));
  EXPECT_REFUSED(all.election.leader());
  EXPECT_REFUSED(all.leadership.proclaim("you"));
  EXPECT_REFUSED(all.leadership.resign());
  EXPECT_REFUSED(all.double_barrier.enter());
  EXPECT_REFUSED(all.presence.leave());
  EXPECT_REFUSED(all.registration.wait_ready());
  EXPECT_REFUSED(all.registration.drain());
  EXPECT_REFUSED(all.registry.add({.service = "orders", .address = "127.0.0.1", .port = 8080}));
  EXPECT_REFUSED(Registry(all.client).add({.service = "orders", .address = "127.0.0.1", .port = 8080}));
  EXPECT_REFUSED(all.registry.close());
  EXPECT_REFUSED(all.discovery.wait_ready());
  EXPECT_REFUSED(all.discovery.pick());
  EXPECT_REFUSED(Discovery::open(all.client, {.service = "orders"}));
  EXPECT_REFUSED(all.candidate.wait_ready());
  EXPECT_REFUSED(all.candidate.close());
  EXPECT_REFUSED(all.view.wait_ready());
  EXPECT_REFUSED(all.informer.wait_ready());
  EXPECT_REFUSED(all.watch.wait_ready());
  EXPECT_REFUSED(all.watch.next());
  EXPECT_REFUSED(all.subscription.wait_ready());
  EXPECT_REFUSED(Queue(all.client, "queues/a").try_pop());
  EXPECT_REFUSED(Counter(all.client, "counters/a").add(1));
  EXPECT_REFUSED(Barrier(all.client, "barriers/b").wait());
  EXPECT_REFUSED(all.session.close());
  EXPECT_REFUSED(all.client.close());
}

void expect_nothing_held(const Everything& all) {
  EXPECT_EQ(all.client.state(), ConnectionState::kClosed);
  EXPECT_EQ(all.client.metrics(), "");
  EXPECT_FALSE(all.session.held());
  EXPECT_EQ(all.session.state(), SessionState::kLost);
  EXPECT_FALSE(all.lock.held());
  EXPECT_FALSE(all.leadership.held());
  EXPECT_FALSE(all.presence.held());
  EXPECT_EQ(all.registration.state(), RegistrationState::kGone);
  EXPECT_EQ(all.candidate.state(), CandidateState::kClosed);
  EXPECT_TRUE(all.discovery.snapshot()->instances.empty());
  EXPECT_FALSE(all.view.leader());
  EXPECT_EQ(all.informer.snapshot().size(), 0U);
  EXPECT_EQ(all.config.snapshot()->value, "of the parent");  // a valid set is what it promises
  EXPECT_EQ(all.adopting.instance_id(), "a");
  EXPECT_EQ(all.adopting.release(), RunningRelease{});
  all.shutdown.wait();  // not for ever
}

// The first test of this program: nobody has made a call yet. Afterwards it depends on the transport (http/) whether a
// child can have one; it never waits for what cannot come.
TEST(Fork, ChildHasAClientOfItsOwnUnlessItsParentHasUsedOne) {
  constexpr int kChildren = 5;
  TestServer server;
  const Client client = server.client();
  for (int i = 0; i < kChildren; ++i) {
    const auto child = [&] {
      EXPECT_REFUSED(client.get("a"));
      const Client own = server.client();
      const Session session = Session::open(own).or_throw();
      const Mutex mutex{session, "locks/children"};
      const Lock lock = mutex.lock({.timeout = 10s}).or_throw();
      (void)own.put("children/" + std::to_string(i), std::to_string(number(session.lease()))).or_throw();
    };
    ASSERT_EQ(fork_and_wait(child), 0) << i;
  }
  std::set<std::string> leases;
  for (const KeyValue& kv : client.range({.key = "children/", .prefix = true}).or_throw().kvs) leases.insert(kv.value);
  EXPECT_EQ(leases.size(), static_cast<std::size_t>(kChildren));  // none has its parent's random numbers
  const auto late = [&] {
    auto own = Client::open(server.options());
    if (std::string_view(CONCLAVE_TRANSPORT) == "beast")
      return (void)std::move(own).or_throw().put("children/late", "").or_throw();
    ASSERT_FALSE(own);
    EXPECT_EQ(own.error().code, Code::kFailedPrecondition);
    EXPECT_NE(own.error().message.find("before fork"), std::string::npos) << own.error().message;
  };
  EXPECT_EQ(fork_and_wait(late), 0);
}

TEST(Fork, ChildLeavesWhatItsParentHasAlone) {
  TestServer server;
  const Client client = server.client();
  (void)client.put("config/text", "of the parent").or_throw();
  auto all = std::make_unique<Everything>(client);
  const auto start = std::chrono::steady_clock::now();
  const auto child = [&] {
    expect_nothing_held(*all);
    expect_all_refused(*all);
    all.reset();
  };
  EXPECT_EQ(fork_and_wait(child), 0);
  EXPECT_LT(std::chrono::steady_clock::now() - start, 3s);  // well below one, on a machine that is not busy

  // All of it lives longer than its lease would without keepalives.
  EXPECT_FALSE(eventually([&] { return !all->session.held() || !all->lock.held(); }, 2500ms));
  EXPECT_TRUE(all->lock.commit(Txn().then(op::put("a", "b"))).or_throw().succeeded);
  EXPECT_TRUE(all->leadership.proclaim("still me"));
  EXPECT_EQ(all->registration.state(), RegistrationState::kRegistered);
  EXPECT_EQ(all->candidate.state(), CandidateState::kLeading);
  EXPECT_EQ(all->discovery.snapshot()->instances.size(), 1U);
  EXPECT_EQ(all->watch.next({.timeout = 10s}).or_throw().events.size(), 1U);
  EXPECT_TRUE(all->lock.unlock());
  ::kill(::getpid(), SIGTERM);
  EXPECT_TRUE(eventually([&] { return all->shutdown.signal() == SIGTERM; }));
}

TEST(Fork, DescriptorsCloseOnExec) {
  TestServer server;
  const Client by_address = server.client();
  const Client by_name = Client::open({.endpoints = {"http://localhost:" + std::to_string(server.port())}}).or_throw();
  for (const Client& client : {by_address, by_name}) {
    auto watch = Watch::open(client, {.key = "a"}).or_throw();
    watch.wait_ready({.timeout = 10s}).or_throw();
    (void)client.put("a", "b").or_throw();
    int sockets = 0;
    for (const auto& entry : std::filesystem::directory_iterator("/proc/self/fd")) {
      const int fd = std::stoi(entry.path().filename());
      int type = 0;
      socklen_t size = sizeof type;
      if (::getsockopt(fd, SOL_SOCKET, SO_TYPE, &type, &size) != 0) continue;
      ++sockets;
      EXPECT_NE(::fcntl(fd, F_GETFD) & FD_CLOEXEC, 0) << fd;
    }
    EXPECT_GE(sockets, 2);  // of the watch and of the put
  }
}

}  // namespace
}  // namespace conclave
