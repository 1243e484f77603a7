// Plain writes and recipes on a cluster with exactly-once writes, with requests and responses lost at chosen moments.
#include <gtest/gtest.h>

#include <random>
#include <thread>

#include "client/calls/kv_tasks.h"
#include "client/core.h"
#include "conclave/testing.h"
#include "lock/fenced_writer.h"
#include "runtime/blocking.h"
#include "support/lost_response.h"
#include "support/random_txn.h"
#include "support/test_wait.h"

namespace conclave::exactly_once_test {
namespace {

using namespace std::chrono_literals;
using testing::kPayload;
using testing::kPutOperation;

constexpr const char* kAbandonRoute = "/v3/once/abandon";
// More than a member stores with a result.
std::string large_value() { return std::string(3000, 'v'); }

class ExactlyOnce : public testing::LostResponse {
 protected:
  ExactlyOnce()
      : LostResponse(testing::built_server(), {"--max-response-bytes=1048576", "--max-request-bytes=500000"}) {}

  // Starts a write with kPayload, and stops its call while the request is held back.
  template <class Write>
  Deliver abandoned(const Write& write, const std::string& text = base64_encode(kPayload)) {
    std::stop_source stop;
    auto late = delay_request_with(text, [stop]() mutable { stop.request_stop(); });
    EXPECT_EQ(write(CallOptions{.stop = stop.get_token()}).error().outcome, Outcome::kMayHaveHappened);
    return late.get();
  }
  Deliver abandoned_put(const std::string& id) {
    return abandoned([&](const CallOptions& call) { return user.put("orders/" + id, kPayload, {.call = call}); });
  }
  std::vector<AuthPermission> everything() const { return {may(AuthAccess::kReadWrite, "")}; }
  // Deleting a user ends its identities, as an eviction or a restore does.
  void forget_user() const {
    secured.admin.delete_user("user").or_throw();
    secured.admin.add_user("user", "user-password").or_throw();
    secured.admin.grant_role("user", "user").or_throw();
  }

  const Client user = through_proxy("user", everything());
};

TEST_F(ExactlyOnce, RepeatsEveryKindOfWriteAndReturnsItsFirstResult) {
  const auto overwrite = [&] { (void)root.put("orders/1", "other").or_throw(); };
  overwrite();
  lose_response(overwrite);
  const PutResult put = user.put("orders/1", kPayload, {.prev_kv = true}).or_throw();
  EXPECT_EQ(put.previous.value_or(KeyValue()).version, 1);
  EXPECT_EQ(number(put.revision), number(stored("1").mod_revision) - 1);
  EXPECT_EQ(stored("1").version, 3);

  lose_response();
  EXPECT_TRUE(user.commit(order("1").when(compare::version("orders/1") == 3)).or_throw().succeeded);
  EXPECT_EQ(stored("1").version, 4);

  lose_response_to(testing::kDeleteOperation, overwrite);
  EXPECT_EQ(user.del("orders/1").or_throw().deleted, 1);
  EXPECT_EQ(stored("1").value, "other");

  lose_response_to("request_lease_grant");
  const Lease lease = grant_lease(user, 60s).or_throw();
  lose_response_to("request_lease_revoke");
  EXPECT_TRUE(revoke_lease(user, lease.id));

  lose_response();
  EXPECT_TRUE(put_async(user, "orders/2", kPayload).get());
  EXPECT_EQ(stored("2").version, 1);
}

TEST_F(ExactlyOnce, ReportsAWriteAsOneCall) {
  std::promise<CallReport> reported;
  ClientOptions options = testing::as_user({.endpoints = {proxy.endpoint()}}, "user");
  options.on_call = [&](const CallReport& report) {
    if (!report.method.starts_with("auth/")) reported.set_value(report);
  };
  lose_response();
  (void)Client::open(options).or_throw().put("orders/1", kPayload).or_throw();
  const CallReport report = reported.get_future().get();
  EXPECT_EQ(report.method, "kv/put");
  EXPECT_EQ(report.attempts, 2);
}

TEST_F(ExactlyOnce, ReportsTheReasonOfARefusalWhoseResponseWasLost) {
  lose_response();
  const Error error = user.put("orders/1", kPayload, {.lease = LeaseId{42}}).error();
  EXPECT_EQ(error.detail.cause, ErrorCause::kLeaseNotFound);
  EXPECT_EQ(error.outcome, Outcome::kNeverWorks);
}

TEST_F(ExactlyOnce, LearnsTheOutcomeAlthoughTheRepeatLacksPermission) {
  const auto revoke = [&] { secured.admin.revoke_role("user", "user").or_throw(); };
  lose_response(revoke);
  const Revision applied_at = user.put("orders/1", kPayload).or_throw().revision;
  EXPECT_EQ(applied_at, stored("1").mod_revision);

  secured.admin.grant_role("user", "user").or_throw();
  auto late = delay_request(revoke);
  const Error error = user.put("orders/2", kPayload).error();
  EXPECT_EQ(error.code, Code::kPermissionDenied);
  EXPECT_EQ(error.outcome, Outcome::kNeverWorks);
  secured.admin.grant_role("user", "user").or_throw();
  late.get()();
  EXPECT_EQ(stored("2").version, 0);
}

TEST_F(ExactlyOnce, NeverAppliesAnAbandonedWriteAfterALaterOne) {
  proxy.swallow(kAbandonRoute);
  const Deliver late = abandoned_put("1");
  (void)user.put("orders/1", "later").or_throw();
  late();
  EXPECT_EQ(stored("1").value, "later");
}

TEST_F(ExactlyOnce, BarsAnAbandonedWriteInTheBackground) {
  const Deliver late = abandoned_put("1");
  EXPECT_TRUE(testing::eventually([&] { return !internal::Access::core(user).identity().unsettled(); }));
  late();
  EXPECT_EQ(stored("1").version, 0);
}

TEST_F(ExactlyOnce, AReleasedBarrierIsNotHeldByALateRequest) {
  const Barrier barrier(user, "barrier");
  auto background = delay_request_with(kAbandonRoute, [] {});
  const Deliver late = abandoned([&](const CallOptions& call) { return barrier.hold({.call = call}); }, kPutOperation);
  barrier.release().or_throw();
  late();
  EXPECT_FALSE(root.get("barrier").or_throw());
}

TEST_F(ExactlyOnce, AForgottenClientRegistersAgainButRepeatsNothing) {
  (void)user.put("orders/1", "").or_throw();
  forget_user();
  EXPECT_TRUE(user.put("orders/2", ""));

  lose_response([&] { forget_user(); });
  const Error error = user.put("orders/3", kPayload).error();
  EXPECT_EQ(error.detail.cause, ErrorCause::kUnknownClient);
  EXPECT_EQ(error.outcome, Outcome::kMayHaveHappened);
  EXPECT_EQ(stored("3").version, 1);
  EXPECT_TRUE(user.put("orders/4", ""));
}

TEST_F(ExactlyOnce, AForgottenClientStillGetsItsLock) {
  const Session own = Session::open(user, {.ttl = kTtl}).or_throw();
  lose_response_to(kPutOperation, [&] { forget_user(); });
  const Lock lock = Mutex(own, "locks/m").lock({.timeout = kCallTimeout}).or_throw();
  EXPECT_EQ(root.get(lock.key()).or_throw().value_or(KeyValue()).version, 1);
}

TEST_F(ExactlyOnce, SaysThatAWriteWasAppliedIfItsLargeResponseIsCompacted) {
  (void)root.put("orders/1", large_value()).or_throw();
  lose_response([&] { (void)root.compact(root.put("other", "").or_throw().revision).or_throw(); });
  const Error error = user.put("orders/1", kPayload, {.prev_kv = true}).error();
  EXPECT_EQ(error.outcome, Outcome::kMayHaveHappened);
  const std::string applied = "the write was applied at revision " + std::to_string(number(stored("1").mod_revision));
  EXPECT_TRUE(error.message.starts_with(applied)) << error.message;
  EXPECT_EQ(stored("1").version, 2);
}

TEST_F(ExactlyOnce, ReadsAResponseAboveTheServersLimitFromTheHistory) {
  const std::string value(400'000, 'v');
  for (const char* key : {"orders/1", "orders/2", "orders/3", "orders/4"}) (void)root.put(key, value).or_throw();
  proxy.rewrite_responses(R"("incomplete":true)", R"("incomplete":true)");  // only counts
  const DeleteResult deleted = user.del("orders/", {.prefix = true, .prev_kv = true}).or_throw();
  ASSERT_EQ(deleted.previous.size(), 4U);
  EXPECT_EQ(deleted.previous[3].value, value);
  EXPECT_GT(proxy.rewritten(), 0);
}

TEST_F(ExactlyOnce, InventsNoValueThatTheHistoryLacks) {
  (void)root.put("orders/large", large_value()).or_throw();
  Txn txn;
  txn.then(op::get("orders/large"), op::txn(order("1")), op::get("orders/1"), op::txn(Txn().then(op::del("orders/1"))));
  lose_response();
  const Error error = user.commit(txn).error();
  EXPECT_EQ(error.outcome, Outcome::kMayHaveHappened);
  EXPECT_TRUE(error.message.ends_with("it deleted a key that it had put")) << error.message;
}

TEST_F(ExactlyOnce, ATransactionThatChangedNothingDoesNotClaimToBeApplied) {
  for (const char* key : {"orders/1", "orders/2", "orders/3", "orders/4"})
    (void)root.put(key, std::string(400'000, 'v')).or_throw();
  const Op sorted =
      op::range({.key = "orders/", .prefix = true, .order = SortOrder::kDescend, .sort_by = SortTarget::kValue});
  const auto result = user.commit(order("1").when(compare::missing("orders/1")).otherwise(sorted));
  ASSERT_FALSE(result);
  const Error& error = result.error();
  EXPECT_EQ(error.code, Code::kResourceExhausted);
  EXPECT_EQ(error.outcome, Outcome::kNothingHappened);
}

// Each transaction runs under two prefixes, and loses its response under one of them.
TEST_F(ExactlyOnce, RebuildsTheResponseThatTheServerWouldHaveSent) {
  const auto below = [](const char* prefix, const std::string& endpoint) {
    return Client::open(testing::as_user({.endpoints = {endpoint}, .key_prefix = prefix}, "user")).or_throw();
  };
  const Client direct = below("a/", secured.server.endpoint());
  const Client losing = below("b/", proxy.endpoint());
  for (const Client* each : {&direct, &losing}) (void)each->put("large", large_value()).or_throw();
  int compared = 0;
  for (unsigned seed = 0; seed < 120; ++seed) {
    std::mt19937 random(seed);
    const Txn txn =
        Txn().then(op::get("large"), op::txn(testing::random_txn(random, testing::RevisionCompares::kNone)));
    const auto expected = direct.commit(txn);
    if (!expected || !internal::has_writes(txn)) continue;  // it writes one key twice
    lose_response_to("request_txn");
    const TxnResult rebuilt = run_blocking(commit_txn(internal::Access::core(losing), txn, internal::Effect::kOnce,
                                                      internal::Limit(), internal::Purpose::kRecipe))
                                  .or_throw()
                                  .result;
    ASSERT_EQ(testing::describe(rebuilt, false), testing::describe(*expected, false)) << "seed " << seed;
    ++compared;
  }
  EXPECT_GT(compared, 60);
}

TEST_F(ExactlyOnce, RecipesWriteNoMarkersOrReceipts) {
  const Session own = Session::open(user, {.ttl = kTtl}).or_throw();
  const Revision from{number(root.put("first", "").or_throw().revision) + 1};
  Lock lock = SharedMutex(own, "locks/rw").lock().or_throw();
  std::vector<std::jthread> threads(8);
  for (auto& thread : threads) thread = std::jthread([&] { EXPECT_TRUE(lock.commit(order("1"))); });
  threads.clear();
  (void)lock.commit_and_unlock(Txn().then(op::del("orders/1"))).or_throw();
  const Lock plain = Mutex(own, "locks/m").lock().or_throw();
  (void)plain.commit(order("1")).or_throw();
  Queue(user, "q").push("item").or_throw();
  (void)Queue(user, "q").pop().or_throw();
  (void)Counter(user, "c").add(1).or_throw();
  DoubleBarrier(own, "d", 1).enter().or_throw().leave().or_throw();
  const Revision last = root.put("last", "").or_throw().revision;

  EXPECT_EQ(root.get(plain.key()).or_throw().value_or(KeyValue()).version, 1);
  Watch watch = Watch::open(root, {.key = "", .prefix = true, .from = from}).or_throw();
  for (Revision seen{}; seen < last;) {
    const WatchBatch batch = watch.next({.timeout = kCallTimeout}).or_throw();
    for (const Event& event : batch.events)
      EXPECT_FALSE(event.kv.key.starts_with("__") || event.kv.key.ends_with("--0")) << event.kv.key;
    seen = batch.revision;
  }
}

TEST_F(ExactlyOnce, SharesQueuesAndCountersWithAClientOfTheFallback) {
  const Client fallback = [&] {
    const testing::ForcedFallback forced;
    return through_proxy("fallback", everything());
  }();
  lose_response_to(kPutOperation, [&] { EXPECT_EQ(Counter(root, "c").add(10).or_throw(), 11); });
  EXPECT_EQ(Counter(fallback, "c").add(1).or_throw(), 1);
  auto late = delay_request_with(kPutOperation, [&] { EXPECT_EQ(Counter(root, "c").add(10).or_throw(), 21); });
  EXPECT_EQ(Counter(fallback, "c").add(1).or_throw(), 22);
  late.get()();
  EXPECT_EQ(Counter(root, "c").value().or_throw(), 22);

  const PriorityQueue ours(root, "q");
  const PriorityQueue theirs(fallback, "q");
  (void)delay_request([&] { ours.push("first", 1).or_throw(); });
  theirs.push(kPayload, 1).or_throw();
  (void)delay_request_with(testing::kDeleteOperation, [&] { EXPECT_EQ(ours.pop().or_throw(), "first"); });
  EXPECT_EQ(theirs.pop().or_throw(), kPayload);
}

// Without the repeat after 1 s, the write would wait for half of its timeout.
TEST_F(ExactlyOnce, RepeatsAWriteOnANewConnectionIfItsMemberRespondsToProbes) {
  testing::TestProxy second(secured.server.port());
  const ClientOptions options{.endpoints = {proxy.endpoint(), second.endpoint()}, .call_timeout = 1h};
  const Client both = Client::open(testing::as_user(options, "user")).or_throw();
  (void)both.put("orders/1", "").or_throw();
  testing::TestProxy& used = both.status().or_throw().endpoint == proxy.endpoint() ? proxy : second;
  used.swallow(base64_encode(kPayload));
  auto put = put_async(both, "orders/1", kPayload);
  ASSERT_EQ(put.wait_for(kCallTimeout), std::future_status::ready);
  EXPECT_TRUE(put.get());
  EXPECT_EQ(stored("1").version, 2);
}

TEST_F(ExactlyOnce, UsesTheFallbackBehindAProxyWithoutTheRoutes) {
  proxy.rewrite("/v3/once/", "/v3/none/");
  EXPECT_TRUE(user.put("orders/1", ""));
  lose_response();
  EXPECT_EQ(user.put("orders/2", kPayload).error().outcome, Outcome::kMayHaveHappened);
  EXPECT_TRUE(client.put("orders/3", ""));  // had registered before

  proxy.rewrite("", "");
  testing::Clock::advance(1min);
  lose_response();
  EXPECT_TRUE(user.put("orders/4", kPayload));
  EXPECT_EQ(stored("4").version, 1);
}

}  // namespace
}  // namespace conclave::exactly_once_test
