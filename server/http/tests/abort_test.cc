// An aborted stream sends nothing more, in every protocol.
#include <gtest/gtest.h>

#include "http/tests/test_grpc_client.h"
#include "http/tests/test_server.h"

namespace http {
namespace {

class AbortTest : public test::ServerTest {
 protected:
  static constexpr size_t kBacklog = 300;  // 30 MB, far more than the sockets hold

  // Aborts watches whose clients are not reading, after a finish() that alone would deliver the backlog.
  void abort_with_backlog() {
    etcdserverpb::WatchResponse response;
    response.set_cancel_reason(std::string(100'000, 'x'));
    for (size_t i = 0; i < kBacklog; ++i) service_.publish(response);
    service_.finish_watches({});
    service_.abort_watches({Code::kPermissionDenied, "refused"});
    service_.abort_watches({Code::kUnavailable, "only the first error counts"});
    response.set_cancel_reason("later");
    service_.publish(response);
  }
};

TEST_F(AbortTest, Http1) {
  start();
  test::Client client(url_);
  client.post("/v3/watch", R"({"create_request":{"key":"YQ=="}})");
  ASSERT_TRUE(service_.journal.wait_for("create a"));
  abort_with_backlog();
  const test::Response response = client.response().value();
  EXPECT_LT(response.chunks.size(), kBacklog);
  EXPECT_EQ(response.body.find("later"), std::string::npos);
  EXPECT_TRUE(response.body.ends_with("{\"error\":{\"code\":7,\"message\":\"refused\"}}\n"));
}

TEST_F(AbortTest, Grpc) {
  start();
  test::GrpcClient client(url_);
  etcdserverpb::WatchRequest request;
  request.mutable_create_request()->set_key("a");
  const int32_t call = client.begin(test::kWatch, test::framed(request), /*end=*/false);
  ASSERT_TRUE(client.has_messages(call, 1));
  abort_with_backlog();
  const test::GrpcAnswer& response = client.finish(call);
  EXPECT_LT(response.messages().size(), kBacklog);
  EXPECT_EQ(response.body.find("later"), std::string::npos);
  EXPECT_EQ(response.status(), "7");
  EXPECT_EQ(response.message(), "refused");
}

TEST_F(AbortTest, JsonOverHttp2IsResetWithinAMessage) {
  start();
  test::GrpcClient client(url_);
  const int32_t call = client.begin("/v3/watch", R"({"create_request":{"key":"YQ=="}})", /*end=*/true,
                                    {{"content-type", "application/json"}});
  ASSERT_TRUE(client.wait_until([&] { return !client.answer(call).body.empty(); }));
  const std::string piece = R"({"result":{"events":[)";
  service_.publish_piece({.bytes = piece, .bytes_to_follow = 100});
  ASSERT_TRUE(client.wait_until([&] { return client.answer(call).body.ends_with(piece); }));
  service_.abort_watches({Code::kUnavailable, "refused"});
  EXPECT_EQ(client.finish(call).error, NGHTTP2_INTERNAL_ERROR);
  EXPECT_TRUE(client.answer(call).body.ends_with(piece));
}

}  // namespace
}  // namespace http
