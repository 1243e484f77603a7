// conclave/asio.h against a server. Compiled with the system's Boost.Asio and standalone Asio, and with current Asio.
#include "asio_fixture.h"
#include "runtime/wait_for_stop.h"

namespace asio_test {
namespace {

using conclave::Code;

conclave::Txn put_txn(const std::string& key, const std::string& value) {
  return conclave::Txn().then(conclave::op::put(key, value));
}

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
  std::stop_source released;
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

TEST_F(Asio, Claims) {
  const conclave::Queue queue{client_, "q"};
  ASSERT_TRUE(run<void>(ops::push, queue, "order"));
  auto first = run<conclave::Claim>(ops::claim, queue, session_).or_throw();
  EXPECT_FALSE(run<std::optional<conclave::Claim>>(ops::try_claim, queue, session_).or_throw());
  EXPECT_EQ(run<conclave::Claim>(ops::claim, queue, session_, 20ms).error().code, Code::kDeadlineExceeded);
  ASSERT_TRUE(run<void>(ops::release, first));
  auto second = run<conclave::Claim>(ops::claim, queue, session_, conclave::LockOptions{.max_hold = 600s}).or_throw();
  EXPECT_EQ(second.attempts(), 1);
  const auto paid = conclave::Txn().then(conclave::op::put("state", "paid"));
  EXPECT_EQ(run<conclave::TxnResult>(ops::commit, first, paid).error().code, Code::kAborted);
  ASSERT_TRUE(run<conclave::TxnResult>(ops::complete, second, paid));
  EXPECT_EQ(client_.get("state").or_throw().value().version, 1);
  EXPECT_FALSE(queue.try_pop().or_throw());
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

asio::awaitable<Result<conclave::TxnResult>> replace_key(conclave::Client client) {
  co_return co_await ops::commit(client, conclave::Txn().then(conclave::op::del("old"), conclave::op::put("new", "v")),
                                 asio::use_awaitable);
}

TEST_F(Asio, ATransactionCanBeBuiltInsideCoAwait) {
  ASSERT_TRUE(client_.put("old", "v"));
  asio::co_spawn(io_, replace_key(client_), asio::detached);
  io_.run();
  EXPECT_EQ(client_.get("old").or_throw(), std::nullopt);
  EXPECT_EQ(client_.get("new").or_throw().value().value, "v");
}

asio::awaitable<void> use_braced_options(conclave::Client client, conclave::Mutex mutex, std::stop_token stop) {
  const auto lock = (co_await ops::lock(mutex, {.timeout = 1h, .stop = stop}, asio::use_awaitable)).or_throw();
  const std::string key = "a-key-that-is-allocated-on-the-heap";
  (co_await ops::put(client, key, "v", {.call = {.stop = stop}}, asio::use_awaitable)).or_throw();
  const auto read =
      co_await ops::commit(client, conclave::Txn().then(conclave::op::range({.key = key})), asio::use_awaitable);
  EXPECT_TRUE(read && read->succeeded);
  auto range = co_await ops::range(client, {.key = key, .call = {.stop = stop}}, asio::use_awaitable);
  EXPECT_EQ(std::move(range).or_throw().kvs.size(), 1U);
}

TEST_F(Asio, OptionsCanBeBuiltInsideCoAwait) {
  const std::stop_source source;
  bool finished = false;
  asio::co_spawn(io_, use_braced_options(client_, mutex_, source.get_token()),
                 [&](const std::exception_ptr& thrown) { finished = !thrown; });
  io_.run();
  EXPECT_TRUE(finished);
  EXPECT_TRUE(source.get_token().stop_possible());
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

}  // namespace
}  // namespace asio_test
