// A slow call is awaited, and a silent one is repeated.
#include <gtest/gtest.h>

#include <atomic>
#include <string>
#include <thread>

#include "client/core.h"
#include "conclave/counter.h"
#include "sdk/cpp/tests/faults/scripted_proxy.h"

namespace conclave::testing::scripted {
namespace {

using namespace std::chrono_literals;

// Each number's first request is refused after its copy was sent, and the copy finds the number used up.
TEST(SlowCommit, ReportsTheRefusalOfItsFirstAttempt) {
  std::string refused;
  const ScriptedProxy proxy([&](const std::string& request) {
    if (request.starts_with("POST /v3/once/abandon")) {
      std::string body = written(request).body;
      return Response{200, body.erase(body.find(R"(,"response_put")")) + "}"};
    }
    if (!request.starts_with("POST /v3/once/write")) return Response{200, kRegistered};
    const bool repeated = refused == request;
    refused = request;
    std::this_thread::sleep_for(repeated ? 300ms : 1300ms);
    if (repeated)
      return Response{409, R"({"code":10,"message":"etcdserver: the write was refused or abandoned earlier"})"};
    return Response{404, R"({"code":5,"message":"etcdserver: requested lease not found"})"};
  });
  const auto put = proxy.client().put("k", "v", {.call = {.timeout = 60s}});
  ASSERT_FALSE(put);
  EXPECT_EQ(put.error().detail.cause, ErrorCause::kLeaseNotFound);
  EXPECT_EQ(put.error().outcome, Outcome::kNeverWorks);
}

// The response comes only after the member's share of the timeout, a third.
TEST(SlowCommit, IsAwaitedInsteadOfRepeatedOnEachMember) {
  std::atomic<int> writes = 0;
  const auto script = [&](const std::string& request) {
    if (!request.starts_with("POST /v3/once/write")) return Response{200, kRegistered};
    ++writes;
    std::this_thread::sleep_for(2500ms);
    return written(request);
  };
  const ScriptedProxy first(script);
  const ScriptedProxy second(script);
  const ScriptedProxy third(script);
  const Client client = Client::open({.endpoints = {first.url(), second.url(), third.url()}}).or_throw();
  internal::Access::core(client).tuning().call_quiet = 1h;  // these proxies cannot respond to a probe meanwhile
  EXPECT_TRUE(client.put("k", "v"));
  EXPECT_EQ(writes, 1);
}

TEST(SlowCommit, OfALargeValueGetsNoCompetingCopy) {
  std::atomic<int> writes = 0;
  const ScriptedProxy proxy([&](const std::string& request) {
    if (!request.starts_with("POST /v3/once/write")) return Response{200, kRegistered};
    if (++writes == 1) std::this_thread::sleep_for(1500ms);
    return written(request);
  });
  std::atomic<int> attempts = 0;
  ClientOptions options{.endpoints = {proxy.url()}, .call_timeout = 60s};
  options.on_call = [&](const CallReport& report) { attempts = report.attempts; };
  EXPECT_TRUE(Client::open(options).or_throw().put("k", std::string(1 << 20, 'v')));
  EXPECT_EQ(attempts, 1);
}

TEST(SilentConnection, DoesNotLoseTheOutcomeOfALargeWrite) {
  for (const int endpoints : {1, 2}) {
    std::atomic<int> writes = 0;
    const auto script = [&](const std::string& request) {
      if (request.starts_with("POST /v3/maintenance/status")) return Response{200, R"({"header":{},"leader":"1"})"};
      if (!request.starts_with("POST /v3/once/write")) return Response{200, kRegistered};
      return ++writes == 1 ? Response{} : written(request);
    };
    const ScriptedProxy first(script);
    const ScriptedProxy second(script);
    ClientOptions options{.endpoints = {first.url()}};
    if (endpoints == 2) options.endpoints.push_back(second.url());
    EXPECT_TRUE(Client::open(options).or_throw().put("k", std::string(400'000, 'v'))) << endpoints;
    EXPECT_EQ(writes, 2) << endpoints;
  }
}

Response over_two_seconds(Response response) {
  response.slow_bytes = 100;
  response.body.append(response.slow_bytes, ' ');
  return response;
}

TEST(SlowResponse, ToAWriteGetsACopyOnlyIfItStalls) {
  for (const bool stalls : {false, true}) {
    std::atomic<int> writes = 0;
    const ScriptedProxy proxy([&](const std::string& request) {
      if (!request.starts_with("POST /v3/once/write")) return Response{200, kRegistered};
      if (++writes > 1) return written(request);
      Response first = over_two_seconds(written(request));
      first.stalls = stalls;
      return first;
    });
    std::atomic<int> attempts = 0;
    ClientOptions options{.endpoints = {proxy.url()}};
    options.on_call = [&](const CallReport& report) { attempts = report.attempts; };
    EXPECT_TRUE(Client::open(options).or_throw().put("k", "v"));
    EXPECT_EQ(attempts, stalls ? 2 : 1);
  }
}

TEST(SlowResponse, ToARecipeMayTakeLongerThanTheDefaultTimeout) {
  std::atomic<int> reads = 0;
  const ScriptedProxy proxy([&](const std::string& request) {
    if (!request.starts_with("POST /v3/kv/range")) return Response{200, kRegistered};
    ++reads;
    return over_two_seconds({200, R"({"header":{"revision":"5"}})"});
  });
  const Client client = Client::open({.endpoints = {proxy.url()}, .call_timeout = 900ms}).or_throw();
  EXPECT_TRUE(Counter(client, "counter").value({.timeout = 10s}));
  EXPECT_EQ(reads, 1);
}

}  // namespace
}  // namespace conclave::testing::scripted
