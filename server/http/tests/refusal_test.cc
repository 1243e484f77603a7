// How a server that refuses its clients makes them use another one.
#include <gtest/gtest.h>

#include <atomic>
#include <chrono>
#include <string>

#include "api/rpc.pb.h"
#include "http/tests/test_grpc_client.h"
#include "http/tests/test_server.h"

namespace http {
namespace {

class RefusalTest : public test::ServerTest {
 protected:
  static constexpr const char* kUnary = "/test.Refusing/Unary";
  static constexpr const char* kStream = "/test.Refusing/Stream";
  static constexpr const char* kTxn = "/etcdserverpb.KV/Txn";
  static constexpr const char* kPatroni = "User-Agent: Patroni/3.0.2 Python/3.15.1 Linux\r\n";

  void SetUp() override {
    const Message* empty = &etcdserverpb::StatusRequest::default_instance();
    service_.router.unary({kUnary, {"/v3/unary"}, empty, [this](UnaryCall&& call) {
                             call.reply.mark_repeatable_elsewhere();
                             call.reply.fail(code_, "stalled");
                           }});
    service_.router.stream(
        {kStream, {"/v3/stream"}, empty, [this](const StreamStart&) -> Result<std::unique_ptr<StreamHandler>> {
           return fail(code_, "stalled");
         }});
    start({.refuses_clients = [this] { return refusing_.load(); }});
  }

  static std::string empty_message() { return test::framed(std::string_view()); }
  static test::GrpcClient::Headers java() { return {{"user-agent", "app grpc-java-netty/1.75.0"}}; }

  std::atomic<bool> refusing_ = true;
  std::atomic<Code> code_ = Code::kUnavailable;
};

TEST_F(RefusalTest, AnHttp1ClientGetsTheErrorAndNeedsANewConnection) {
  for (const char* path : {"/v3/unary", "/v3/stream"}) {
    test::Client client(url_);
    client.post(path, "{}");
    const test::Response response = client.response().value_or(test::Response());
    EXPECT_EQ(response.status, 503) << path;
    EXPECT_TRUE(response.body.contains("stalled")) << response.body;
    EXPECT_EQ(response.header("Connection"), "close");
    EXPECT_TRUE(client.closed());
  }
}

TEST_F(RefusalTest, PatroniGetsEarlierResponsesAndThenAConnectionError) {
  for (const char* path : {"/v3/unary", "/v3/stream"}) {
    test::Client client(url_);
    client.post("/v3/kv/txn", "{}", kPatroni);
    UnaryCall write = service_.take_txn();
    client.post(path, "{}", kPatroni);
    write.reply.send_now(etcdserverpb::TxnResponse());
    EXPECT_EQ(client.response().value_or(test::Response()).status, 200) << path;
    EXPECT_FALSE(client.response());
    EXPECT_TRUE(client.closed());
  }
}

TEST_F(RefusalTest, CallsAndStreamsInFlightOutlastTheGoaway) {
  for (const char* method : {kUnary, kStream}) {
    test::GrpcClient client(url_);
    const int32_t keepalive = client.begin(test::kKeepAlive, empty_message(), /*end=*/false);
    const int32_t txn = client.begin(kTxn, empty_message());
    UnaryCall write = service_.take_txn();
    EXPECT_EQ(client.finish(client.begin(method, empty_message())).message(), "stalled");
    EXPECT_TRUE(client.going_away());
    for (size_t renewals = 2; renewals <= 3; ++renewals) {  // the second one follows the final GOAWAY
      client.send(keepalive, empty_message());
      EXPECT_TRUE(client.has_messages(keepalive, renewals));
    }
    write.reply.send_now(etcdserverpb::TxnResponse());
    EXPECT_EQ(client.finish(txn).status(), "0");
    client.send(keepalive, "", /*end=*/true);
    EXPECT_EQ(client.finish(keepalive).status(), "0");
    EXPECT_TRUE(client.closed());
  }
}

TEST_F(RefusalTest, AShutdownEndsTheStreamsThatOutlastedTheGoaway) {
  test::GrpcClient client(url_);
  const int32_t keepalive = client.begin(test::kKeepAlive, empty_message(), /*end=*/false);
  client.finish(client.begin(kUnary, empty_message()));
  server_->stop(std::chrono::milliseconds(0));
  EXPECT_EQ(client.finish(keepalive).message(), "etcdserver: server stopped");
}

TEST_F(RefusalTest, GrpcJavaGetsARefusedStreamOnlyIfItMayRepeatTheCall) {
  for (const char* method : {kUnary, kStream}) {
    test::GrpcClient client(url_);
    const int32_t txn = client.begin(kTxn, empty_message(), /*end=*/true, java());
    UnaryCall write = service_.take_txn();
    const test::GrpcAnswer refused = client.finish(client.begin(method, empty_message(), /*end=*/true, java()));
    EXPECT_EQ(refused.error, NGHTTP2_REFUSED_STREAM) << method;
    EXPECT_TRUE(refused.headers.empty());
    EXPECT_TRUE(client.going_away());
    write.reply.fail(Code::kUnavailable, "etcdserver: request timed out");
    EXPECT_EQ(client.finish(txn).message(), "etcdserver: request timed out");
    EXPECT_TRUE(client.closed());
  }
}

TEST_F(RefusalTest, OtherErrorsKeepTheConnection) {
  code_ = Code::kPermissionDenied;
  test::Client json(url_);
  json.post("/v3/unary", "{}", kPatroni);
  EXPECT_EQ(json.response().value_or(test::Response()).status, 403);
  json.post("/v3/kv/compaction", "{}", kPatroni);  // Unavailable, but not marked
  EXPECT_EQ(json.response().value_or(test::Response()).status, 503);
  json.get("/health");
  EXPECT_TRUE(json.response());

  test::GrpcClient grpc(url_);
  for (const char* method : {kUnary, kStream}) {
    EXPECT_EQ(grpc.finish(grpc.begin(method, empty_message(), /*end=*/true, java())).status(), "7");
  }
  code_ = Code::kUnavailable;
  refusing_ = false;
  EXPECT_EQ(grpc.finish(grpc.begin(kStream, empty_message(), /*end=*/true, java())).status(), "14");
  EXPECT_FALSE(grpc.going_away());
}

TEST_F(RefusalTest, ANewHttp2ConnectionBecomesReadyLate) {
  const auto began = std::chrono::steady_clock::now();
  test::Client client(url_);
  client.send(std::string(test::kPreface) + test::frame(NGHTTP2_SETTINGS, 0, 0, ""));
  const std::string header = client.text(9).value_or(std::string(9, '\0'));
  EXPECT_EQ(header[3], NGHTTP2_SETTINGS);
  EXPECT_GE(std::chrono::steady_clock::now() - began, kHttp2PrefaceDelay);
}

}  // namespace
}  // namespace http
