// Responses that come from an HTTP proxy instead of a member.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <atomic>
#include <string>
#include <thread>
#include <vector>

#include "client/login.h"
#include "conclave/lease.h"
#include "conclave/mutex.h"
#include "conclave/queue.h"
#include "conclave/watch.h"
#include "sdk/cpp/tests/faults/scripted_proxy.h"
#include "session/session_core.h"
#include "session/session_source.h"
#include "support/test_log.h"
#include "support/test_server.h"
#include "support/test_wait.h"

namespace conclave {
namespace {

using namespace std::chrono_literals;
using namespace testing::scripted;
using testing::eventually;
using ::testing::HasSubstr;
using testing::LogCounter;

constexpr const char* kMaintenance = R"({"status":"maintenance"})";
// Valid as the response to a lease grant and to a transaction.
constexpr const char* kGranted = R"({"header":{"revision":"5"},"TTL":"600","succeeded":true})";

TEST(ProxyReply, WithoutHeaderIsAnError) {
  for (const char* body : {kMaintenance, "{}", "[]", R"({"header":"x"})", R"({"result":{}})", "<html>"}) {
    const ScriptedProxy proxy(200, body);
    const Error unregistered = proxy.client().put("k", "v", {.call = {.timeout = 100ms}}).error();
    EXPECT_EQ(unregistered.outcome, Outcome::kNothingHappened) << body;
    const testing::ForcedFallback fallback;
    const Client client = proxy.client();
    EXPECT_FALSE(client.get("k", {.call = {.timeout = 100ms}})) << body;
    const auto put = client.put("k", "v", {.call = {.timeout = 30s}});
    ASSERT_FALSE(put) << body;
    EXPECT_EQ(put.error().code, Code::kUnavailable);
    EXPECT_EQ(put.error().outcome, Outcome::kMayHaveHappened);
    EXPECT_THAT(put.error().message, HasSubstr(body));
    EXPECT_EQ(client.state(), ConnectionState::kConnecting);
  }
}

TEST(ProxyReply, RejectionIsFinalAndQuotesTheBody) {
  for (const auto& [status, code] :
       {std::pair{401, Code::kUnauthenticated}, {403, Code::kPermissionDenied}, {413, Code::kInvalidArgument}}) {
    const ScriptedProxy proxy(status, "blocked by rule 7");
    const Client client = proxy.client();
    const auto put = client.put("k", "v");
    const auto get = client.get("k");
    const auto batch = Watch::open(client, {.key = "k"}).or_throw().next({.timeout = 5s});
    ASSERT_FALSE(put || get || batch);
    for (const Error& error : {put.error(), get.error(), batch.error()}) {
      EXPECT_EQ(error.code, code);
      EXPECT_EQ(error.outcome, Outcome::kNeverWorks);
      EXPECT_THAT(error.message, HasSubstr("blocked by rule 7"));
    }
    ASSERT_EQ(proxy.requests(), 5);  // two requests show that the put's rejection concerns all routes
    EXPECT_EQ(client.state(), ConnectionState::kConnecting);
  }
}

TEST(ProxyReply, ForAnUnknownRouteConfirmsNeitherARevocationNorAPush) {
  const testing::ForcedFallback fallback;
  std::atomic<int> puts = 0;
  const ScriptedProxy proxy([&puts](const std::string& request) {
    if (request.starts_with("POST /v3/kv/put") && ++puts == 1) return Response{502, "down"};
    if (puts == 0) return Response{403, R"({"code":7,"message":"etcdserver: permission denied"})"};  // for receipts
    return Response{404, R"({"code":5,"message":"Not Found"})"};
  });
  const Client client = proxy.client();
  const Status pushed = Queue(client, "q").push("order", {.timeout = 60s});
  ASSERT_FALSE(pushed);
  EXPECT_EQ(pushed.error().outcome, Outcome::kMayHaveHappened);
  const Status revoked = revoke_lease(client, LeaseId{7}, {.timeout = 60s});
  ASSERT_FALSE(revoked);
  EXPECT_EQ(revoked.error().code, Code::kUnimplemented);
}

TEST(ProxyReply, QuotedBodyIsShortAndPrintable) {
  const ScriptedProxy proxy(403, "a\r\n\x1b[2J\xff" + std::string(100000, 'b'));
  const auto put = proxy.client().put("k", "v");
  ASSERT_FALSE(put);
  EXPECT_THAT(put.error().message, HasSubstr("a ?[2J?bbb"));
  EXPECT_LT(put.error().message.size(), 400u);
}

TEST(ProxyReply, DoesNotCountAsConnected) {
  for (const auto& [status, login] : {std::pair{502, ""}, {200, ""}, {403, ""}, {403, "app"}}) {
    const ScriptedProxy proxy(status, kMaintenance);
    const Client client = Client::open({.endpoints = {proxy.url()}, .user = login, .password = login}).or_throw();
    internal::Access::core(client).tuning().member_check = 20ms;
    EXPECT_FALSE(client.put("k", "v"));
    EXPECT_TRUE(eventually([&] { return proxy.requests() >= 4; })) << "the endpoint is no longer probed";
    ASSERT_EQ(client.state(), ConnectionState::kConnecting) << status;
  }
}

// The responses of a member with exactly-once writes.
TEST(ProxyReply, ToTheRegistrationAloneSelectsTheFallback) {
  for (const int status : {200, 302, 401, 403, 404, kCloseConnection, 502, 503}) {
    const ScriptedProxy proxy([status](const std::string& request) {
      return request.starts_with("POST /v3/once/") ? Response{status, "no such backend"} : Response{200, kGranted};
    });
    EXPECT_TRUE(proxy.client().put("k", "v")) << status;
  }
}

TEST(ProxyReply, ThatLacksAllRoutesForAMomentDoesNotSelectTheFallback) {
  std::atomic<int> requests = 0;
  std::atomic<int> plain = 0;
  const ScriptedProxy proxy([&](const std::string& request) {
    if (request.starts_with("GET")) return Response{200, "{}"};
    plain += request.starts_with("POST /v3/kv/put") ? 1 : 0;
    if (const int number = ++requests; number >= 2 && number < 7) return Response{number == 2 ? 502 : 404, "down"};
    const bool writes = request.starts_with("POST /v3/once/write") || request.starts_with("POST /v3/once/abandon");
    return writes ? written(request) : Response{200, kRegistered};
  });
  EXPECT_TRUE(proxy.client().put("k", "v", {.call = {.timeout = 60s}}));
  EXPECT_EQ(plain, 0);
}

TEST(ProxyReply, ToAllButTheKeyRoutesSelectsTheFallback) {
  for (const Response& refusal :
       {Response{403, "denied"}, Response{404, "none"}, Response{404, R"({"code":5,"message":"no such route"})"}}) {
    const ScriptedProxy proxy([&](const std::string& request) {
      return request.starts_with("POST /v3/kv/") ? Response{200, kGranted} : refusal;
    });
    EXPECT_TRUE(proxy.client().put("k", "v")) << refusal.body;
  }
}

TEST(ProxyReply, OfEverySecondBackendDoesNotSelectTheFallback) {
  std::atomic<int> requests = 0;
  const ScriptedProxy proxy([&](const std::string& request) {
    if (request.starts_with("GET")) return Response{200, "{}"};
    if (++requests % 2 == 1) return Response{502, "down"};
    return request.starts_with("POST /v3/once/write") ? written(request) : Response{200, kRegistered};
  });
  const Client client = proxy.client();
  EXPECT_TRUE(client.put("k", "v", {.call = {.timeout = 60s}}));
  EXPECT_TRUE(internal::Access::core(client).identity().supported());
}

TEST(SlowLogin, IsRepeatedWithoutBlamingItsMember) {
  std::atomic<int> logins = 0;
  const auto script = [&](const std::string& request) {
    if (request.starts_with("GET /health")) return Response{200, R"({"health":"true"})"};
    if (request.starts_with("POST /v3/maintenance/status"))
      return Response{200, R"({"header":{"member_id":"1","revision":"5"},"leader":"1"})"};
    if (request.starts_with("POST /v3/auth/authenticate") && ++logins == 1) return Response{};
    return Response{200, kGranted};
  };
  const ScriptedProxy first(script);
  const ScriptedProxy second(script);
  const Client client =
      Client::open({.endpoints = {first.url(), second.url()}, .user = "app", .password = "x"}).or_throw();
  internal::Access::core(client).tuning().probe = 2s;
  const auto put = client.put("k", "v", {.call = {.timeout = 300ms}});
  ASSERT_FALSE(put);
  EXPECT_EQ(put.error().message, "cannot log in: timed out");
  EXPECT_EQ(put.error().outcome, Outcome::kNothingHappened);
  EXPECT_TRUE(client.get("k", {.call = {.timeout = 30s}}));
  EXPECT_EQ(logins, 2);
  EXPECT_EQ(internal::Access::core(client).endpoints().failing(), 0U);
}

TEST(SlowLogin, LimitsTheWaitingRequests) {
  const ScriptedProxy proxy(0, "");
  std::atomic<int> refused = 0;
  const Client client = Client::open({.endpoints = {proxy.url()}, .user = "app", .password = "x"}).or_throw();
  for (std::size_t i = 0; i < internal::Login::kWaitingMax + 3; ++i)
    internal::Access::core(client).login()->get(false, [&](const auto& answer) { refused += answer.refusal ? 1 : 0; });
  EXPECT_GE(refused, 3);
  EXPECT_LT(refused, 10);  // the client's own probes may be waiting too
}

TEST(ProxyReply, ToAKeepaliveDoesNotEndTheSession) {
  const ScriptedProxy proxy([](const std::string& request) {
    return Response{200, request.starts_with("POST /v3/lease/keepalive") ? kMaintenance : kGranted};
  });
  const Session session = Session::open(proxy.client(), {.ttl = 600s}).or_throw();
  internal::Access::source(session)->first()->check_now();
  EXPECT_TRUE(eventually([&] { return proxy.requests() >= 3; }));
  EXPECT_TRUE(session.held());
}

TEST(ProxyReply, BackgroundUnlockOutlastsARejection) {
  std::atomic<int> deletes = 0;
  const ScriptedProxy proxy([&](const std::string& request) {
    const bool rejected = request.find("request_delete_range") != std::string::npos && ++deletes < 3;
    return rejected ? Response{403, "blocked"} : Response{200, kGranted};
  });
  const Session session = Session::open(proxy.client(), {.ttl = 600s}).or_throw();
  ASSERT_TRUE(Mutex(session, "m").try_lock().or_throw());
  EXPECT_TRUE(eventually([&] { return deletes == 3; }));
}

TEST(ProxyReply, WatchThatIsNeverConfirmedIsLoggedOnce) {
  for (const auto& [status, text] : {std::pair{0, "proxy_buffering off"}, {200, kMaintenance}, {502, kMaintenance}}) {
    std::atomic<int> streams = 0;
    const ScriptedProxy proxy([&, response = Response{status, kMaintenance}](const std::string& request) {
      streams += request.starts_with("POST /v3/watch") ? 1 : 0;
      return response;
    });
    const LogCounter log(text);
    const Client client = Client::open({.endpoints = {proxy.url()}, .log = log.sink()}).or_throw();
    internal::Access::core(client).tuning().watch_create = 1h;
    const Watch watch = Watch::open(client, {.key = "k"}).or_throw();
    for (int count = 1; count <= 4; ++count) {
      ASSERT_TRUE(eventually([&] { return streams >= count; })) << status;
      if (status == 0) internal::move_clock(1h);
    }
    EXPECT_TRUE(eventually([&] { return log.count() > 0; }));
    ASSERT_EQ(log.count(), 1) << status;
    const Status ready = watch.wait_ready({.timeout = 1ms});
    ASSERT_FALSE(ready);
    EXPECT_NE(ready.error().message.find(text), std::string::npos) << ready.error().message;
  }
}

// Independent of how the server under test classifies transactions: etcd needs the range.
TEST(ProxiedRequest, CompareOnlyTxnCarriesALinearizableRange) {
  std::atomic<int> linearizable = 0;
  const ScriptedProxy proxy([&](const std::string& request) {
    if (request.find("request_range") != std::string::npos && request.find("serializable") == std::string::npos)
      ++linearizable;
    return Response{200, kGranted};
  });
  EXPECT_TRUE(proxy.client().commit(Txn().when(compare::exists("k"))));
  EXPECT_EQ(linearizable, 1);
}

}  // namespace
}  // namespace conclave
