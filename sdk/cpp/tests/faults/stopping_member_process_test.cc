// A member that stops gracefully refuses new connections, including probes, while it completes the calls in flight.
#include <gtest/gtest.h>

#include <chrono>
#include <future>

#include "client/core.h"
#include "conclave/client.h"
#include "support/test_proxy.h"
#include "support/test_server.h"
#include "support/test_wait.h"

namespace conclave::stopping_member_test {
namespace {

using namespace std::chrono_literals;
using internal::Access;
using testing::eventually;

// Two endpoints of one server. The server is paused with a put in flight through the first, which then stops listening.
class StoppingMember : public ::testing::Test {
 protected:
  std::future<Result<PutResult>> put_during_stop(std::chrono::milliseconds probe) {
    Access::core(client_).tuning().probe = probe;
    Access::core(client_).endpoints().good(0);
    server_.pause();
    auto put = std::async(std::launch::async, [this] { return client_.put("k", "v", {.call = {.timeout = 60s}}); });
    EXPECT_TRUE(eventually([&] { return first_.puts() == 1; }));
    first_.stop_listening();
    return put;
  }

  testing::TestServer server_;
  testing::TestProxy first_{server_.port()};
  Client client_ = Client::open({.endpoints = {first_.endpoint(), server_.endpoint()}}).or_throw();
};

using StoppingMemberInFallback = testing::InFallback<StoppingMember>;

TEST_F(StoppingMember, IsLeftAtOnceByAWriteThatCanBeRepeated) {
  (void)client_.del("k").or_throw();  // registers
  // The probe is due after this time, and a copy, which would take its place, after twice as long.
  Access::core(client_).tuning().call_quiet = 2s;
  auto put = put_during_stop(20s);
  EXPECT_TRUE(eventually([&] { return Access::core(client_).endpoints().failing() != 0; }));
  server_.resume();
  EXPECT_TRUE(put.get());
  EXPECT_EQ(client_.get("k").or_throw().value_or(KeyValue()).version, 1);
}

TEST_F(StoppingMemberInFallback, CompletesAWriteAlthoughItRefusesProbes) {
  auto put = put_during_stop(20s);
  EXPECT_EQ(put.wait_for(3 * Access::core(client_).tuning().call_quiet), std::future_status::timeout);
  server_.resume();
  const auto result = put.get();
  ASSERT_TRUE(result) << to_string(result.error());
  EXPECT_EQ(client_.get("k").or_throw().value().version, 1);
}

TEST_F(StoppingMemberInFallback, IsLeftBeforeTheDeadlineIfItNeverResponds) {
  const auto result = put_during_stop(100ms).get();
  server_.resume();
  ASSERT_FALSE(result);
  EXPECT_EQ(result.error().code, Code::kUnavailable);
  EXPECT_EQ(result.error().outcome, Outcome::kMayHaveHappened);
}

}  // namespace
}  // namespace conclave::stopping_member_test
