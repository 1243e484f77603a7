// Lock::commit_and_unlock, also when its request or response is lost.
#include <gtest/gtest.h>

#include <algorithm>
#include <thread>

#include "support/lost_response.h"
#include "support/test_wait.h"

namespace conclave::commit_and_unlock_test {
namespace {

using namespace std::chrono_literals;
using testing::kPayload;

class CommitAndUnlock : public testing::LostResponse {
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

using CommitAndUnlockInFallback = testing::InFallback<CommitAndUnlock>;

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

TEST_F(CommitAndUnlock, TakesOneRevisionIfTheChosenBranchPuts) {
  const Txn only_otherwise = Txn().when(compare::exists("orders/missing")).otherwise(op::put("orders/1", kPayload));
  for (const Txn& txn : {order("1").when(compare::missing("orders/missing")), only_otherwise}) {
    for (const bool lose : {false, true}) {
      Lock lock = acquire();
      if (lose) lose_response();
      const TxnResult result = lock.commit_and_unlock(txn).or_throw();
      EXPECT_EQ(result.succeeded, !txn.then_ops().empty());
      EXPECT_EQ(stored("1").mod_revision, result.revision);
      EXPECT_EQ(all_keys().revision, result.revision);
      expect_released(lock);
    }
  }
  EXPECT_EQ(stored("1").version, 4);
}

TEST_F(CommitAndUnlock, DeletesTheLockInTheRevisionOfATransactionWithoutPuts) {
  for (const auto& take : every_kind(reader)) {
    for (const Txn& txn : {Txn().then(op::del("orders/job")), Txn().then(op::get("orders/job")), refused_order()}) {
      Lock lock = take();
      (void)lock.commit(order("job")).or_throw();
      lose_response_to(testing::kDeleteOperation);
      const TxnResult result = lock.commit_and_unlock(txn).or_throw();
      EXPECT_EQ(result.succeeded, txn.compares().empty());
      EXPECT_TRUE(root.get(lock.key(), {.revision = Revision{number(result.revision) - 1}}).or_throw());
      EXPECT_FALSE(root.get(lock.key(), {.revision = result.revision}).or_throw());
      expect_released(lock);
    }
  }
}

TEST_F(CommitAndUnlockInFallback, DeletesItsWitnessIfTheOutcomeIsUnknown) {
  Lock lock = acquire();
  std::stop_source stop;
  lose_response([stop]() mutable { stop.request_stop(); });
  const auto result = lock.commit_and_unlock(refused_order(), {.stop = stop.get_token()});
  EXPECT_EQ(result.error().outcome, Outcome::kMayHaveHappened);
  EXPECT_TRUE(testing::eventually([&] { return no_leased_keys(); }));
}

// The holder's process may end before it deletes the witness.
TEST_F(CommitAndUnlockInFallback, AWitnessThatIsLeftBehindHoldsNothing) {
  const Session rival = Session::open(root, {.ttl = kTtl}).or_throw();
  const std::vector<std::function<Result<std::optional<Lock>>()>> tries = {
      [&] { return Mutex(rival, "locks/m").try_lock(); },  //
      [&] { return SharedMutex(rival, "locks/rw").try_lock_shared(); },
      [&] { return SharedMutex(rival, "locks/rw").try_lock(); },
      [&] { return Semaphore(rival, "locks/s", 1).try_acquire(); }};
  const auto leave_witness = [this](std::size_t kind) {
    Lock lock = every_kind(reader)[kind]();
    const Revision at = lock.commit_and_unlock(refused_order()).or_throw().revision;
    const KeyValue witness = root.get(lock.key() + "--0", {.revision = at}).or_throw().value();
    (void)root.put(witness.key, witness.value, {.lease = witness.lease}).or_throw();
  };
  for (std::size_t kind = 0; kind < tries.size(); ++kind) {
    leave_witness(kind);
    ASSERT_TRUE(every_kind(rival)[kind]().unlock()) << kind;
    auto taken = tries[kind]().or_throw();
    ASSERT_TRUE(taken) << kind;
    EXPECT_TRUE(taken->unlock());
  }
}

TEST_F(CommitAndUnlockInFallback, TheMarkerOfALiveHolderSurvivesATryLock) {
  Lock lock = SharedMutex(reader, "locks/rw").lock().or_throw();
  (void)lock.commit(order("1")).or_throw();
  const Session rival = Session::open(root, {.ttl = kTtl}).or_throw();
  EXPECT_FALSE(SharedMutex(rival, "locks/rw").try_lock().or_throw());
  EXPECT_FALSE(SharedMutex(rival, "locks/rw").try_lock_shared().or_throw());
  EXPECT_TRUE(root.get(lock.key() + "--0").or_throw());
}

TEST_F(CommitAndUnlock, IsResolvedIfOnlyOlderHistoryWasCompacted) {
  Lock lock = acquire();
  for (int i = 0; i < 3; ++i) (void)root.put("orders/other", "").or_throw();
  (void)root.compact(all_keys().revision).or_throw();
  lose_response();
  EXPECT_TRUE(lock.commit_and_unlock(order("1")).or_throw().succeeded);
  EXPECT_EQ(stored("1").version, 1);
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
  auto late = delay_request([stop]() mutable { stop.request_stop(); });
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

}  // namespace
}  // namespace conclave::commit_and_unlock_test
