// POST /v3/kv/batch, and the SDK's use of it.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <functional>
#include <future>
#include <sstream>
#include <string>
#include <vector>

#include "conclave/async.h"
#include "conclave/maintenance.h"
#include "support/test_auth.h"
#include "support/test_proxy.h"
#include "support/test_server.h"
#include "support/test_wait.h"

namespace conclave::batching_test {
namespace {

using namespace std::chrono_literals;
using ::testing::Each;
using ::testing::ElementsAre;
using testing::eventually;
using ::testing::HasSubstr;
using testing::TestProxy;
using testing::TestServer;
using testing::TestServerOptions;

constexpr int kCalls = 60;

CallOptions patient() { return {.timeout = 60s}; }

TestServerOptions conclave_server() { return {.program = testing::built_server()}; }

std::string metrics_of(const TestServer& server) {
  return Maintenance::open(server.options(), server.endpoint()).or_throw().fetch("/metrics").or_throw().body;
}

// With the client's token, if it has one.
internal::HttpReply post_batch(const Client& client, const std::string& calls) {
  std::promise<internal::HttpReply> reply;
  const auto exchange = internal::Access::core(client).endpoints().member(0)->post(
      internal::method::kBatch, R"({"calls":[)" + calls + "]}", true,
      [&reply](internal::HttpReply received) { reply.set_value(std::move(received)); });
  return reply.get_future().get();
}

std::vector<std::string> lines_of(const internal::HttpReply& reply) {
  std::vector<std::string> lines;
  std::istringstream body(reply.body);
  for (std::string line; std::getline(body, line);) lines.push_back(line);
  return lines;
}

std::string repeated(const std::string& call, int count) {
  std::string calls = call;
  for (int i = 1; i < count; ++i) calls += "," + call;
  return calls;
}

constexpr const char* kPutA = R"({"request_put":{"key":"YQ==","value":"MQ=="}})";
constexpr const char* kGetB = R"({"request_range":{"key":"Yg=="}})";

TEST(BatchRoute, GivesEachCallItsOwnOutcomeAndCountsIt) {
  const TestServer server(conclave_server());
  const Client client = server.client();
  (void)client.put("b", "2").or_throw();
  const auto reply = post_batch(client, std::string(kPutA) + R"(,{"request_put":{"key":"Yw==","lease":"5"}},)" + kGetB +
                                            R"(,{"request_delete_range":{"key":"eA=="}},{"request_txn":{}})");
  EXPECT_EQ(reply.status, 200);
  EXPECT_THAT(lines_of(reply), ElementsAre(R"({"responses":5})", HasSubstr(R"("revision":"3")"),
                                           R"({"code":5,"message":"etcdserver: requested lease not found"})",
                                           HasSubstr(R"("value":"Mg==")"), HasSubstr(R"({"header":)"),
                                           HasSubstr(R"("succeeded":true)")));
  const std::string put = R"(grpc_method="Put",grpc_service="etcdserverpb.KV",grpc_type="unary"} )";
  EXPECT_THAT(metrics_of(server), HasSubstr("grpc_server_started_total{" + put + "2\n"));
  EXPECT_THAT(metrics_of(server), HasSubstr(R"(grpc_code="NotFound",)" + put + "1\n"));
}

TEST(BatchRoute, RunsNothingOfAnInvalidBatch) {
  const TestServer server(conclave_server());
  const Client client = server.client();
  EXPECT_THAT(post_batch(client, std::string(kPutA) + ",{}").body, HasSubstr("call 2 of the batch has no request"));
  EXPECT_THAT(post_batch(client, repeated(kPutA, 129)).body, HasSubstr("at most 128 calls"));
  EXPECT_FALSE(client.get("a").or_throw());
  EXPECT_EQ(post_batch(client, "").body, "{\"responses\":0}\n");
}

TEST(BatchRoute, AuthorizesEachCall) {
  const testing::AuthServer auth(testing::built_server());
  testing::add_user(auth.root, "reader", {{.range = {.key = "b"}}});
  const Client reader = Client::open(auth.options("reader")).or_throw();
  const std::string calls = std::string(kPutA) + "," + kGetB;
  EXPECT_THAT(lines_of(post_batch(reader, calls)),
              ElementsAre(R"({"responses":2})", HasSubstr("permission denied"), HasSubstr(R"({"header":)")));
  EXPECT_THAT(lines_of(post_batch(auth.server.client(), calls)),
              ElementsAre(R"({"responses":2})", HasSubstr("user name is empty"), HasSubstr("user name is empty")));
  EXPECT_FALSE(auth.root.get("a").or_throw());
}

TEST(BatchRoute, LeavesOutLargeReadsButNoWrite) {
  const TestServer server(conclave_server());
  const Client client = server.client();
  for (const char* key : {"b", "c", "d"}) (void)client.put(key, std::string(300'000, 'x')).or_throw();
  for (const char* read : {kGetB, R"({"request_range":{"key":"Yg==","range_end":"eg=="}})",
                           R"({"request_txn":{"success":[{"request_range":{"key":"Yg=="}}]}})"}) {
    const auto lines = lines_of(post_batch(client, repeated(read, 100)));
    ASSERT_EQ(lines.size(), 101U);
    EXPECT_THAT(std::vector(lines.begin() + 1, lines.end()), Each(R"({"resend":true})"));
  }
  const auto lines =
      lines_of(post_batch(client, std::string(kGetB) + R"(,{"request_delete_range":{"key":"Yw==","prev_kv":true}})"));
  ASSERT_EQ(lines.size(), 3U);
  EXPECT_GT(lines[2].size(), 400'000U);
}

// A client behind a proxy that has found out whether its server accepts batches.
class Batching : public ::testing::Test {
 protected:
  void open(TestServerOptions options = conclave_server()) {
    server_.emplace(std::move(options));
    proxy_.emplace(server_->port());
    client_ = Client::open({.endpoints = {proxy_->endpoint()}, .quiet = true}).or_throw();
    for (int round = 0; round < 3; ++round) {
      server_->pause();
      auto puts = start_puts("warm/");
      auto gets = start_gets("warm/");
      server_->resume();
      for (auto& put : puts) (void)put.get().or_throw();
      for (auto& get : gets) (void)get.get().or_throw();
    }
  }

  // The client runs at most 64 asynchronous calls at once, so that half of these reach each lane.
  std::vector<std::future<Result<PutResult>>> start_puts(const std::string& prefix, int count = kCalls / 2) {
    std::vector<std::future<Result<PutResult>>> puts;
    puts.reserve(static_cast<std::size_t>(count));
    for (int i = 0; i < count; ++i)
      puts.push_back(put_async(*client_, prefix + std::to_string(i), std::to_string(i), {.call = patient()}));
    return puts;
  }

  std::vector<std::future<Result<std::optional<KeyValue>>>> start_gets(const std::string& prefix) {
    std::vector<std::future<Result<std::optional<KeyValue>>>> gets;
    gets.reserve(kCalls / 2);
    for (int i = 0; i < kCalls / 2; ++i)
      gets.push_back(get_async(*client_, prefix + std::to_string(i), {.call = patient()}));
    return gets;
  }

  // Keeps four requests in flight, so that all later writes are queued.
  void occupy_write_lane() {
    proxy_->swallow(base64_encode("stalled"));
    for (int i = 0; i < 4; ++i) stalled_.push_back(put_async(*client_, "stalled", "", {.call = patient()}));
    ASSERT_TRUE(eventually([&] { return proxy_->swallowed() == 4; }));
  }

  // Starts puts until `intercepted` is set. How many share a request depends on the scheduler.
  template <class Check>
  void put_until(const std::atomic<bool>& intercepted, Check check) {
    for (int round = 0; round < 100 && !intercepted; ++round) {
      const std::string prefix = std::to_string(round) + "/";
      auto puts = start_puts(prefix);
      for (std::size_t i = 0; i < puts.size(); ++i) {
        const auto result = puts[i].get();
        check(result, server_->client().get(prefix + std::to_string(i)).or_throw());
      }
    }
    ASSERT_TRUE(intercepted);
  }

  // Whether concurrent calls share a request depends on the scheduler.
  void repeat_until_batched(const std::function<void()>& calls) {
    const int before = proxy_->batches();
    for (int round = 0; round < 100 && proxy_->batches() == before; ++round) calls();
    ASSERT_GT(proxy_->batches(), before);
  }

  void put_numbers(const std::string& prefix) {
    for (auto& put : start_puts(prefix, 10 * kCalls)) (void)put.get().or_throw();
  }

  void expect_numbers(const std::string& prefix) {
    server_->pause();
    auto gets = start_gets(prefix);
    server_->resume();
    for (std::size_t i = 0; i < gets.size(); ++i) {
      const KeyValue kv = gets[i].get().or_throw().value_or(KeyValue());
      EXPECT_EQ(kv.value, std::to_string(i));
      EXPECT_EQ(kv.version, 1);
    }
  }

  std::optional<TestServer> server_;
  std::optional<TestProxy> proxy_;
  std::optional<Client> client_;
  std::vector<std::future<Result<PutResult>>> stalled_;
};

TEST_F(Batching, GivesEachCallItsOwnResult) {
  open();
  std::string prefix;
  repeat_until_batched([&] { put_numbers(prefix += "k/"); });
  repeat_until_batched([&] { expect_numbers(prefix); });
}

TEST_F(Batching, IsNotUsedOnEtcd) {
  open({.program = CONCLAVE_ETCD});
  put_numbers("k/");
  expect_numbers("k/");
  EXPECT_EQ(proxy_->batches(), 0);
}

TEST_F(Batching, ReadsLargeValuesAlone) {
  open();
  const std::string value(100'000, 'x');
  for (int i = 0; i < kCalls / 2; ++i) (void)client_->put("large/" + std::to_string(i), value).or_throw();
  repeat_until_batched([&] {
    server_->pause();
    auto gets = start_gets("large/");
    server_->resume();
    for (auto& get : gets) EXPECT_TRUE(get.get().or_throw().value_or(KeyValue()).value == value);
  });
}

TEST_F(Batching, ALostResponseLeavesNoOutcomeUnknown) {
  open();
  occupy_write_lane();
  std::atomic<bool> intercepted = false;
  proxy_->intercept("\"calls\"", [&](const TestProxy::Deliver& deliver) {
    deliver();
    intercepted = true;
  });
  put_until(intercepted, [](const Result<PutResult>& result, const std::optional<KeyValue>& stored) {
    ASSERT_TRUE(result && stored);
    EXPECT_EQ(stored.value_or(KeyValue()).version, 1);
    EXPECT_EQ(stored.value_or(KeyValue()).mod_revision, result->revision);
  });
}

TEST_F(Batching, ALostResponseRepeatsNoWriteOfTheFallback) {
  const testing::ForcedFallback fallback;
  open();
  occupy_write_lane();
  std::atomic<bool> intercepted = false;
  proxy_->intercept("\"calls\"", [&](const TestProxy::Deliver& deliver) {
    deliver();
    intercepted = true;
  });
  int uncertain = 0;
  put_until(intercepted, [&](const Result<PutResult>& result, const std::optional<KeyValue>& stored) {
    EXPECT_EQ(stored.value_or(KeyValue()).version, 1);
    if (result) return;
    EXPECT_EQ(result.error().outcome, Outcome::kMayHaveHappened);
    ++uncertain;
  });
  EXPECT_GE(uncertain, 2);
}

TEST_F(Batching, SendsCallsAloneIfTheServerNoLongerKnowsTheRoute) {
  open();
  occupy_write_lane();
  proxy_->rewrite("/v3/kv/batch", "/v3/kv/other");
  for (int round = 0; round < 100 && proxy_->rewritten() == 0; ++round)
    for (auto& put : start_puts(std::to_string(round) + "/")) EXPECT_TRUE(put.get());
  EXPECT_GT(proxy_->rewritten(), 0);
}

// Puts of the keys "0" to "3" that share a batch.
class BatchedPuts : public Batching {
 protected:
  void SetUp() override {
    open();
    occupy_write_lane();
    repeat_until_batched([&] {
      for (auto& put : start_puts("warm/")) (void)put.get().or_throw();
    });
    batches_before_ = proxy_->batches();
  }

  internal::Core& core() { return internal::Access::core(*client_); }

  // Batches are sent by a timer, so none leaves while `action` runs.
  void on_timer_thread(std::chrono::milliseconds delay, const std::function<void()>& action) {
    const auto task = std::make_shared<std::packaged_task<void()>>(action);
    auto ended = task->get_future();
    core().loop().at(internal::after(delay), [task] { (*task)(); });
    ended.get();
  }

  void queue_puts() {
    for (int i = 0; i < 4; ++i) {
      const auto reply = std::make_shared<std::promise<internal::HttpReply>>();
      replies_.push_back(reply->get_future());
      const internal::Request put{.method = internal::method::kPut,
                                  .body = R"({"key":")" + base64_encode(std::to_string(i)) + "\"}",
                                  .effect = internal::Effect::kOnce,
                                  .batchable = true};
      puts_.push_back(
          core().batching().post(0, put, [reply](internal::HttpReply got) { reply->set_value(std::move(got)); }));
    }
  }

  void expect_one_batch_with_the_last_two() {
    for (const std::size_t i : {2U, 3U}) {
      ASSERT_EQ(replies_[i].wait_for(60s), std::future_status::ready);
      const KeyValue kv = server_->client().get(std::to_string(i)).or_throw().value_or(KeyValue());
      EXPECT_EQ(kv.version, 1);
      EXPECT_THAT(replies_[i].get().body, HasSubstr(R"("revision":")" + std::to_string(number(kv.mod_revision))));
    }
    EXPECT_EQ(proxy_->batches(), batches_before_ + 1);
  }

  int batches_before_ = 0;
  std::vector<std::shared_ptr<internal::Exchange>> puts_;
  std::vector<std::future<internal::HttpReply>> replies_;
};

TEST_F(BatchedPuts, ACallCanBeWithdrawnFromTheQueueAndFromAnUnsentBatch) {
  proxy_->stall_connects(true);
  core().endpoints().member(0)->forget_idle();
  on_timer_thread(0ms, [&] {
    queue_puts();
    EXPECT_TRUE(puts_[0]->cancel_unsent());
  });
  on_timer_thread(10ms, [&] { EXPECT_TRUE(puts_[1]->cancel_unsent()); });  // timers run in order
  proxy_->stall_connects(false);
  expect_one_batch_with_the_last_two();
  for (const char* key : {"0", "1"}) EXPECT_FALSE(server_->client().get(key).or_throw());
}

TEST_F(BatchedPuts, CancelingASentCallAffectsNoOther) {
  server_->pause();
  on_timer_thread(0ms, [&] { queue_puts(); });
  EXPECT_TRUE(eventually([&] { return proxy_->batches() > batches_before_; }));
  EXPECT_FALSE(puts_[0]->cancel_unsent());
  EXPECT_TRUE(puts_[0]->cancel());
  server_->resume();
  expect_one_batch_with_the_last_two();
  EXPECT_THROW((void)replies_[0].get(), std::future_error);  // its handler was dropped
}

}  // namespace
}  // namespace conclave::batching_test
