// A stream that ends at one of the member's limits gets Unavailable, in every protocol.
#include <gtest/gtest.h>

#include "http/io/stream.h"
#include "http/tests/test_grpc_client.h"
#include "http/tests/test_server.h"

namespace http {
namespace {

class OverloadTest : public test::ServerTest {
 protected:
  static constexpr const char* kJsonWatch = R"({"create_request":{"key":"YQ=="}})";
  static constexpr const char* kJsonError = "{\"error\":{\"code\":14,\"message\":\"etcdserver: too many requests\"}}\n";

  void SetUp() override { start({.limits = {.requests_bytes_max = 100'000}}); }
  static std::string watch_of(std::string key) {
    etcdserverpb::WatchRequest request;
    request.mutable_create_request()->set_key(std::move(key));
    return test::framed(request);
  }
  // An incomplete message that exceeds the memory for requests.
  static std::string crowding_message() { return watch_of(std::string(200'000, 'x')).substr(0, 150'000); }
  static void expect_unavailable(const test::GrpcAnswer& answer) {
    EXPECT_EQ(answer.status(), "14");
    EXPECT_EQ(answer.message(), kErrorTooManyRequests);
  }
  void overload_watches() { service_.finish_watches(fail(Code::kResourceExhausted, kErrorTooManyRequests)); }
};

TEST_F(OverloadTest, Http1) {
  test::Client client(url_);
  client.post("/v3/watch", kJsonWatch);
  ASSERT_TRUE(service_.journal.wait_for("create a"));
  overload_watches();
  EXPECT_TRUE(client.response().value().body.ends_with(kJsonError));
}

TEST_F(OverloadTest, JsonOverHttp2) {
  test::GrpcClient client(url_);
  const int32_t call = client.begin("/v3/watch", kJsonWatch, /*end=*/true, {{"content-type", "application/json"}});
  ASSERT_TRUE(client.wait_until([&] { return !client.answer(call).body.empty(); }));
  overload_watches();
  EXPECT_TRUE(client.finish(call).body.ends_with(kJsonError));
}

TEST_F(OverloadTest, GrpcErrorIsDelayed) {
  test::GrpcClient client(url_);
  const int32_t call = client.begin(test::kWatch, watch_of("a"), /*end=*/false);
  ASSERT_TRUE(client.has_messages(call, 1));
  const auto before = std::chrono::steady_clock::now();
  overload_watches();
  expect_unavailable(client.finish(call));
  EXPECT_GE(std::chrono::steady_clock::now() - before, std::chrono::seconds(1));
}

TEST_F(OverloadTest, MessagesBeyondTheMemoryForRequests) {
  for (const char* method : {test::kWatch, test::kKeepAlive}) {
    test::GrpcClient client(url_);
    expect_unavailable(client.finish(client.begin(method, crowding_message(), /*end=*/false)));
    EXPECT_EQ(server_->counters().requests_bytes, 0U);
  }
}

TEST_F(OverloadTest, OtherExhaustionIsFinal) {
  test::GrpcClient client(url_);
  const int32_t call = client.begin(test::kWatch, watch_of("a"), /*end=*/false);
  ASSERT_TRUE(client.has_messages(call, 1));
  service_.finish_watches(fail(Code::kResourceExhausted, "grpc: received message larger than max"));
  EXPECT_EQ(client.finish(call).status(), "8");
}

TEST_F(OverloadTest, CancelledAndStoppedWhileDelayed) {
  test::GrpcClient client(url_);
  const int32_t cancelled = client.begin(test::kWatch, watch_of("a"), /*end=*/false);
  const int32_t stopped = client.begin(test::kWatch, watch_of("b"), /*end=*/false);
  ASSERT_TRUE(client.has_messages(cancelled, 1) && client.has_messages(stopped, 1));
  overload_watches();
  ASSERT_TRUE(client.wait_until([this] { return server_->counters().streams_open == 0; }));
  client.reset(cancelled);
  const std::jthread stopper([this] { server_->stop(std::chrono::milliseconds(0)); });
  expect_unavailable(client.finish(stopped));
}

}  // namespace
}  // namespace http
