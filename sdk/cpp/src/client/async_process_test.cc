#include <gtest/gtest.h>

#include <chrono>
#include <future>
#include <string>
#include <utility>
#include <vector>

#include "client/calls/admission.h"
#include "conclave/async.h"
#include "support/test_files.h"
#include "support/test_server.h"

namespace conclave::async_test {
namespace {

using namespace std::chrono_literals;
using testing::TestServer;

TEST(Async, NeedsNoThreadForEachCall) {
  constexpr int kCalls = 3 * static_cast<int>(internal::kApplicationCalls.slots);
  TestServer server;
  const Client client = server.client();
  (void)client.put("k", "v").or_throw();
  (void)get_async(client, "k").get().or_throw();
  server.pause();
  const auto before = testing::count_threads();
  std::vector<std::future<Result<PutResult>>> puts;
  for (int i = 0; i < kCalls; ++i)
    puts.push_back(put_async(client, "a/" + std::to_string(i), "v", {.call = {.timeout = 60s}}));
  EXPECT_LE(testing::count_threads(), before + 4);  // those of the transport, which are made when needed
  server.resume();
  for (auto& put : puts) (void)put.get().or_throw();
  EXPECT_EQ(range_async(client, {.key = "a/", .prefix = true}).get().or_throw().count, kCalls);
  EXPECT_EQ(remove_async(client, "a/", {.prefix = true}).get().or_throw().deleted, kCalls);
  auto done = commit_async(client, Txn().when(compare::missing("a/1")).then(op::put("a/1", "new"))).get();
  EXPECT_TRUE(std::move(done).or_throw().succeeded);
}

TEST(Async, FuturesAreNotLimitedLikeHandlers) {
  TestServer server;
  const Client client = server.client();
  EXPECT_EQ(get_async(client, "").get().error().code, Code::kInvalidArgument);
  server.pause();
  std::stop_source stop;
  std::vector<std::future<Result<std::optional<KeyValue>>>> gets(65536 + 1);
  for (auto& get : gets) get = get_async(client, "k", {.call = {.timeout = 600s, .stop = stop.get_token()}});
  stop.request_stop();
  for (auto& get : gets) ASSERT_EQ(get.get().error().code, Code::kCancelled);
  server.resume();
}

TEST(Async, AnswersWhatIsStoppedLateOrClosed) {
  TestServer server;
  Client client = server.client();
  (void)client.put("k", "v").or_throw();
  server.pause();
  std::stop_source stop;
  std::vector<std::future<Result<std::optional<KeyValue>>>> stopped;
  std::vector<std::future<Result<std::optional<KeyValue>>>> closed;
  auto late = get_async(client, "k", {.call = {.timeout = 200ms}});
  for (std::size_t i = 0; i < internal::kApplicationCalls.slots; ++i) {  // more than can be under way
    stopped.push_back(get_async(client, "k", {.call = {.timeout = 60s, .stop = stop.get_token()}}));
    closed.push_back(get_async(client, "k", {.call = {.timeout = 60s}}));
  }
  EXPECT_EQ(late.get().error().code, Code::kDeadlineExceeded);
  stop.request_stop();
  for (auto& one : stopped) EXPECT_EQ(one.get().error().code, Code::kCancelled);
  (void)client.close({.timeout = 100ms});
  for (auto& one : closed) EXPECT_EQ(one.get().error().code, Code::kFailedPrecondition);
  EXPECT_EQ(get_async(client, "k").get().error().code, Code::kFailedPrecondition);
  server.resume();
}

}  // namespace
}  // namespace conclave::async_test
