// Queues, counters and double barriers whose responses are lost or slow, or whose requests are applied late.
#include <gtest/gtest.h>

#include <future>

#include "support/lost_response.h"
#include "support/test_wait.h"

namespace conclave::late_recipe_request_test {
namespace {

using namespace std::chrono_literals;
using testing::kDeleteOperation;
using testing::keys_become;
using testing::keys_below;
using testing::kPutOperation;

class LateRecipeRequest : public testing::LostResponse {
 protected:
  std::future<Result<Presence>> enter_async(const Session& of, int count = 2) const {
    return std::async(std::launch::async,
                      [&of, count] { return DoubleBarrier(of, "locks/d", count).enter({.timeout = 10s}); });
  }

  const Client user = through_proxy("user", {may(AuthAccess::kReadWrite, "r/"), may(AuthAccess::kReadWrite, "__r/")});
  const Session second = Session::open(root, {.ttl = kTtl}).or_throw();
};

TEST_F(LateRecipeRequest, AStoppedPopReturnsTheItemThatItHasDeleted) {
  const Queue queue(user, "r/q");
  const PriorityQueue by_priority(user, "r/p");
  queue.push("a").or_throw();
  queue.push("b").or_throw();
  by_priority.push("c", 1).or_throw();

  std::stop_source stop;
  lose_response_to(kDeleteOperation, [stop]() mutable { stop.request_stop(); });
  EXPECT_EQ(queue.pop({.stop = stop.get_token()}).or_throw(), "a");
  EXPECT_EQ(queue.pop({.stop = stop.get_token()}).error().code, Code::kCancelled);
  EXPECT_EQ(keys_below(root, "r/q/"), 1);

  stop = {};
  lose_response_to(kDeleteOperation, [stop]() mutable { stop.request_stop(); });
  EXPECT_EQ(by_priority.try_pop({.stop = stop.get_token()}).or_throw(), "c");
}

TEST_F(LateRecipeRequest, AStoppedPopDoesNotWaitForeverForItsDelete) {
  const Queue queue(user, "r/q");
  queue.push("a").or_throw();
  proxy.swallow(kDeleteOperation);
  std::stop_source stop;
  auto popping = std::async(std::launch::async, [&] { return queue.pop({.timeout = 60s, .stop = stop.get_token()}); });
  EXPECT_TRUE(testing::eventually([&] { return proxy.swallowed() > 0; }));
  stop.request_stop();
  const Error error = popping.get().error();
  EXPECT_EQ(error.code, Code::kCancelled);
  EXPECT_EQ(error.outcome, Outcome::kMayHaveHappened);
}

TEST_F(LateRecipeRequest, TheFirstAddDoesNotRecreateADeletedCounter) {
  const Counter counter(user, "r/c");
  auto late = delay_request_with(kPutOperation);
  EXPECT_EQ(counter.add(5).or_throw(), 5);
  deletion_of("r/c")();
  late.get()();
  EXPECT_EQ(counter.value().or_throw(), 0);
  EXPECT_EQ(counter.add(2).or_throw(), 2);
}

TEST_F(LateRecipeRequest, AnExtraParticipantDoesNotJoinThroughALostResponse) {
  // With access to the markers, the first request is the one that creates the key.
  const Client client =
      through_proxy("extra", {may(AuthAccess::kReadWrite, "locks/"), may(AuthAccess::kReadWrite, "__commits/")});
  const Session own = Session::open(client, {.ttl = kTtl}).or_throw();
  // The last participant has created its key, and opens the round only after the extra one has arrived.
  const auto arrive = [&](const char* key) { (void)root.put(key, "", {.lease = second.lease()}).or_throw(); };
  arrive("locks/d/waiters/1");
  arrive("locks/d/waiters/2");
  lose_response_to(kPutOperation, [&] {
    (void)root.put("locks/d/ready", "").or_throw();
    deletion_of("locks/d/waiters/2")();
  });
  const auto extra = enter_async(own).get();
  ASSERT_FALSE(extra);
  EXPECT_EQ(extra.error().code, Code::kResourceExhausted);
}

TEST_F(LateRecipeRequest, AStoppedEnterJoinsTheRoundThatHasCountedIt) {
  std::stop_source stop;
  auto stopped = std::async(std::launch::async,
                            [&] { return DoubleBarrier(session, "locks/d", 2).enter({.stop = stop.get_token()}); });
  ASSERT_TRUE(keys_become(root, "locks/d/waiters/", 1));
  std::future<Result<Presence>> other;
  (void)delay_request_with(kDeleteOperation, [&] {
    other = enter_async(second);
    other.wait();
  });
  stop.request_stop();
  const auto presence = stopped.get();
  ASSERT_TRUE(presence) << to_string(presence.error());
  EXPECT_TRUE(presence->held());
  EXPECT_TRUE(other.get());
}

TEST_F(LateRecipeRequest, ARoundFollowsOneThatWasNotCleared) {
  for (int round = 0; round < 2; ++round) {
    {
      auto first = enter_async(session);
      ASSERT_EQ(first.wait_for(100ms), std::future_status::timeout);
      const Presence last = enter_async(second).get().or_throw();
      EXPECT_TRUE(first.get());
    }
    ASSERT_TRUE(keys_become(root, "locks/d/waiters/", 0));
  }
}

}  // namespace
}  // namespace conclave::late_recipe_request_test
