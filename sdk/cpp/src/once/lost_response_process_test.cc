// Commits and pushes whose request or response is lost or delayed at a chosen moment.
#include <gtest/gtest.h>

#include <future>
#include <random>
#include <sstream>

#include "conclave/conclave.h"
#include "conclave/text.h"
#include "once/applied_txn.h"
#include "support/test_auth.h"
#include "support/test_proxy.h"
#include "support/test_wait.h"

namespace conclave::lost_response_test {
namespace {

using namespace std::chrono_literals;
using Deliver = testing::TestProxy::Deliver;

constexpr const char* kPayload = "payload";

class LostResponse : public ::testing::Test {
 protected:
  Client through_proxy(const std::string& user, const std::vector<AuthPermission>& permissions) {
    testing::add_user(root, user, permissions);
    return Client::open(testing::as_user({.endpoints = {proxy.endpoint()}, .call_timeout = 30s}, user)).or_throw();
  }
  static AuthPermission may(AuthAccess access, const std::string& prefix) {
    return {access, AuthRange::prefix(prefix)};
  }

  // These affect the next request with kPayload. `meanwhile` runs before the client notices.
  void lose_response(const std::function<void()>& meanwhile = [] {}) {
    ++expected_;
    proxy.intercept(base64_encode(kPayload), [this, meanwhile](const Deliver& deliver) {
      deliver();
      meanwhile();
      ++intercepted_;
    });
  }
  std::future<Deliver> delay_request(const std::function<void()>& meanwhile = [] {}) {
    ++expected_;
    const auto delayed = std::make_shared<std::promise<Deliver>>();
    proxy.intercept(base64_encode(kPayload), [this, delayed, meanwhile](const Deliver& deliver) {
      ++intercepted_;
      delayed->set_value(deliver);
      meanwhile();
    });
    return delayed->get_future();
  }
  void TearDown() override { EXPECT_EQ(intercepted_, expected_); }

  static Txn order(const std::string& id) { return Txn().then(op::put("orders/" + id, kPayload)); }
  KeyValue stored(const std::string& id) const { return root.get("orders/" + id).or_throw().value_or(KeyValue{}); }
  std::function<void()> deletion_of(const std::string& key) const {
    return [this, key] { EXPECT_EQ(root.del(key).or_throw().deleted, 1); };
  }

  template <class Held>
  void expect_exactly_once(const Held& held, const std::string& id) {
    lose_response();
    const TxnResult result = held.commit(order(id)).or_throw();
    EXPECT_TRUE(result.succeeded);
    EXPECT_EQ(result.revision, stored(id).mod_revision);
    EXPECT_EQ(stored(id).version, 1) << id;

    auto late = delay_request();
    EXPECT_TRUE(held.commit(order(id)).or_throw().succeeded);
    late.get()();
    EXPECT_EQ(stored(id).version, 2) << id;

    lose_response(deletion_of(held.key()));
    EXPECT_TRUE(held.commit(order(id)).or_throw().succeeded);
    EXPECT_EQ(stored(id).version, 3) << id;
  }

  void expect_commit_after_abandoned_one(const Lock& lock) {
    std::stop_source stop;
    auto abandoned = delay_request([stop] { stop.request_stop(); });
    EXPECT_EQ(lock.commit(order("1"), {.stop = stop.get_token()}).error().outcome, Outcome::kMayHaveHappened);
    (void)delay_request(abandoned.get());
    EXPECT_TRUE(lock.commit(order("2")).or_throw().succeeded);
    EXPECT_EQ(stored("1").version, 0);
    EXPECT_EQ(stored("2").version, 1);
  }

  testing::AuthServer secured;
  const Client& root = secured.root;
  testing::TestProxy proxy{secured.server.port()};
  Client client = through_proxy("worker", {may(AuthAccess::kReadWrite, "locks/"), may(AuthAccess::kWrite, "orders/")});
  Session session = Session::open(client, {.ttl = 60s}).or_throw();

 private:
  int expected_ = 0;
  std::atomic<int> intercepted_{0};
};

TEST_F(LostResponse, EveryKindOfHolderCommitsExactlyOnce) {
  expect_exactly_once(Mutex(session, "locks/m").lock().or_throw(), "mutex");
  expect_exactly_once(SharedMutex(session, "locks/w").lock().or_throw(), "writer");
  expect_exactly_once(SharedMutex(session, "locks/r").lock_shared().or_throw(), "reader");
  expect_exactly_once(Semaphore(session, "locks/s", 2).acquire().or_throw(), "permit");
  Leadership leadership = Election(session, "locks/e").campaign("first").or_throw();
  lose_response();
  leadership.proclaim(kPayload).or_throw();
  expect_exactly_once(leadership, "leader");
}

TEST_F(LostResponse, ALostLockAndALostRequestMeanThatNothingHappened) {
  const Lock lock = Mutex(session, "locks/m").lock().or_throw();
  auto late = delay_request(deletion_of(lock.key()));
  const auto result = lock.commit(order("1"));
  ASSERT_FALSE(result);
  EXPECT_EQ(result.error().code, Code::kAborted);
  EXPECT_EQ(result.error().outcome, Outcome::kNothingHappened);
  late.get()();
  EXPECT_EQ(stored("1").version, 0);
}

TEST_F(LostResponse, AnAbandonedCommitIsNotMistakenForTheNext) {
  const Lock lock = Mutex(session, "locks/m").lock().or_throw();
  expect_commit_after_abandoned_one(lock);
}

TEST_F(LostResponse, AnotherClientsWriteToTheLockKeyIsNotMistakenForTheCommit) {
  const Lock lock = Mutex(session, "locks/m").lock().or_throw();
  (void)root.put(lock.key(), "edited", {.ignore_lease = true}).or_throw();
  (void)delay_request();
  EXPECT_TRUE(lock.commit(order("1")).or_throw().succeeded);
  EXPECT_EQ(stored("1").version, 1);

  (void)root.put(lock.key(), "edited", {.ignore_lease = true}).or_throw();
  (void)delay_request();
  const auto result = lock.commit(Txn().then(op::put("locks/readable", kPayload)));
  ASSERT_FALSE(result);
  EXPECT_EQ(result.error().outcome, Outcome::kMayHaveHappened);
}

TEST_F(LostResponse, ConcurrentCommitsAreEachAppliedOnce) {
  const Lock lock = Mutex(session, "locks/m").lock().or_throw();
  lose_response();
  std::vector<std::jthread> threads(8);
  for (auto& thread : threads) thread = std::jthread([&] { EXPECT_TRUE(lock.commit(order("1"))); });
  threads.clear();
  EXPECT_EQ(stored("1").version, 8);
}

class ConcurrentCommit : public LostResponse {
 protected:
  // Keeps the holder's own marker in use until the thread is destroyed.
  std::jthread stalled_commit(const Lock& lock) {
    const std::string value = "stalled on " + lock.key();
    const int before = proxy.swallowed();
    proxy.swallow(base64_encode(value));
    std::jthread thread([&lock, value](const std::stop_token& stop) {
      EXPECT_FALSE(lock.commit(Txn().then(op::put("orders/stalled", value)), {.timeout = 10min, .stop = stop}));
    });
    EXPECT_TRUE(testing::eventually([&] { return proxy.swallowed() > before; }));
    return thread;
  }
  std::int64_t spare_markers() const { return root.range({.key = "__commits/", .prefix = true}).or_throw().count; }

  Session permitted = Session::open(through_proxy("permitted", {may(AuthAccess::kReadWrite, "locks/"),
                                                                may(AuthAccess::kWrite, "orders/"),
                                                                may(AuthAccess::kReadWrite, "__commits/")}),
                                    {.ttl = 60s})
                          .or_throw();
};

TEST_F(ConcurrentCommit, OvertakesAStalledOneAndIsAppliedOnce) {
  for (const std::string name : {"first", "second"}) {
    const Lock lock = Mutex(permitted, "locks/" + name).lock().or_throw();
    const std::jthread stalled = stalled_commit(lock);
    (void)delay_request();  // must not be mistaken for the last commit of the earlier lock
    EXPECT_TRUE(lock.commit(order(name + "-delayed")).or_throw().succeeded);
    EXPECT_EQ(stored(name + "-delayed").version, 1);
    expect_exactly_once(lock, name);
  }
  EXPECT_EQ(spare_markers(), 1);
  EXPECT_TRUE(list_locks(root, "").or_throw().empty());
  permitted.close().or_throw();
  EXPECT_EQ(spare_markers(), 0);
}

TEST_F(ConcurrentCommit, IsResolvedAfterAnAbandonedOneAndAfterTheLeaseHasEnded) {
  const Lock lock = Mutex(permitted, "locks/m").lock().or_throw();
  const std::jthread stalled = stalled_commit(lock);
  expect_commit_after_abandoned_one(lock);

  lose_response([&] { revoke_lease(root, permitted.lease()).or_throw(); });
  EXPECT_TRUE(lock.commit(order("3")).or_throw().succeeded);
  EXPECT_EQ(stored("3").version, 1);
}

TEST_F(ConcurrentCommit, WaitsItsTurnWithoutPermissionForSpareMarkers) {
  const Lock lock = Mutex(session, "locks/m").lock().or_throw();
  const std::jthread stalled = stalled_commit(lock);
  const auto result = lock.commit(order("1"), {.timeout = 1s});
  ASSERT_FALSE(result);
  EXPECT_EQ(result.error().code, Code::kDeadlineExceeded);
  EXPECT_EQ(result.error().outcome, Outcome::kNothingHappened);
}

TEST_F(LostResponse, TheMarkerRefusesNoValidTransaction) {
  const Lock lock = Mutex(session, "locks/m").lock().or_throw();
  Txn largest;
  for (int i = 0; i < 127; ++i) largest.then(op::put("orders/" + std::to_string(i), ""));
  const Revision written = lock.commit(largest).or_throw().revision;
  EXPECT_EQ(lock.commit(Txn().then(op::get("locks/x"))).or_throw().revision, written);
  EXPECT_TRUE(lock.commit(order("last").then(op::del(lock.key()))).or_throw().succeeded);
  EXPECT_FALSE(root.get(lock.key()).or_throw());
}

TEST_F(LostResponse, ASharedMutexKeepsItsPlaceAndLeavesNoMarker) {
  const SharedMutex mutex(session, "locks/rw");
  const auto keys = [&] { return root.range({.key = "locks/", .prefix = true}).or_throw().count; };
  Lock lock = mutex.lock().or_throw();
  (void)lock.commit(order("1")).or_throw();
  EXPECT_EQ(root.get(lock.key()).or_throw().value_or(KeyValue{}).version, 1);
  EXPECT_EQ(mutex.contenders().or_throw().size(), 1U);
  EXPECT_EQ(list_locks(root, "locks/").or_throw().at(0).contenders.size(), 1U);
  lock.unlock().or_throw();
  EXPECT_EQ(keys(), 0);

  lock = mutex.lock().or_throw();
  (void)lock.commit(order("2")).or_throw();
  deletion_of(lock.key())();
  EXPECT_TRUE(testing::eventually([&] { return keys() == 0; }));
}

TEST_F(LostResponse, TheMarkerOfAStalledHolderBlocksNoWaiter) {
  const SharedMutex mutex(session, "locks/rw");
  for (const char* key : {"locks/rw/write/a-1", "locks/rw/write/a-1--0"})
    (void)root.put(key, "", {.lease = session.lease()}).or_throw();
  EXPECT_EQ(mutex.lock({.timeout = 300ms}).error().code, Code::kDeadlineExceeded);
  deletion_of("locks/rw/write/a-1")();
  EXPECT_TRUE(mutex.lock({.timeout = 20s}));
}

class CommitAndUnlock : public LostResponse {
 protected:
  std::vector<std::function<Lock()>> every_kind(const Session& of) const {
    return {[&of] { return Mutex(of, "locks/m").lock({.timeout = 30s}).or_throw(); },
            [&of] { return SharedMutex(of, "locks/rw").lock({.timeout = 30s}).or_throw(); },
            [&of] { return SharedMutex(of, "locks/rw").lock_shared({.timeout = 30s}).or_throw(); },
            [&of] { return Semaphore(of, "locks/s", 1).acquire({.timeout = 30s}).or_throw(); }};
  }
  Lock acquire() const { return every_kind(reader).front()(); }
  RangeResult all_keys() const { return root.range({.key = "", .prefix = true}).or_throw(); }
  bool no_leased_keys() const {
    return std::ranges::all_of(all_keys().kvs, [](const KeyValue& kv) { return kv.lease == LeaseId{}; });
  }
  void expect_released(Lock& lock) const {
    EXPECT_FALSE(lock.held());
    EXPECT_EQ(lock.commit_and_unlock(order("again")).error().code, Code::kAborted);
    EXPECT_EQ(lock.commit(order("again")).error().code, Code::kAborted);
    EXPECT_EQ(lock.unlock().error().code, Code::kAborted);
    EXPECT_FALSE(lock.lost().stop_requested());
    EXPECT_TRUE(no_leased_keys());
  }
  static void expect_lost(Lock& lock, const Txn& txn) {
    const auto result = lock.commit_and_unlock(txn);
    ASSERT_FALSE(result);
    EXPECT_EQ(result.error().code, Code::kAborted);
    EXPECT_EQ(result.error().outcome, Outcome::kNothingHappened);
    EXPECT_FALSE(lock.held());
    EXPECT_TRUE(testing::eventually([&] { return lock.lost().stop_requested(); }));
  }
  static Txn refused_order() { return order("1").when(compare::exists("orders/missing")); }

  // Unlike `session`, this one may read the orders.
  Session reader =
      Session::open(
          through_proxy("reader", {may(AuthAccess::kReadWrite, "locks/"), may(AuthAccess::kReadWrite, "orders/")}),
          {.ttl = 60s})
          .or_throw();
};

TEST_F(CommitAndUnlock, TakesOneRevisionForEveryKindOfLock) {
  for (const auto& take : every_kind(reader)) {
    Lock lock = take();
    const Revision before = lock.commit(order("1")).or_throw().revision;  // creates the marker of a SharedMutex
    const TxnResult result = lock.commit_and_unlock(order("1").then(op::get(lock.key()))).or_throw();
    EXPECT_TRUE(result.succeeded);
    ASSERT_EQ(result.results.size(), 2U);
    EXPECT_EQ(result.results[1].range()->count, 1);
    EXPECT_EQ(number(result.revision), number(before) + 1);
    EXPECT_EQ(stored("1").mod_revision, result.revision);
    expect_released(lock);
    EXPECT_EQ(all_keys().revision, result.revision);
  }
}

TEST_F(CommitAndUnlock, SendsOneRequestPerHandOverWithinASession) {
  std::atomic<int> calls{0};
  ClientOptions options = secured.options("reader");
  options.on_call = [&](const CallReport& report) { calls += report.method.ends_with("txn") ? 1 : 0; };
  Client counted = Client::open(options).or_throw();
  const Session shared = Session::open(counted, {.ttl = 60s}).or_throw();
  std::vector<std::jthread> threads(8);
  for (auto& thread : threads)
    thread = std::jthread([&] { EXPECT_TRUE(every_kind(shared).front()().commit_and_unlock(order("1"))); });
  threads.clear();
  EXPECT_EQ(stored("1").version, 8);
  EXPECT_TRUE(no_leased_keys());
  counted.close().or_throw();
  EXPECT_TRUE(testing::eventually([&] { return calls >= 16; }));
  EXPECT_EQ(calls, 16);
}

TEST_F(CommitAndUnlock, IsAppliedOnceWithAndWithoutPermissionToReadTheWrites) {
  std::int64_t version = 0;
  for (const Session* of : {&reader, &session}) {
    for (const auto& take : every_kind(*of)) {
      EXPECT_TRUE(take().commit_and_unlock(order("1")).or_throw().succeeded);
      Lock lock = take();
      lose_response();
      const TxnResult result = lock.commit_and_unlock(order("1")).or_throw();
      EXPECT_TRUE(result.succeeded);
      EXPECT_EQ(result.revision, stored("1").mod_revision);
      expect_released(lock);

      auto late = delay_request();
      EXPECT_TRUE(take().commit_and_unlock(order("1")).or_throw().succeeded);
      lock = take();
      late.get()();
      EXPECT_TRUE(root.get(lock.key()).or_throw());
      lock.unlock().or_throw();
      EXPECT_EQ(stored("1").version, version += 3);
    }
  }
}

TEST_F(CommitAndUnlock, RebuildsTheResponseAfterTheNextHolderHasWritten) {
  Lock lock = acquire();
  lose_response([&] { (void)root.put("orders/1", "next").or_throw(); });
  const TxnResult result = lock.commit_and_unlock(order("1").then(op::get("orders/1"))).or_throw();
  EXPECT_EQ(result.results.at(1).range()->kvs.at(0).value, kPayload);

  lock = acquire();
  lose_response();
  const Txn removal = Txn().when(compare::value("orders/1") != kPayload).then(op::del("orders/1"));
  EXPECT_EQ(lock.commit_and_unlock(removal).or_throw().results.at(0).del()->deleted, 1);
}

TEST_F(CommitAndUnlock, ReleasesIfTheComparesAreFalse) {
  for (const bool lose : {false, true}) {
    Lock lock = acquire();
    if (lose) lose_response();
    EXPECT_FALSE(lock.commit_and_unlock(refused_order()).or_throw().succeeded);
    EXPECT_EQ(stored("1").version, 0);
    expect_released(lock);
  }
}

TEST_F(CommitAndUnlock, DoesNotMistakeAnotherDeletionForItsOwn) {
  Lock lock = acquire();
  deletion_of(lock.key())();
  expect_lost(lock, order("1"));

  lock = acquire();
  auto late = delay_request(deletion_of(lock.key()));
  expect_lost(lock, order("1"));
  late.get()();
  EXPECT_EQ(stored("1").version, 0);

  lock = acquire();
  const Txn takeover = Txn().then(op::del(lock.key()), op::put("orders/1", "failed"));
  (void)delay_request([&] { (void)root.commit(takeover).or_throw(); });
  expect_lost(lock, order("1"));

  lock = acquire();
  (void)delay_request([&] { revoke_lease(root, reader.lease()).or_throw(); });
  expect_lost(lock, Txn().when(compare::value("orders/1") != kPayload).then(op::del("orders/1")));
  EXPECT_EQ(stored("1").value, "failed");
}

TEST_F(CommitAndUnlock, DoesNotReportAResultFromBeforeTheCall) {
  Lock lock = acquire();
  deletion_of(lock.key())();
  (void)Mutex(reader, "locks/other").lock().or_throw().commit_and_unlock(Txn().then(op::put("orders/missing", "")));
  (void)delay_request();
  expect_lost(lock, refused_order());
}

TEST_F(CommitAndUnlock, KeepsTheLockIfNothingHappened) {
  Lock lock = acquire();
  std::stop_source stopped;
  stopped.request_stop();
  EXPECT_EQ(lock.commit_and_unlock(order("1"), {.stop = stopped.get_token()}).error().code, Code::kCancelled);
  EXPECT_EQ(lock.commit_and_unlock(order("1").then(op::put("orders/1", ""))).error().code, Code::kInvalidArgument);
  EXPECT_EQ(lock.commit_and_unlock(Txn().then(op::put("other", ""))).error().code, Code::kPermissionDenied);
  EXPECT_TRUE(lock.held());
  const TxnResult result = lock.commit_and_unlock(order("1")).or_throw();
  EXPECT_EQ(all_keys().revision, result.revision);
  expect_released(lock);

  lock = acquire();
  EXPECT_FALSE(lock.commit_and_unlock(Txn().then(op::put("other", ""))));
  deletion_of(lock.key())();
  EXPECT_TRUE(testing::eventually([&] { return lock.lost().stop_requested(); }));
}

TEST_F(CommitAndUnlock, ReleasesInTheBackgroundIfTheOutcomeIsUnknown) {
  Lock lock = acquire();
  std::stop_source stop;
  auto late = delay_request([stop] { stop.request_stop(); });
  EXPECT_EQ(lock.commit_and_unlock(order("1"), {.stop = stop.get_token()}).error().outcome, Outcome::kMayHaveHappened);
  EXPECT_TRUE(testing::eventually([&] { return no_leased_keys(); }));
  expect_released(lock);
  const Lock next = acquire();
  late.get()();
  EXPECT_EQ(stored("1").version, 0);
  EXPECT_TRUE(root.get(next.key()).or_throw());
}

TEST_F(CommitAndUnlock, ExcludesOtherReleasesAndIsNotReportedAsALoss) {
  Lock lock = acquire();
  ASSERT_TRUE(testing::eventually([&] { return proxy.watch_requests() > 0; }));
  lose_response([&] {
    EXPECT_FALSE(lock.held());
    EXPECT_EQ(lock.unlock().error().code, Code::kFailedPrecondition);
    EXPECT_EQ(lock.commit_and_unlock(order("2")).error().code, Code::kFailedPrecondition);
  });
  EXPECT_TRUE(lock.commit_and_unlock(order("1")).or_throw().succeeded);
  expect_released(lock);
}

TEST_F(CommitAndUnlock, LetsConcurrentCommitsSucceedOrAbort) {
  Lock lock = SharedMutex(reader, "locks/rw").lock().or_throw();
  std::atomic<int> applied{0};
  std::vector<std::jthread> threads(4);
  for (auto& thread : threads) {
    thread = std::jthread([&] {
      auto result = lock.commit(order("1"));
      for (; result; result = lock.commit(order("1"))) ++applied;
      EXPECT_EQ(result.error().code, Code::kAborted);
    });
  }
  EXPECT_TRUE(testing::eventually([&] { return applied > 0; }));
  const Revision last = lock.commit_and_unlock(order("1")).or_throw().revision;
  threads.clear();
  EXPECT_EQ(stored("1").version, applied + 1);
  EXPECT_EQ(stored("1").mod_revision, last);
  expect_released(lock);
}

TEST_F(CommitAndUnlock, AcceptsEveryTransactionThatCommitAccepts) {
  Txn largest;
  for (int i = 0; i < 127; ++i) largest.then(op::put("orders/" + std::to_string(i), ""));
  const std::string key = acquire().key();
  for (const Txn& txn : {largest, Txn(), Txn().then(op::del(key)), Txn().then(op::put(key, ""))}) {
    Lock lock = acquire();
    EXPECT_TRUE(lock.commit_and_unlock(txn).or_throw().succeeded);
    EXPECT_FALSE(root.get(key).or_throw());
    expect_released(lock);
  }
}

TEST_F(LostResponse, APushIsAppliedOnceAlthoughTheItemIsPoppedAtOnce) {
  const Queue producer(
      through_proxy("producer", {may(AuthAccess::kWrite, "q/"), may(AuthAccess::kReadWrite, "__q/taken")}), "q");
  const Queue consumer(root, "q");
  const auto pop = [&] { EXPECT_EQ(consumer.try_pop().or_throw(), kPayload); };
  lose_response(pop);
  producer.push(kPayload).or_throw();
  EXPECT_FALSE(consumer.try_pop().or_throw());

  auto late = delay_request();
  producer.push(kPayload).or_throw();
  pop();
  late.get()();
  EXPECT_FALSE(consumer.try_pop().or_throw());
}

TEST_F(LostResponse, APushIsAppliedOnceAfterAnotherProducerDeletedTheReceipts) {
  const Queue producer(through_proxy("producer", {may(AuthAccess::kReadWrite, "")}), "q");
  producer.push("first").or_throw();
  lose_response();
  deletion_of("__q/taken")();
  producer.push(kPayload).or_throw();
  deletion_of("__q/taken")();
  producer.push("last").or_throw();
  for (const char* item : {"first", kPayload, "last"}) EXPECT_EQ(producer.try_pop().or_throw(), item);
  EXPECT_FALSE(producer.try_pop().or_throw());
}

TEST_F(LostResponse, APushWithoutReceiptsIsConfirmedButNeverRepeated) {
  const Queue writer(through_proxy("writer", {may(AuthAccess::kWrite, "q/")}), "q");
  const Queue reader(through_proxy("reader", {may(AuthAccess::kReadWrite, "q/")}), "q");
  const Queue consumer(root, "q");
  const auto pop = [&] { EXPECT_EQ(consumer.try_pop().or_throw(), kPayload); };
  lose_response();
  writer.push(kPayload).or_throw();
  pop();
  lose_response(pop);
  reader.push(kPayload).or_throw();

  lose_response(pop);
  const Status unknown = writer.push(kPayload);
  ASSERT_FALSE(unknown);
  EXPECT_EQ(unknown.error().outcome, Outcome::kMayHaveHappened);
  EXPECT_TRUE(unknown.error().message.ends_with("permission for __q/taken")) << unknown.error().message;
  EXPECT_FALSE(consumer.try_pop().or_throw());
}

std::string describe(const TxnResult& result) {
  std::ostringstream out;
  const auto add = [&](const KeyValue& kv) {
    out << kv.key << '=' << kv.value << '@' << number(kv.create_revision) << '-' << number(kv.mod_revision) << ' ';
  };
  out << result.succeeded << '(';
  for (const OpResult& one : result.results) {
    if (const auto* range = one.range()) {
      out << "range " << range->count << ' ' << range->more << ' ';
      std::ranges::for_each(range->kvs, add);
    } else if (const auto* del = one.del()) {
      out << "del " << del->deleted << ' ';
      std::ranges::for_each(del->previous, add);
    } else if (const auto* put = one.put()) {
      add(put->previous.value_or(KeyValue{}));
    } else {
      out << describe(*one.txn());
    }
  }
  return out.str() + ')';
}

Txn random_txn(std::mt19937& random, bool nested) {
  const auto below = [&](unsigned limit) { return static_cast<int>(random() % limit); };
  const auto key = [&] { return std::to_string(below(3)) + std::string(below(3), 'k'); };
  const auto operation = [&]() -> Op {
    const int kind = below(5);
    if (kind < 2) return op::put(key(), std::to_string(random()), {.prev_kv = below(2) == 0});
    if (kind == 2) return op::del(key(), {.prefix = below(3) == 0, .prev_kv = below(2) == 0});
    return op::range({.key = key().substr(0, below(2)),
                      .prefix = true,
                      .limit = below(4),
                      .order = static_cast<SortOrder>(1 + below(2)),
                      .sort_by = below(2) == 0 ? SortTarget::kKey : SortTarget::kValue,
                      .count_only = below(6) == 0});
  };
  Compare compare{.target = static_cast<CompareTarget>(below(5)),
                  .result = static_cast<CompareResult>(below(4)),
                  .key = key(),
                  .operand = below(3),
                  .prefix = below(2) == 0};
  if (compare.target == CompareTarget::kValue) compare.operand = std::to_string(random());
  Txn txn;
  txn.when(compare).then(operation()).otherwise(operation(), operation());
  if (!nested) txn.then(op::txn(random_txn(random, true)), operation()).otherwise(operation());
  return txn;
}

TEST(RebuiltResponse, EqualsTheResponseOfTheServer) {
  const testing::TestServer server;
  const Client client = Client::open({.endpoints = {server.endpoint()}, .key_prefix = "p/"}).or_throw();
  int compared = 0;
  for (unsigned seed = 0; seed < 400; ++seed) {
    std::mt19937 random(seed);
    const Txn txn = Txn().then(op::txn(random_txn(random, false)), op::put("marker", ""));
    const auto actual = client.commit(txn);
    if (!actual && actual.error().code == Code::kInvalidArgument) continue;  // writes one key twice
    const auto rebuilt =
        internal::rebuild_response(internal::Access::core(client), txn, actual->revision, internal::kNever, {})
            .or_throw();
    ASSERT_EQ(describe(rebuilt), describe(*actual)) << "seed " << seed;
    ++compared;
  }
  EXPECT_GT(compared, 200);
}

}  // namespace
}  // namespace conclave::lost_response_test
