// A partial request message must make progress, in every protocol. A stream may be idle between messages.
#include <gtest/gtest.h>

#include <sstream>

#include "http/tests/test_grpc_client.h"
#include "http/tests/test_server.h"

namespace http {
namespace {

using namespace std::chrono_literals;

class StalledMessageTest : public test::ServerTest {
 protected:
  static constexpr auto kPeriod = 400ms;
  static constexpr size_t kLarge = 600'000;
  static constexpr size_t kScarceBudget = 1'000'000;  // one large message takes more than half of it
  static constexpr const char* kStalled = "the request was not processed because its message arrived too slowly";

  void start_with_budget(size_t bytes = Limits().requests_bytes_max) {
    start({.limits = {.body_progress_period = kPeriod, .requests_bytes_max = bytes}});
  }
  static std::string watch_of(size_t key_bytes) {
    etcdserverpb::WatchRequest request;
    request.mutable_create_request()->set_key(std::string(key_bytes, 'k'));
    return test::framed(request);
  }
  static std::string partial_grpc() { return watch_of(2'000'000).substr(0, kLarge); }
  static std::string partial_json() { return R"({"create_request":{"key":")" + std::string(kLarge, 'A'); }
  static int32_t begin_json(test::GrpcClient& client, std::string_view path, std::string body, bool end = false) {
    return client.begin(path, std::move(body), end, {{"content-type", "application/json"}});
  }
  static std::string as_chunk(std::string_view data) {
    std::ostringstream chunk;
    chunk << std::hex << data.size() << "\r\n" << data << "\r\n";
    return chunk.str();
  }
  static void begin_chunked(test::Client& client, std::string_view path, std::string_view data) {
    client.send("POST " + std::string(path) + " HTTP/1.1\r\nHost: x\r\nTransfer-Encoding: chunked\r\n\r\n");
    client.send(as_chunk(data));
  }
  // Calls `step` until `done` holds. False: not within five seconds.
  static bool repeat(const std::function<void()>& step, const std::function<bool()>& done) {
    const auto end = std::chrono::steady_clock::now() + 5s;
    while (!done() && std::chrono::steady_clock::now() < end) step();
    return done();
  }
  uint64_t held() const { return server_->counters().requests_bytes; }
  bool becomes(const std::function<bool()>& done) {
    return repeat([] { std::this_thread::sleep_for(1ms); }, done);
  }
  void fill_watch_output() {
    etcdserverpb::WatchResponse response;
    response.set_cancel_reason(std::string(1'000'000, 'x'));
    for (int i = 0; i < 10; ++i) service_.publish(response);
  }
};

TEST_F(StalledMessageTest, GrpcCallsEndAndReleaseTheBudget) {
  start_with_budget(2'000'000);
  test::GrpcClient client(url_);
  std::vector<int32_t> calls;
  for (const char* path : {test::kWatch, test::kKeepAlive, test::kPut}) {
    calls.push_back(client.begin(path, partial_grpc(), false));
  }
  calls.push_back(client.begin(test::kWatch, std::string(2, '\0'), false));  // within the length prefix
  for (const int32_t call : calls) {
    ASSERT_EQ(client.finish(call).status(), "14");
    EXPECT_EQ(client.answer(call).message(), kStalled);
  }
  EXPECT_EQ(service_.journal.count("cancel"), 2);
  etcdserverpb::PutRequest put;
  put.set_key(std::string(1'000'000, 'k'));
  EXPECT_EQ(test::GrpcClient(url_).unary(test::kPut, put).status(), "0");
}

TEST_F(StalledMessageTest, JsonStreamsEnd) {
  start_with_budget();
  for (const char* path : {"/v3/watch", "/v3/lease/keepalive"}) {
    test::Client http1(url_);
    begin_chunked(http1, path, partial_json());
    test::GrpcClient http2(url_);
    EXPECT_NE(http2.finish(begin_json(http2, path, partial_json())).body.find(kStalled), std::string::npos);
    const auto response = http1.response();
    ASSERT_TRUE(response);
    EXPECT_EQ(response->status, 503);
    EXPECT_NE(response->body.find(kStalled), std::string::npos);
  }
  EXPECT_TRUE(becomes([&] { return held() == 0; }));
}

TEST_F(StalledMessageTest, ATrickleDoesNotKeepScarceMemory) {
  start_with_budget(kScarceBudget);
  const std::string drop(1024, 'A');
  for (const std::string path : {test::kWatch, "/v3/watch", "/v3/kv/put"}) {
    test::GrpcClient client(url_);
    const int32_t call =
        path == test::kWatch ? client.begin(path, partial_grpc(), false) : begin_json(client, path, partial_json());
    const auto trickle = [&] {
      client.send(call, drop);
      client.pass(kPeriod / 5);
    };
    ASSERT_TRUE(repeat(trickle, [&] { return client.answer(call).closed; })) << path;
  }
  for (const auto& [path, status] : {std::pair("/v3/watch", 503), std::pair("/v3/kv/put", 408)}) {
    test::Client client(url_);
    begin_chunked(client, path, partial_json());
    bool answered = false;
    const auto trickle = [&] {
      answered = !client.quiet(kPeriod / 5);
      if (!answered) client.send(as_chunk(drop));
    };
    ASSERT_TRUE(repeat(trickle, [&] { return answered; })) << path;
    EXPECT_EQ(client.response().value().status, status);
  }
}

TEST_F(StalledMessageTest, ASlowSenderFinishesWhileMemoryIsPlentiful) {
  start({.limits = {.body_progress_period = 1s}});
  test::GrpcClient client(url_);
  const std::string message = watch_of(kLarge + size_t{50} * 1024);
  const int32_t call = client.begin(test::kWatch, message.substr(0, kLarge), false);
  for (size_t sent = kLarge; sent < message.size(); sent += 1024) {
    client.send(call, message.substr(sent, 1024));
    client.pass(50ms);
  }
  EXPECT_TRUE(client.has_messages(call, 1));
}

TEST_F(StalledMessageTest, StreamsStayOpenBetweenMessages) {
  start_with_budget();
  const std::string json = "{\"create_request\":{}}\n" + std::string(kLarge, ' ');
  test::Client http1(url_);
  begin_chunked(http1, "/v3/watch", json);
  test::GrpcClient http2(url_);
  const int32_t grpc_call = http2.begin(test::kWatch, watch_of(1), false);
  const int32_t json_call = begin_json(http2, "/v3/watch", json);
  const int32_t unused_call = http2.begin(test::kWatch, "", false);
  ASSERT_TRUE(http2.wait_until([&] { return http2.unsent(json_call) == 0; }));
  http2.pass(3 * kPeriod);
  EXPECT_TRUE(becomes([&] { return held() == 0; })) << "white space is not kept";
  http1.send(as_chunk(R"({"create_request":{"key":"aw=="}})"));
  http2.send(json_call, R"({"create_request":{"key":"aw=="}})");
  http2.send(grpc_call, watch_of(1));
  http2.send(unused_call, watch_of(1));
  EXPECT_TRUE(repeat([&] { http2.pass(1ms); }, [&] { return service_.journal.count("create k") == 5; }));
  EXPECT_EQ(service_.journal.count("cancel"), 0);
}

TEST_F(StalledMessageTest, AHalfCloseDiscardsThePartialMessage) {
  start();
  test::GrpcClient http2(url_);
  const int32_t grpc_call = http2.begin(test::kWatch, partial_grpc());
  const int32_t json_call = begin_json(http2, "/v3/watch", partial_json(), /*end=*/true);
  ASSERT_TRUE(http2.wait_until([&] { return http2.unsent(grpc_call) + http2.unsent(json_call) == 0; }));
  test::Client http1(url_);
  http1.post("/v3/watch", partial_json());
  ASSERT_TRUE(repeat([&] { http2.pass(1ms); }, [&] { return service_.journal.count("half-close") == 3; }));
  EXPECT_TRUE(becomes([&] { return held() == 0; }));
  EXPECT_EQ(service_.journal.count("cancel"), 0);
}

TEST_F(StalledMessageTest, UnreadResponsesExcuseAStreamUntilMemoryIsScarce) {
  start_with_budget(kScarceBudget);
  test::GrpcClient client(url_, /*reads=*/false);
  const int32_t call = client.begin(test::kWatch, watch_of(1), false);
  ASSERT_TRUE(client.has_messages(call, 1));
  fill_watch_output();
  ASSERT_TRUE(client.wait_until([&] { return client.answer(call).body.size() > 1000; }));
  client.send(call, partial_grpc().substr(0, 200'000));
  client.pass(3 * kPeriod);
  EXPECT_EQ(service_.journal.count("cancel"), 0);

  test::Client other(url_);
  other.post("/v3/kv/txn", R"({"compare":[{"key":")" + std::string(kLarge, 'A') + R"("}]})");
  EXPECT_TRUE(service_.journal.wait_for("cancel"));
  service_.take_txn().reply.send(std::make_unique<etcdserverpb::TxnResponse>());
  EXPECT_TRUE(becomes([&] { return held() == 0; }));
}

}  // namespace
}  // namespace http
