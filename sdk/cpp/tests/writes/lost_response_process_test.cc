// Commits and pushes whose request or response is lost or delayed at a chosen moment.
#include <gtest/gtest.h>

#include <random>

#include "conclave/conclave.h"
#include "conclave/text.h"
#include "fallback/applied_txn.h"
#include "runtime/blocking.h"
#include "session/lease_requests.h"
#include "support/lost_response.h"
#include "support/random_txn.h"
#include "support/test_wait.h"

namespace conclave::lost_response_test {
namespace {

using namespace std::chrono_literals;
using testing::kPayload;
using testing::LostResponse;
using LostResponseInFallback = testing::InFallback<LostResponse>;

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
  expect_commit_after_abandoned_one(lock, testing::exactly_once());
}

TEST_F(LostResponseInFallback, AnotherClientsWriteToTheLockKeyIsNotMistakenForTheCommit) {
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

class ConcurrentCommitInFallback : public LostResponseInFallback {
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

TEST_F(ConcurrentCommitInFallback, OvertakesAStalledOneAndIsAppliedOnce) {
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

TEST_F(ConcurrentCommitInFallback, IsResolvedAfterAnAbandonedOneAndAfterTheLeaseHasEnded) {
  const Lock lock = Mutex(permitted, "locks/m").lock().or_throw();
  const std::jthread stalled = stalled_commit(lock);
  expect_commit_after_abandoned_one(lock, false);

  lose_response([&] { revoke_lease(root, permitted.lease()).or_throw(); });
  EXPECT_TRUE(lock.commit(order("3")).or_throw().succeeded);
  EXPECT_EQ(stored("3").version, 1);
}

TEST_F(ConcurrentCommitInFallback, WaitsItsTurnWithoutPermissionForSpareMarkers) {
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

TEST_F(LostResponseInFallback, ASharedMutexKeepsItsPlaceAndLeavesNoMarker) {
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
  const std::string stalled = "locks/rw/write/" + internal::lease_name(session.lease()) + "-9999";
  for (const std::string& key : {stalled, stalled + "--0"})
    (void)root.put(key, "", {.lease = session.lease()}).or_throw();
  EXPECT_EQ(mutex.lock({.timeout = 300ms}).error().code, Code::kDeadlineExceeded);
  deletion_of(stalled)();
  const Lock lock = mutex.lock({.timeout = 20s}).or_throw();
  EXPECT_TRUE(lock.commit(order("1")));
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

TEST_F(LostResponseInFallback, APushIsAppliedOnceAfterAnotherProducerDeletedTheReceipts) {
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

TEST_F(LostResponseInFallback, APushWithoutReceiptsIsConfirmedButNeverRepeated) {
  const Queue writer(through_proxy("writer", {may(AuthAccess::kWrite, "q/")}), "q");
  const Queue reader(through_proxy("reader", {may(AuthAccess::kReadWrite, "q/")}), "q");
  const Queue consumer(root, "q");
  const auto pop = [&] { EXPECT_EQ(consumer.try_pop().or_throw(), kPayload); };
  lose_response();
  writer.push(kPayload).or_throw();
  EXPECT_EQ(root.range({.key = "q/", .prefix = true}).or_throw().kvs.at(0).version, 1);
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

TEST(RebuiltResponse, EqualsTheResponseOfTheServer) {
  const testing::TestServer server;
  const Client client = Client::open({.endpoints = {server.endpoint()}, .key_prefix = "p/"}).or_throw();
  int compared = 0;
  for (unsigned seed = 0; seed < 400; ++seed) {
    std::mt19937 random(seed);
    const Txn txn =
        Txn().then(op::txn(testing::random_txn(random, testing::RevisionCompares::kSome)), op::put("marker", ""));
    const auto actual = client.commit(txn);
    if (!actual && actual.error().code == Code::kInvalidArgument) continue;  // writes one key twice
    const auto rebuilt = run_blocking(rebuild_response(internal::Access::core(client), txn, "marker", actual->revision,
                                                       internal::Limit()))
                             .or_throw();
    ASSERT_EQ(testing::describe(rebuilt, true), testing::describe(*actual, true)) << "seed " << seed;
    ++compared;
  }
  EXPECT_GT(compared, 200);
}

}  // namespace
}  // namespace conclave::lost_response_test
