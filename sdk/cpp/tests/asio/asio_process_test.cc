// conclave/asio.h against a server. Compiled with the system's Boost.Asio and standalone Asio, and with current Asio.
#include <utility>  // Boost 1.74 uses std::exchange without including this

#if defined(CONCLAVE_TEST_STANDALONE_ASIO)
#include <asio/bind_executor.hpp>
#include <asio/co_spawn.hpp>
#include <asio/detached.hpp>
#include <asio/io_context.hpp>
#include <asio/strand.hpp>
#include <asio/use_awaitable.hpp>
#include <asio/use_future.hpp>
#else
#include <boost/asio/bind_executor.hpp>
#include <boost/asio/co_spawn.hpp>
#include <boost/asio/detached.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/strand.hpp>
#include <boost/asio/use_awaitable.hpp>
#include <boost/asio/use_future.hpp>
namespace asio = boost::asio;
#endif

#include <gtest/gtest.h>

#include "conclave/asio.h"
#include "runtime/wait_for_stop.h"
#include "support/test_server.h"
#include "support/test_wait.h"

// The standalone build needs Asio 1.21 or later, and covers what Boost 1.74 lacks.
#if defined(CONCLAVE_TEST_STANDALONE_ASIO)
#include <asio/bind_cancellation_slot.hpp>
#include <asio/cancellation_signal.hpp>
#include <asio/experimental/parallel_group.hpp>
#include <asio/steady_timer.hpp>
#if __has_include(<asio/deferred.hpp>)
#include <asio/deferred.hpp>
using asio::deferred;
#else
#include <asio/experimental/deferred.hpp>
using asio::experimental::deferred;
#endif
#endif

#if defined(CONCLAVE_TEST_CURRENT_ASIO)
#include <asio/any_completion_handler.hpp>
#include <asio/as_tuple.hpp>
#include <asio/cancel_after.hpp>
#include <asio/cancel_at.hpp>
#endif

namespace {

using namespace std::chrono_literals;
namespace ops = conclave::asio;
using conclave::Code;
using conclave::Lock;
using conclave::Result;
using conclave::Status;
using conclave::testing::keys_become;

class Asio : public ::testing::Test {
 protected:
  // Runs one operation on the context and returns its result. All operations of one result type share the handler's
  // type, which keeps the compile time down.
  template <class T, class Operation, class... Arguments>
  Result<T> run(const Operation& operation, Arguments&&... arguments) {
    std::optional<Result<T>> result;
    operation(std::forward<Arguments>(arguments)..., store(result));
    run_context();
    return std::move(result).value();
  }

  template <class T>
  struct Store {
    std::optional<Result<T>>* place;
    void operator()(Result<T> result) const { place->emplace(std::move(result)); }
  };
  template <class T>
  asio::executor_binder<Store<T>, asio::io_context::executor_type> store(std::optional<Result<T>>& place) {
    return asio::bind_executor(io_, Store<T>{&place});
  }

  void run_context() {
    io_.restart();
    io_.run();
  }

  // `start` makes one call wait for `mutex_` on a context, which is then destroyed. The call's handler must own the
  // second argument.
  void expect_canceled_with_context(const std::function<void(asio::io_context&, std::shared_ptr<int>)>& start) {
    auto held = std::make_optional(rival_.lock().or_throw());
    const auto captured = std::make_shared<int>();
    auto io = std::make_unique<asio::io_context>();
    start(*io, captured);
    io->poll();
    ASSERT_TRUE(keys_become(client_, "m/", 2));
    io.reset();
    EXPECT_EQ(captured.use_count(), 1);
    EXPECT_TRUE(keys_become(client_, "m/", 1));
    held.reset();
    EXPECT_TRUE(keys_become(client_, "m/", 0));
  }

  const conclave::testing::TestServer server_;
  const conclave::Client client_ = server_.client();
  conclave::Session session_ = conclave::Session::open(client_).or_throw();
  const conclave::Mutex mutex_{session_, "m"};
  // Another session's, so that its waiters have keys of their own.
  const conclave::Session other_ = conclave::Session::open(client_).or_throw();
  const conclave::Mutex rival_{other_, "m"};
  asio::io_context io_;
};

conclave::Txn put_txn(const std::string& key, const std::string& value) {
  return conclave::Txn().then(conclave::op::put(key, value));
}

struct NeverRuns {
  std::shared_ptr<int> captured;

  template <class... Results>
  void operator()(const Results&... /*results*/) const {
    ADD_FAILURE() << "the handler ran";
  }
};

TEST_F(Asio, CallbackRunsOnItsStrandAndRunWaitsForIt) {
  auto held = std::make_optional(rival_.lock().or_throw());
  const auto strand = asio::make_strand(io_);
  int calls = 0;
  ops::lock(mutex_, asio::bind_executor(strand, [&, move_only = std::make_unique<int>(1)](Result<Lock> lock) {
              EXPECT_TRUE(strand.running_in_this_thread());
              EXPECT_TRUE(lock && lock->held());
              calls += *move_only;
            }));
  io_.poll();
  EXPECT_FALSE(io_.stopped()) << "the pending call is outstanding work";
  held.reset();
  io_.run();
  EXPECT_EQ(calls, 1);
}

TEST_F(Asio, HandlerIsPostedEvenIfTheLoopItselfEndsTheCall) {
  auto client = std::make_optional(server_.client());
  std::optional<Result<std::string>> popped;
  asio::post(io_, [&] {
    ops::pop(conclave::Queue(*client, "q"), store(popped));
    client.reset();  // completes the call on this thread
    EXPECT_FALSE(popped);
  });
  io_.run();
  ASSERT_TRUE(popped);
  EXPECT_FALSE(*popped);
}

TEST_F(Asio, CompletionsDoNotWaitForBusyCallbackThreads) {
  std::atomic<int> blocked{0};
  const std::stop_source released;
  const auto block = [&](const conclave::WatchBatch&) {
    ++blocked;
    conclave::internal::wait_for_stop(released.get_token(), conclave::internal::after(20s));
    --blocked;
  };
  const conclave::WatchOptions watch{.key = "k"};
  const auto first = conclave::subscribe(client_, watch, block).or_throw();
  const auto second = conclave::subscribe(client_, watch, block).or_throw();
  ASSERT_TRUE(first.wait_ready() && second.wait_ready());
  conclave::Registry registry{client_};
  auto self = registry.add({.service = "orders", .address = "127.0.0.1", .port = 80}).or_throw();
  ASSERT_TRUE(client_.put("k", "v"));
  ASSERT_TRUE(conclave::testing::eventually([&] { return blocked == 2; }));

  EXPECT_TRUE(run<Lock>(ops::lock, mutex_));
  EXPECT_TRUE(run<conclave::PutResult>(ops::put, client_, "other", "v"));
  EXPECT_TRUE(run<conclave::Session>(ops::open_session, client_));
  EXPECT_TRUE(run<void>(ops::drain, self, conclave::DrainOptions{.grace = 1ms}));
  EXPECT_EQ(blocked, 2);
  released.request_stop();
}

// Completing on the SDK's timer thread must not run the application's code there.
TEST_F(Asio, HandlerIsMovedAndDestroyedOnlyOnTheCallerAndItsExecutor) {
  struct OnOneThread {
    OnOneThread() = default;
    OnOneThread(const OnOneThread& other) : thread(other.thread) { check(); }
    ~OnOneThread() { check(); }
    void check() const { EXPECT_EQ(std::this_thread::get_id(), thread); }
    void operator()(const Result<Lock>& lock) const { EXPECT_TRUE(lock); }
    std::thread::id thread = std::this_thread::get_id();
  };
  ops::lock(mutex_, asio::bind_executor(io_, OnOneThread()));
  EXPECT_EQ(io_.run(), 1U);
}

TEST_F(Asio, FutureAndPlainCallbackNeedNoContext) {
  EXPECT_TRUE(ops::lock(mutex_, asio::use_future).get());
  std::promise<std::thread::id> ran;
  auto thread = ran.get_future();
  ops::lock(mutex_, [ran = std::move(ran)](const Result<Lock>&) mutable { ran.set_value(std::this_thread::get_id()); });
  EXPECT_NE(thread.get(), std::this_thread::get_id());
}

TEST_F(Asio, TakesATimeoutCallOptionsOrItsOwnOptions) {
  const Lock held = rival_.lock().or_throw();
  EXPECT_EQ(run<Lock>(ops::lock, mutex_, 20ms).error().code, Code::kDeadlineExceeded);
  EXPECT_EQ(run<conclave::PutResult>(ops::put, client_, "k", "v", 0s).error().code, Code::kDeadlineExceeded);
  EXPECT_TRUE(run<conclave::PutResult>(ops::put, client_, "k", "v", std::chrono::hours::max()));

  std::stop_source stop;
  const conclave::CallOptions call{.stop = stop.get_token()};
  std::optional<Result<Lock>> waiting;
  ops::lock(mutex_, call, store(waiting));
  ASSERT_TRUE(keys_become(client_, "m/", 2));
  stop.request_stop();
  run_context();
  EXPECT_EQ(waiting.value().error().code, Code::kCancelled);
  EXPECT_EQ(run<conclave::PutResult>(ops::put, client_, "k", "x", call).error().code, Code::kCancelled);

  std::optional<Result<conclave::PutResult>> stored;
  ops::put(client_, "k", "w", {.prev_kv = true}, store(stored));
  run_context();
  EXPECT_EQ(stored.value()->previous.value().value, "v");
}

TEST_F(Asio, ResultWaitsInAStoppedContext) {
  std::optional<Result<Lock>> lock;
  io_.stop();
  ops::lock(mutex_, store(lock));
  ASSERT_TRUE(keys_become(client_, "m/", 1));
  io_.run();
  EXPECT_FALSE(lock);
  run_context();
  EXPECT_TRUE(lock.value());
}

TEST_F(Asio, DestroyingTheContextCancelsCallsAndDestroysTheirHandlers) {
  expect_canceled_with_context([&](asio::io_context& io, const std::shared_ptr<int>& captured) {
    ops::lock(mutex_, asio::bind_executor(io, NeverRuns{captured}));
  });
}

TEST_F(Asio, ContextCanBeDestroyedWhileResultsArrive) {
  for (int round = 0; round < 20; ++round) {
    std::vector<std::optional<Result<Lock>>> locks(20);
    asio::io_context io;
    for (std::size_t i = 0; i < locks.size(); ++i) {
      ops::lock(conclave::Mutex(session_, "many/" + std::to_string(i)),
                asio::bind_executor(io, Store<Lock>{&locks[i]}));
    }
    io.run_one();
  }
  EXPECT_TRUE(keys_become(client_, "many/", 0)) << "a lock that reached no handler is released";
}

// The table of operations is the same for every Asio, so one build covers it.
#if !defined(CONCLAVE_TEST_STANDALONE_ASIO)

TEST_F(Asio, KeyValueCallsAndWatches) {
  auto watch = conclave::Watch::open(client_, {.key = "k"}).or_throw();
  ASSERT_TRUE(run<void>(ops::wait_ready, watch));
  ASSERT_TRUE(run<conclave::TxnResult>(ops::commit, client_, put_txn("k", "v")));
  EXPECT_EQ(run<conclave::WatchBatch>(ops::next, watch)->events.at(0).kv.value, "v");
  EXPECT_EQ(run<std::optional<conclave::KeyValue>>(ops::get, client_, "k")->value().value, "v");
  EXPECT_EQ(run<conclave::RangeResult>(ops::range, client_, conclave::RangeOptions{.key = "k"})->count, 1);
  EXPECT_EQ(run<conclave::DeleteResult>(ops::del, client_, "k")->deleted, 1);
}

TEST_F(Asio, SessionsLocksAndElections) {
  auto session = run<conclave::Session>(ops::open_session, client_).or_throw();
  const conclave::SharedMutex shared{session, "rw"};
  auto reader = run<Lock>(ops::lock_shared, shared).or_throw();
  EXPECT_FALSE(run<std::optional<Lock>>(ops::try_lock, shared).or_throw());
  EXPECT_TRUE(run<std::optional<Lock>>(ops::try_lock_shared, shared).or_throw());
  EXPECT_TRUE(run<void>(ops::unlock, reader));
  EXPECT_FALSE(reader.held());

  const conclave::Semaphore semaphore{session, "s", 1};
  const auto permit = run<Lock>(ops::acquire, semaphore).or_throw();
  EXPECT_FALSE(run<std::optional<Lock>>(ops::try_acquire, semaphore).or_throw());

  const conclave::Election election{session, "e"};
  auto term = run<conclave::Leadership>(ops::campaign, election, "first").or_throw();
  EXPECT_FALSE(run<std::optional<conclave::Leadership>>(ops::try_campaign, election, "rival").or_throw());
  EXPECT_TRUE(run<void>(ops::proclaim, term, "second"));
  EXPECT_EQ(election.leader().or_throw().value().value, "second");
  EXPECT_TRUE(run<void>(ops::resign, term));
  EXPECT_EQ(run<conclave::TxnResult>(ops::commit, term, put_txn("k", "v")).error().code, Code::kAborted);

  EXPECT_TRUE(run<void>(ops::close, session));
  EXPECT_FALSE(permit.held());
}

TEST_F(Asio, Leases) {
  const conclave::LeaseId lease = run<conclave::Lease>(ops::grant_lease, client_, 60s, 20s).or_throw().id;
  ASSERT_TRUE(client_.put("k", "v", {.lease = lease}));
  EXPECT_EQ(run<std::chrono::seconds>(ops::keep_lease_alive, client_, lease).or_throw(), 60s);
  const conclave::LeaseInfoOptions with_keys{.keys = true};
  EXPECT_EQ(run<conclave::LeaseInfo>(ops::lease_time_to_live, client_, lease, with_keys).or_throw().keys.at(0), "k");
  EXPECT_TRUE(run<void>(ops::revoke_lease, client_, lease));
  EXPECT_FALSE(client_.get("k").or_throw());
}

TEST_F(Asio, QueuesCountersAndBarriers) {
  const conclave::PriorityQueue queue{client_, "q"};
  ASSERT_TRUE(run<void>(ops::push, queue, "late", 2));
  ASSERT_TRUE(run<void>(ops::push, queue, "early", 1, 5s));
  EXPECT_EQ(run<std::string>(ops::pop, queue).or_throw(), "early");
  EXPECT_EQ(run<std::optional<std::string>>(ops::try_pop, queue).or_throw(), "late");
  EXPECT_EQ(run<std::int64_t>(ops::add, conclave::Counter(client_, "c"), 7).or_throw(), 7);

  const conclave::Barrier barrier{client_, "b"};
  ASSERT_TRUE(run<void>(ops::hold, barrier));
  EXPECT_EQ(run<void>(ops::wait, barrier, 20ms).error().code, Code::kDeadlineExceeded);
  ASSERT_TRUE(run<void>(ops::release, barrier));
  EXPECT_TRUE(run<void>(ops::wait, barrier));
  auto presence = run<conclave::Presence>(ops::enter, conclave::DoubleBarrier(session_, "d", 1)).or_throw();
  EXPECT_TRUE(run<void>(ops::leave, presence));
  EXPECT_FALSE(presence.held());
}

TEST_F(Asio, RegistrationsAndInformers) {
  conclave::Registry registry{client_};
  auto self = registry.add({.service = "orders", .address = "127.0.0.1", .port = 80}).or_throw();
  ASSERT_TRUE(run<void>(ops::wait_ready, self));
  ASSERT_TRUE(run<void>(ops::set_weight, self, 4711));
  const std::map<std::string, std::string> metadata{{"rack", "r12"}};
  ASSERT_TRUE(run<void>(ops::set_metadata, self, metadata));

  conclave::InformerOptions<std::string> options;
  options.prefix = "/services/orders/";
  options.decode = [](const conclave::KeyValue& kv) -> Result<std::string> { return kv.value; };
  options.reconcile = [](const auto&, const auto&) -> Result<conclave::Requeue> { return conclave::Requeue::done(); };
  const auto informer = conclave::Informer<std::string>::open(client_, options).or_throw();
  ASSERT_TRUE(run<void>(ops::wait_ready, informer));
  const auto record = informer.get(options.prefix + self.id());
  ASSERT_TRUE(record);
  EXPECT_NE(record->value.find("4711"), std::string::npos);
  EXPECT_NE(record->value.find("r12"), std::string::npos);

  const auto catalog = conclave::ServiceCatalog::open(client_).or_throw();
  ASSERT_TRUE(client_.put("/services/orders/other", "h:1"));
  ASSERT_TRUE(run<void>(ops::sync, informer));
  EXPECT_EQ(informer.snapshot().size(), 2U);
  ASSERT_TRUE(run<void>(ops::sync, catalog));
  EXPECT_EQ(catalog.snapshot()->services.at("orders")->instances.size(), 2U);
  ASSERT_TRUE(client_.del("/services/orders/other"));

  EXPECT_TRUE(run<void>(ops::drain, self, conclave::DrainOptions{.grace = 1ms}));
  EXPECT_EQ(conclave::testing::keys_below(client_, options.prefix), 0);
}

#endif

struct Transfer {
  std::string from_lock;
  std::string to_lock;
  std::string receipt;
  conclave::Txn as_txn() const { return put_txn(receipt, from_lock + " to " + to_lock); }
};

asio::awaitable<conclave::Status> transfer(conclave::Session session, Transfer t) {
  const conclave::MultiMutex accounts{session, {t.from_lock, t.to_lock}};
  auto locks = co_await conclave::asio::lock(accounts, 5s, asio::use_awaitable);
  if (!locks) co_return conclave::fail(locks.error());
  auto done = co_await conclave::asio::commit_and_unlock(*locks, t.as_txn(), asio::use_awaitable);
  if (!done) co_return conclave::fail(done.error());
  co_return conclave::Status{};
}

TEST_F(Asio, CoroutinesTransferInOppositeDirections) {
  const std::string a = "locks/a-name-that-is-allocated-on-the-heap";
  const std::string b = "locks/b";
  int succeeded = 0;
  for (const Transfer& t : {Transfer{a, b, "receipts/1"}, Transfer{b, a, "receipts/2"}}) {
    asio::co_spawn(io_, transfer(session_, t),
                   [&](const std::exception_ptr& thrown, const Status& done) { succeeded += !thrown && done; });
  }
  io_.run();
  EXPECT_EQ(succeeded, 2);
  EXPECT_EQ(client_.get("receipts/2").or_throw().value().value, b + " to " + a);
  EXPECT_TRUE(keys_become(client_, "locks/", 0));
}

asio::awaitable<void> put_later(conclave::Client client) {
  std::string key = "a-key-that-is-allocated-on-the-heap";
  auto operation = ops::put(conclave::Client(client), key, std::string(40, 'v'), asio::use_awaitable);
  key.assign(key.size(), 'x');
  (co_await std::move(operation)).or_throw();
}

TEST_F(Asio, AnOperationThatStartsLaterHasCopiedItsArguments) {
  asio::co_spawn(io_, put_later(client_), asio::detached);
  io_.run();
  EXPECT_EQ(client_.get("a-key-that-is-allocated-on-the-heap").or_throw().value().value, std::string(40, 'v'));
}

asio::awaitable<void> wait_with_own_client(conclave::Client client) {
  const auto session = (co_await ops::open_session(client, asio::use_awaitable)).or_throw();
  const conclave::Mutex mutex{session, "m"};
  (void)co_await ops::lock(mutex, asio::use_awaitable);
  ADD_FAILURE() << "the coroutine was resumed";
}

TEST_F(Asio, DestroyingTheContextUnwindsACoroutineThatOwnsTheClient) {
  const Lock held = rival_.lock().or_throw();
  const auto captured = std::make_shared<int>();
  {
    asio::io_context io;
    asio::co_spawn(io, wait_with_own_client(server_.client()), [captured](const std::exception_ptr&) {});
    ASSERT_TRUE(conclave::testing::eventually([&] {
      io.poll();
      return conclave::testing::keys_below(client_, "m/") == 2;
    }));
  }
  EXPECT_EQ(captured.use_count(), 1);
}

#if defined(CONCLAVE_TEST_STANDALONE_ASIO)

TEST_F(Asio, CancellationSlotAndStopTokenBothEndAWait) {
  const Lock held = rival_.lock().or_throw();
  for (const bool through_slot : {true, false}) {
    asio::cancellation_signal signal;
    std::stop_source stop;
    std::optional<Result<Lock>> lock;
    ops::lock(mutex_, {.stop = stop.get_token()}, asio::bind_cancellation_slot(signal.slot(), store(lock)));
    ASSERT_TRUE(keys_become(client_, "m/", 2));
    if (through_slot) {
      signal.emit(asio::cancellation_type::terminal);
    } else {
      stop.request_stop();
    }
    run_context();
    EXPECT_EQ(lock.value().error().code, Code::kCancelled);
    EXPECT_EQ(stop.stop_requested(), !through_slot);
    EXPECT_FALSE(signal.slot().has_handler());
    ASSERT_TRUE(keys_become(client_, "m/", 1));
  }
}

TEST_F(Asio, TotalCancellationIsIgnored) {
  auto held = std::make_optional(rival_.lock().or_throw());
  asio::cancellation_signal signal;
  std::optional<Result<Lock>> lock;
  ops::lock(mutex_, asio::bind_cancellation_slot(signal.slot(), store(lock)));
  signal.emit(asio::cancellation_type::total);
  held.reset();
  run_context();
  EXPECT_TRUE(lock.value());
}

TEST_F(Asio, DeferredOperationStartsEachTimeItIsLaunched) {
  auto add = ops::add(conclave::Counter(client_, "c"), 1, deferred);
  EXPECT_FALSE(client_.get("c").or_throw());
  std::optional<Result<std::int64_t>> value;
  auto again = add;
  std::move(add)(store(value));
  run_context();
  std::move(again)(store(value));
  run_context();
  EXPECT_EQ(*value.value(), 2);
}

// Runs `operation` in a parallel group with `timer`, until one of them completes.
template <class Operation, class Token>
auto race(Operation operation, asio::steady_timer& timer, Token&& token) {
  return asio::experimental::make_parallel_group(std::move(operation), timer.async_wait(deferred))
      .async_wait(asio::experimental::wait_for_one(), std::forward<Token>(token));
}

TEST_F(Asio, EitherMemberOfAParallelGroupCancelsTheOther) {
  int calls = 0;
  Result<Lock> first = conclave::fail(Code::kUnknown, "no result");
  for (const bool is_free : {true, false}) {
    asio::steady_timer timer(io_, is_free ? 1h : 20ms);
    race(ops::lock(is_free ? mutex_ : rival_, deferred), timer,
         asio::bind_executor(io_, [&](auto /*order*/, Result<Lock> lock, asio::error_code waited) {
           EXPECT_EQ(waited == asio::error::operation_aborted, is_free);
           EXPECT_TRUE(is_free ? lock.has_value() : lock.error().code == Code::kCancelled);
           if (is_free) first = std::move(lock);
           ++calls;
         }));
    run_context();
  }
  EXPECT_EQ(calls, 2);
}

TEST_F(Asio, DestroyingTheContextCancelsAMemberOfAParallelGroup) {
  expect_canceled_with_context([&](asio::io_context& io, const std::shared_ptr<int>& captured) {
    const auto timer = std::make_shared<asio::steady_timer>(io, 1h);
    race(ops::lock(mutex_, deferred), *timer,
         asio::bind_executor(io, [timer, never = NeverRuns{captured}](auto&&...) { never(); }));
  });
}

asio::awaitable<void> race_for(conclave::Mutex mutex) {
  asio::steady_timer timer(co_await asio::this_coro::executor, 1h);
  (void)co_await race(ops::lock(mutex, deferred), timer, asio::use_awaitable);
  ADD_FAILURE() << "the coroutine was resumed";
}

TEST_F(Asio, DestroyingTheContextCancelsAParallelGroupThatACoroutineAwaits) {
  expect_canceled_with_context([&](asio::io_context& io, const std::shared_ptr<int>& captured) {
    asio::co_spawn(io, race_for(mutex_), NeverRuns{captured});
  });
}

TEST_F(Asio, DestroyingTheContextCancelsAChainInNestedParallelGroups) {
  expect_canceled_with_context([&](asio::io_context& io, const std::shared_ptr<int>& captured) {
    const auto timer = std::make_shared<asio::steady_timer>(io, 1h);
    auto chain = ops::lock(mutex_, deferred([](const Result<Lock>& lock) { return deferred.values(bool(lock)); }));
    race(race(std::move(chain), *timer, deferred), *timer,
         asio::bind_executor(io, [timer, never = NeverRuns{captured}](auto&&...) { never(); }));
  });
}

TEST_F(Asio, ParallelGroupWithoutAnExecutorIsDroppedAfterTheContextOfAnotherMember) {
  auto held = std::make_optional(rival_.lock().or_throw());
  const auto captured = std::make_shared<int>();
  {
    const auto io = std::make_unique<asio::io_context>();
    const auto timer = std::make_unique<asio::steady_timer>(*io, 1h);
    race(ops::lock(mutex_, deferred), *timer, NeverRuns{captured});
    ASSERT_TRUE(keys_become(client_, "m/", 2));
  }
  held.reset();
  EXPECT_TRUE(keys_become(client_, "m/", 0));
  EXPECT_TRUE(conclave::testing::eventually([&] { return captured.use_count() == 1; }));
}

TEST_F(Asio, ParallelGroupWithoutAnExecutorCompletes) {
  const conclave::Counter counter{client_, "c"};
  const auto [order, first, second] =
      asio::experimental::make_parallel_group(ops::add(counter, 1, deferred), ops::add(counter, 1, deferred))
          .async_wait(asio::experimental::wait_for_all(), asio::use_future)
          .get();
  EXPECT_EQ(first.value() + second.value(), 3);
}

#endif

#if defined(CONCLAVE_TEST_CURRENT_ASIO)

asio::awaitable<void> give_up_on(conclave::Mutex mutex) {
  const auto soon = std::chrono::system_clock::now() + 20ms;
  EXPECT_EQ((co_await ops::lock(mutex, asio::cancel_after(20ms, asio::use_awaitable))).error().code, Code::kCancelled);
  EXPECT_EQ((co_await ops::lock(mutex, 1h, asio::cancel_after(20ms))).error().code, Code::kCancelled);
  EXPECT_EQ((co_await ops::lock(mutex, asio::cancel_at(soon, asio::use_awaitable))).error().code, Code::kCancelled);
  EXPECT_EQ((co_await ops::lock(mutex, asio::cancel_at(soon))).error().code, Code::kCancelled);
  asio::steady_timer timer(co_await asio::this_coro::executor);
  EXPECT_EQ((co_await ops::lock(mutex, asio::deferred)(asio::cancel_after(timer, 20ms))).error().code,
            Code::kCancelled);
}

TEST_F(Asio, CancelAfterAndCancelAtEndAWait) {
  const Lock held = rival_.lock().or_throw();
  auto done = asio::co_spawn(io_, give_up_on(mutex_), asio::use_future);
  io_.run();
  done.get();
  EXPECT_EQ(ops::lock(mutex_, asio::cancel_after(20ms, asio::use_future)).get().error().code, Code::kCancelled);
  EXPECT_TRUE(keys_become(client_, "m/", 1));
}

TEST_F(Asio, TimerOfCancelAfterStartsAndEndsWithTheCall) {
  auto operation = ops::lock(mutex_, asio::cancel_after(1h, asio::deferred));
  std::optional<Result<Lock>> lock;
  std::move(operation)(store(lock));
  io_.run();
  EXPECT_TRUE(lock.value());
}

TEST_F(Asio, CancelAfterKeepsTheCancellationSlotOfItsHandler) {
  const Lock held = rival_.lock().or_throw();
  asio::cancellation_signal signal;
  std::optional<Result<Lock>> lock;
  ops::lock(mutex_, asio::cancel_after(1h, asio::bind_cancellation_slot(signal.slot(), store(lock))));
  signal.emit(asio::cancellation_type::terminal);
  io_.run();
  EXPECT_EQ(lock.value().error().code, Code::kCancelled);
}

TEST_F(Asio, DestroyingTheContextCancelsACallWithCancelAfter) {
  expect_canceled_with_context([&](asio::io_context& io, const std::shared_ptr<int>& captured) {
    ops::lock(mutex_, asio::cancel_after(1h, asio::bind_executor(io, NeverRuns{captured})));
  });
}

using AnyHandler = asio::any_completion_handler<void(Result<Lock>)>;

void lock_erased(const conclave::Mutex& mutex, const conclave::CallOptions& call, AnyHandler handler) {
  ops::lock(mutex, call, std::move(handler));
}

TEST_F(Asio, AnyCompletionHandlerIsPostedToItsExecutor) {
  const std::stop_source stopped;
  stopped.request_stop();
  const auto strand = asio::make_strand(io_);
  const auto unknown = asio::make_strand(strand);
  int calls = 0;
  const auto count = [&](const Result<Lock>& lock) {
    EXPECT_TRUE(strand.running_in_this_thread());
    EXPECT_EQ(lock.error().code, Code::kCancelled);
    ++calls;
  };
  asio::post(strand, [&] {
    lock_erased(mutex_, {.stop = stopped.get_token()}, asio::bind_executor(strand, count));
    lock_erased(mutex_, {.stop = stopped.get_token()}, asio::bind_executor(unknown, count));
    EXPECT_EQ(calls, 0);
  });
  io_.run();
  EXPECT_EQ(calls, 2);
}

TEST_F(Asio, AnyCompletionHandlerWithoutAnExecutorMayBlock) {
  std::promise<Status> unlocked;
  lock_erased(mutex_, {}, [&](Result<Lock> lock) { unlocked.set_value(lock->unlock()); });
  EXPECT_TRUE(unlocked.get_future().get());
}

TEST_F(Asio, AnyCompletionHandlerCanBeCanceled) {
  const Lock held = rival_.lock().or_throw();
  asio::cancellation_signal signal;
  std::optional<Result<Lock>> through_slot;
  std::optional<Result<Lock>> through_timer;
  lock_erased(mutex_, {}, asio::bind_cancellation_slot(signal.slot(), store(through_slot)));
  ops::lock(mutex_, asio::cancel_after(20ms, AnyHandler(store(through_timer))));
  signal.emit(asio::cancellation_type::terminal);
  io_.run();
  EXPECT_EQ(through_slot.value().error().code, Code::kCancelled);
  EXPECT_EQ(through_timer.value().error().code, Code::kCancelled);
}

asio::awaitable<void> await_erased(conclave::Mutex mutex) {
  const auto start = [&](AnyHandler handler) { lock_erased(mutex, {}, std::move(handler)); };
  (void)co_await asio::async_initiate<const asio::use_awaitable_t<>&, void(Result<Lock>)>(start, asio::use_awaitable);
  ADD_FAILURE() << "the coroutine was resumed";
}

TEST_F(Asio, DestroyingTheContextCancelsACallWithAnyCompletionHandler) {
  expect_canceled_with_context([&](asio::io_context& io, const std::shared_ptr<int>& captured) {
    lock_erased(mutex_, {}, asio::bind_executor(io, NeverRuns{captured}));
  });
  expect_canceled_with_context([&](asio::io_context& io, const std::shared_ptr<int>& captured) {
    asio::co_spawn(io, await_erased(mutex_), NeverRuns{captured});
  });
  expect_canceled_with_context([&](asio::io_context& io, const std::shared_ptr<int>& captured) {
    asio::co_spawn(asio::make_strand(io), await_erased(mutex_), NeverRuns{captured});
  });
}

TEST_F(Asio, DestroyingTheContextCancelsARangedParallelGroup) {
  expect_canceled_with_context([&](asio::io_context& io, const std::shared_ptr<int>& captured) {
    std::vector operations{ops::lock(mutex_, asio::as_tuple(deferred))};
    asio::experimental::make_parallel_group(std::move(operations))
        .async_wait(asio::experimental::wait_for_all(), asio::bind_executor(io, NeverRuns{captured}));
  });
}

#endif

}  // namespace
