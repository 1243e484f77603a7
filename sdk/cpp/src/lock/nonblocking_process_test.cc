// The rules of nonblocking.h that depend on real threads and processes.
#include <gtest/gtest.h>
#include <sys/wait.h>
#include <unistd.h>

#include <atomic>
#include <future>
#include <memory>
#include <optional>
#include <thread>
#include <utility>
#include <vector>

#include "conclave/async.h"
#include "conclave/nonblocking.h"
#include "support/test_server.h"
#include "support/test_wait.h"

namespace conclave::nonblocking_test {
namespace {

using namespace std::chrono_literals;
using testing::eventually;
using testing::keys_become;
using testing::TestServer;

// Counts how often its handler runs, and with which error.
struct Probe {
  auto handler() {
    return [this](const auto& result) {
      if (!result) error = result.error();
      ++calls;
    };
  }
  bool completes() const {
    return eventually([this] { return calls > 0; });
  }

  std::optional<Error> error;
  std::atomic<int> calls{0};
};

// The objects of one client, with a wait of each kind pending on them.
struct Waits {
  Waits(const Client& from, std::vector<Probe>& probes) : client(from) {
    nonblocking::lock(Mutex(session, "held"), {}, probes[0].handler());
    nonblocking::lock(MultiMutex(session, {"free", "held"}), {}, probes[1].handler());
    nonblocking::campaign(Election(session, "held"), "me", {}, probes[2].handler());
    nonblocking::next(watch, {}, probes[3].handler());
    nonblocking::pop(Queue(client, "empty"), {}, probes[4].handler());
    nonblocking::enter(DoubleBarrier(session, "pair", 2), {}, probes[5].handler());
  }
  static constexpr std::size_t kCount = 6;

  Client client;
  Session session = Session::open(client).or_throw();
  Watch watch = Watch::open(client, {.key = "unchanged"}).or_throw();
};

class Nonblocking : public ::testing::Test {
 protected:
  std::unique_ptr<Waits> start_waits() {
    auto waits = std::make_unique<Waits>(server_.client(), probes_);
    EXPECT_TRUE(keys_become(client_, "held/", 2));
    EXPECT_TRUE(keys_become(client_, "free/", 1));
    for (const Probe& probe : probes_) EXPECT_EQ(probe.calls, 0);
    return waits;
  }

  void expect_each_failed_once() const {
    for (std::size_t i = 0; i < probes_.size(); ++i) {
      EXPECT_EQ(probes_[i].calls, 1) << "call " << i;
      EXPECT_TRUE(probes_[i].error) << "call " << i;
    }
  }

  TestServer server_;
  std::vector<Probe> probes_{Waits::kCount};
  const Client client_ = server_.client();
  const Session session_ = Session::open(client_, {.ttl = 60s}).or_throw();
  const Lock held_ = Mutex(session_, "held").lock().or_throw();
};

TEST_F(Nonblocking, MoveOnlyHandlerRunsOnAnotherThreadAndOwnsTheLock) {
  std::promise<std::thread::id> promise;
  auto thread = promise.get_future();
  nonblocking::lock(Mutex(session_, "a"), {}, [promise = std::move(promise)](const Result<Lock>& lock) mutable {
    EXPECT_TRUE(lock && lock->held());
    promise.set_value(std::this_thread::get_id());
  });
  EXPECT_NE(thread.get(), std::this_thread::get_id());
  EXPECT_TRUE(keys_become(client_, "a/", 0));
}

TEST_F(Nonblocking, CallThatFailsAtOnceDoesNotCompleteInsideTheCall) {
  const Client closed = server_.client();
  Client(closed).close().or_throw();
  for (const Client* client : {&client_, &closed}) {
    std::promise<std::thread::id> promise;
    auto thread = promise.get_future();
    nonblocking::put(*client, "k", "v", {.call = {.timeout = 0s}},
                     [promise = std::move(promise)](const Result<PutResult>& stored) mutable {
                       EXPECT_FALSE(stored);
                       promise.set_value(std::this_thread::get_id());
                     });
    ASSERT_EQ(thread.wait_for(10s), std::future_status::ready);
    EXPECT_NE(thread.get(), std::this_thread::get_id());
  }
}

TEST_F(Nonblocking, HandlersOfAClientNeverOverlap) {
  std::atomic<int> running{0};
  std::atomic<int> finished{0};
  for (int i = 0; i < 50; ++i) {
    nonblocking::try_lock(Mutex(session_, "locks/" + std::to_string(i)), {}, [&](const auto&) {
      EXPECT_EQ(++running, 1);
      std::this_thread::sleep_for(1ms);
      --running;
      ++finished;
    });
  }
  EXPECT_TRUE(eventually([&] { return finished == 50; }));
}

TEST_F(Nonblocking, ClosingTheClientCompletesEachCallOnce) {
  auto waits = start_waits();
  waits->client.close().or_throw();
  for (const Probe& probe : probes_) EXPECT_TRUE(probe.completes());
  waits.reset();
  expect_each_failed_once();
}

TEST_F(Nonblocking, DestroyingTheClientCompletesEachCallBeforeItReturns) {
  start_waits().reset();
  expect_each_failed_once();
}

TEST_F(Nonblocking, HandlerCanDestroyTheClient) {
  auto waits = start_waits();
  std::promise<void> started;
  std::promise<void> destroyed;
  const Client& client = waits->client;
  nonblocking::get(client, "k", {}, [&, waits = std::move(waits)](const auto&) mutable {
    started.get_future().wait();
    waits.reset();
    destroyed.set_value();
  });
  started.set_value();
  destroyed.get_future().wait();
  for (const Probe& probe : probes_) EXPECT_TRUE(probe.completes());
  expect_each_failed_once();
}

TEST_F(Nonblocking, WriteInFlightReportsATrueOutcomeWhenTheClientEnds) {
  Probe write;
  {
    const Client client = server_.client();
    nonblocking::put(client, "first", "v", {}, probes_[0].handler());  // opens the connection
    ASSERT_TRUE(probes_[0].completes());
    server_.pause();
    nonblocking::put(client, "second", "v", {.call = {.timeout = 60s}}, write.handler());
    std::this_thread::sleep_for(50ms);
  }
  server_.resume();
  ASSERT_EQ(write.calls, 1);
  ASSERT_TRUE(write.error);
  // The request has normally been sent by now. If the error denies that, the key must not appear.
  if (write.error->outcome != Outcome::kMayHaveHappened) {
    (void)client_.put("third", "v").or_throw();
    EXPECT_FALSE(client_.get("second").or_throw());
  }
}

TEST_F(Nonblocking, ForkedChildCompletesNewCallsInlineAndLeavesThePendingOnes) {
  auto waits = start_waits();
  const pid_t child = ::fork();
  ASSERT_GE(child, 0);
  if (child == 0) {
    ::alarm(20);
    Probe get;
    Probe lock;
    nonblocking::get(waits->client, "k", {}, get.handler());
    nonblocking::lock(Mutex(waits->session, "a"), {}, lock.handler());
    bool correct = true;
    for (const Probe* probe : {&get, &lock}) {
      correct = correct && probe->calls == 1 && probe->error && probe->error->code == Code::kFailedPrecondition;
    }
    waits.reset();
    for (const Probe& probe : probes_) correct = correct && probe.calls == 0;
    ::_exit(correct ? 0 : 1);
  }
  int status = -1;
  ASSERT_EQ(::waitpid(child, &status, 0), child);
  EXPECT_EQ(status, 0);
  EXPECT_EQ(testing::keys_below(client_, "held/"), 2);
  waits.reset();
  expect_each_failed_once();
}

TEST_F(Nonblocking, BacklogOfCallsDoesNotDelayTheReleaseOfADestroyedLock) {
  constexpr int kBacklog = 2000;
  std::optional lock = Mutex(session_, "a").lock().or_throw();
  const auto token = number(lock->token());
  auto deletions = Watch::open(client_, {.key = lock->key(), .from = Revision{token + 1}}).or_throw();
  server_.pause();
  for (int i = 0; i < kBacklog; ++i)
    nonblocking::hold(Barrier(client_, "barriers/" + std::to_string(i)), {.call = {.timeout = 60s}},
                      [](const auto&) {});
  lock.reset();
  nonblocking::wait_ready(session_, {}, probes_[0].handler());  // needs no request, and begins after the release
  EXPECT_TRUE(probes_[0].completes());
  server_.resume();
  EXPECT_LT(number(deletions.next({.timeout = 60s}).or_throw().revision) - token, kBacklog / 2);
}

// Returns a callback whose destructor records its thread.
auto notes_its_end(std::atomic<std::thread::id>& thread) {
  return [end = std::shared_ptr<void>(nullptr, [&thread](void*) { thread = std::this_thread::get_id(); })](
             const auto&...) {};
}

TEST_F(Nonblocking, PendingCallDoesNotKeepTheCallbacksOfItsObject) {
  std::vector<std::atomic<std::thread::id>> ended_on(3);
  {
    const auto session = Session::open(client_, {.on_state = notes_its_end(ended_on[0])}).or_throw();
    server_.pause();
    const auto view = LeaderView::open(client_, {.election = "e", .on_change = notes_its_end(ended_on[1])}).or_throw();
    const auto candidate = Candidate::open(client_, {.election = "e", .lead = notes_its_end(ended_on[2])}).or_throw();
    nonblocking::lock(Mutex(session, "held"), {}, probes_[0].handler());
    nonblocking::wait_ready(view, {}, probes_[1].handler());
    nonblocking::wait_ready(candidate, {}, probes_[2].handler());
  }
  for (std::size_t i = 0; i < ended_on.size(); ++i) {
    EXPECT_EQ(ended_on[i].load(), std::this_thread::get_id()) << "object " << i;
    EXPECT_TRUE(probes_[i].completes());
  }
  server_.resume();
}

TEST_F(Nonblocking, SessionThatFailsToOpenEndsItsCallbackOnTheHandlersThread) {
  std::atomic<std::thread::id> ended_on;
  std::promise<std::thread::id> handled_on;
  SessionOptions options{.on_state = notes_its_end(ended_on), .call = {.timeout = 0s}};
  nonblocking::open_session(client_, std::exchange(options, {}),
                            [&](const auto&) { handled_on.set_value(std::this_thread::get_id()); });
  const std::thread::id expected = handled_on.get_future().get();
  EXPECT_EQ(ended_on.load(), expected);
}

TEST_F(Nonblocking, ClosingTheClientCompletesThePendingCloseOfASession) {
  for (int round = 0; round < 5; ++round) {
    Client client = server_.client();
    Session session = Session::open(client, {.ttl = 60s}).or_throw();
    const Lock lock = Mutex(session, "a").lock({.timeout = 10s}).or_throw();
    nonblocking::close(session, {}, [](const auto&) {});
    client.close({.timeout = 30s}).or_throw();
    ASSERT_EQ(testing::keys_below(client_, "a/"), 0);
  }
}

TEST_F(Nonblocking, SessionRefusesAcquisitionsBeyondItsLimit) {
  constexpr int kLimit = 32768;
  std::stop_source stop;
  std::atomic<int> cancelled{0};
  const Mutex mutex{session_, "held"};
  for (int i = 0; i < kLimit; ++i) {
    nonblocking::lock(mutex, {.stop = stop.get_token()},
                      [&](const Result<Lock>& lock) { cancelled += !lock && lock.error().code == Code::kCancelled; });
    // Lets the client catch up, so that the wait below does not include starting all of them.
    if (i % 1024 == 0) lock_async(Mutex(session_, "free")).get().or_throw().unlock().or_throw();
  }
  nonblocking::lock(mutex, {.stop = stop.get_token()}, probes_[0].handler());
  EXPECT_TRUE(probes_[0].completes());
  stop.request_stop();
  ASSERT_TRUE(eventually([&] { return cancelled == kLimit; }, 60s));
  EXPECT_EQ(probes_[0].error.value().code, Code::kResourceExhausted);

  nonblocking::lock(Mutex(session_, "a"), {}, probes_[1].handler());
  ASSERT_TRUE(probes_[1].completes());
  EXPECT_FALSE(probes_[1].error);
}

TEST_F(Nonblocking, ClientRefusesCallsBeyondItsLimit) {
  constexpr int kLimit = 65536;
  std::atomic<int> completed{0};
  {
    const Client client = server_.client();
    server_.pause();
    const GetOptions patient{.call = {.timeout = 600s}};
    for (int i = 0; i < kLimit; ++i) nonblocking::get(client, "k", patient, [&](const auto&) { ++completed; });
    nonblocking::get(client, "k", patient, probes_[0].handler());
    EXPECT_TRUE(eventually([&] { return probes_[0].calls > 0; }, 60s));
    EXPECT_EQ(completed, 0);
  }
  server_.resume();
  EXPECT_EQ(probes_[0].error.value().code, Code::kResourceExhausted);
  EXPECT_EQ(completed, kLimit);
}

}  // namespace
}  // namespace conclave::nonblocking_test
