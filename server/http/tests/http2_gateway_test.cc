// JSON over HTTP/2. tests/cluster/protocols/http_versions_test.py compares whole responses with those of HTTP/1.1.
#include <gmock/gmock.h>

#include "http/tests/test_grpc_client.h"
#include "http/tests/test_server.h"

namespace http {
namespace {

class Http2GatewayTest : public test::ServerTest {
 protected:
  static int32_t post(test::GrpcClient& client, std::string_view path, std::string body, bool end = true) {
    const int32_t call = client.begin(path, std::move(body), end, {{"content-type", "application/json"}});
    etcdserverpb::PutRequest request;
    request.set_key("k");
    EXPECT_EQ(client.unary(test::kPut, request).status(), "0") << "gRPC shares the connection";
    return call;
  }
};

TEST_F(Http2GatewayTest, AStreamRespondsWhileItsRequestIsOpen) {
  start();
  test::GrpcClient client(url_);
  const int32_t call = post(client, "/v3/lease/keepalive", R"({"ID":1} {"I)", false);
  ASSERT_TRUE(client.wait_until([&] { return client.answer(call).body.ends_with('\n'); }));
  client.send(call, R"(D":2} invalid {"ID":3})", /*end=*/true);
  const test::GrpcAnswer& response = client.finish(call);
  EXPECT_THAT(response.body, testing::HasSubstr(R"("ID":"2")"));
  EXPECT_EQ(std::ranges::count(response.body, '\n'), 2);
  EXPECT_EQ(response.status(), "") << "no trailers";
}

TEST_F(Http2GatewayTest, AFailureAfterTheFirstPartResetsTheStream) {
  start();
  test::GrpcClient client(url_);
  const int32_t call = post(client, "/v3/kv/txn", "{}");
  {
    UnaryCall dropped = service_.take_txn();
    dropped.reply.send_part(std::make_shared<const Encoded>(Encoded{Codec::kJson, "{"}), false);
    ASSERT_TRUE(client.wait_until([&] { return client.answer(call).body == "{"; }));
  }
  EXPECT_EQ(client.finish(call).error, NGHTTP2_INTERNAL_ERROR);
}

TEST_F(Http2GatewayTest, BodiesAreLimited) {
  start({.limits = {.request_bytes_max = 1000, .request_overhead_bytes = 0}});
  test::GrpcClient client(url_);
  for (const char* path : {"/v3/kv/put", "/v3/lease/keepalive"}) {
    const int32_t call = post(client, path, R"({"key":")" + std::string(100'000, 'A'), false);
    ASSERT_TRUE(client.wait_until([&] { return !client.answer(call).body.empty(); }));
    EXPECT_EQ(client.answer(call).header(":status"), "429") << path;
  }
  EXPECT_EQ(server_->counters().requests_bytes, 0U);
}

TEST_F(Http2GatewayTest, AStalledBodyTimesOutUnlessItIsAStream) {
  start({.limits = {.body_progress_period = std::chrono::milliseconds(100)}});
  test::GrpcClient client(url_);
  const int32_t stream = post(client, "/v3/lease/keepalive", "", false);
  const int32_t call = post(client, "/v3/kv/put", std::string(20'000, ' '), false);
  ASSERT_TRUE(client.wait_until([&] { return client.answer(call).closed; }));
  EXPECT_EQ(client.answer(call).header(":status"), "408");
  EXPECT_EQ(server_->counters().requests_bytes, 0U);
  client.send(stream, R"({"ID":1})", /*end=*/true);
  EXPECT_THAT(client.finish(stream).body, testing::HasSubstr(R"("ID":"1")"));
}

TEST_F(Http2GatewayTest, AnUnwantedBodyIsAwaitedForALimitedTime) {
  start({.limits = {.body_progress_period = std::chrono::milliseconds(100)}});
  test::GrpcClient client(url_);
  for (const auto& [method, status] : {std::pair("POST", "404"), std::pair("OPTIONS", "200")}) {
    const int32_t call = client.begin("/v3/none", "{", false,
                                      {{":method", method}, {"content-type", "text/plain"}, {"content-length", "2"}});
    ASSERT_TRUE(client.wait_until([&] { return client.answer(call).closed; }));
    EXPECT_EQ(client.answer(call).header(":status"), status);
    EXPECT_EQ(client.answer(call).error, NGHTTP2_NO_ERROR);
  }
}

TEST_F(Http2GatewayTest, ABodyMustHaveItsDeclaredLength) {
  start();
  test::GrpcClient client(url_);
  for (const std::string length : {"13", "14", "15", "14x", ""}) {
    const int32_t call = client.begin("/v3/kv/put", R"({"key":"YQ=="})", true,
                                      {{"content-type", "text/plain"}, {"content-length", length}});
    EXPECT_EQ(client.finish(call).header(":status"), length == "14" ? "200" : "400") << length;
  }
}

TEST_F(Http2GatewayTest, ATargetCannotAddResponseHeaders) {
  start();
  test::GrpcClient client(url_);
  const test::GrpcAnswer& response = client.finish(post(client, "//version?a\r\nx-added: 1", ""));
  EXPECT_EQ(response.header(":status"), "400");
  EXPECT_EQ(response.header("x-added"), "");
}

TEST_F(Http2GatewayTest, UnreadRedirectsAreLimited) {
  start();
  test::GrpcClient client(url_, /*reads=*/false);
  std::vector<std::string> statuses;
  for (int i = 0; i < 40; ++i) {
    const int32_t call =
        client.begin("//" + std::string(20'000, '&'), "", true, {{":method", "GET"}, {"content-type", "text/plain"}});
    ASSERT_TRUE(client.wait_until([&] { return !client.answer(call).headers.empty(); }));
    statuses.push_back(client.answer(call).header(":status"));
  }
  EXPECT_EQ(statuses.front(), "307");
  EXPECT_EQ(statuses.back(), "429");
}

TEST_F(Http2GatewayTest, AStreamThatRequiresALeaderEndsWithoutOne) {
  const auto leader = std::make_shared<std::atomic<bool>>(true);
  start({.has_leader = [leader] { return leader->load(); }, .leaderless_max = std::chrono::milliseconds(10)});
  test::GrpcClient client(url_);
  const int32_t call = client.begin("/v3/lease/keepalive", R"({"ID":1})", false,
                                    {{"content-type", "application/json"}, {"grpc-metadata-hasleader", "true"}});
  ASSERT_TRUE(client.wait_until([&] { return !client.answer(call).body.empty(); }));
  *leader = false;
  ASSERT_TRUE(client.wait_until([&] { return std::ranges::count(client.answer(call).body, '\n') == 2; }));
  EXPECT_THAT(client.answer(call).body, testing::HasSubstr(R"({"error":{"code":14,"message":"etcdserver: no leader")"));
}

}  // namespace
}  // namespace http
