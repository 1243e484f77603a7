// How a server ends: whom it lets finish, and what it tells the others.
#include <gtest/gtest.h>

#include <atomic>
#include <thread>

#include "api/rpc.pb.h"
#include "http/tests/test_grpc_client.h"
#include "http/tests/test_server.h"

namespace http {
namespace {

using namespace std::chrono_literals;

class StopTest : public test::ServerTest {};

TEST_F(StopTest, WhoStillWaitsIsToldBeforeItsConnectionIsClosed) {
  start();
  test::Client json(url_);
  json.post("/v3/kv/txn", "{}");
  UnaryCall waiting = service_.take_txn();
  test::GrpcClient grpc(url_);
  const int32_t txn = grpc.begin("/etcdserverpb.KV/Txn", test::framed(etcdserverpb::TxnRequest()));
  UnaryCall other = service_.take_txn();
  server_->stop(1ms, [&] {
    waiting.reply.fail(Code::kUnavailable, "etcdserver: too late");
    other.reply.fail(Code::kUnavailable, "etcdserver: too late");
  });
  EXPECT_EQ(json.response().value_or(test::Response()).body, R"({"code":14,"message":"etcdserver: too late"})");
  EXPECT_TRUE(json.closed());
  EXPECT_EQ(grpc.finish(txn).message(), "etcdserver: too late");
  EXPECT_TRUE(grpc.closed());
}

TEST_F(StopTest, IdleConnectionsGetANoticeAndRunNoRequestAfterIt) {
  start();
  test::Client used(url_);
  used.get("/health");
  ASSERT_TRUE(used.response());
  test::Client unused(url_);
  std::thread stopper([this] { server_->stop(10s); });
  for (test::Client* client : {&used, &unused}) {
    const test::Response notice = client->response().value_or(test::Response());
    EXPECT_EQ(notice.status, 408);
    EXPECT_EQ(notice.header("Connection"), "close");
    client->post("/v3/kv/put", "{}");
    EXPECT_TRUE(client->closed());
  }
  stopper.join();
  EXPECT_EQ(server_->counters().requests, 1u);
}

TEST_F(StopTest, QueuedResponsesAreSentWhenTheIoThreadIsLate) {
  std::atomic<bool> stall = false;
  // The I/O thread calls has_leader every few milliseconds.
  start({.has_leader =
             [&stall] {
               if (stall.exchange(false)) std::this_thread::sleep_for(4 * Server::kRefusalPatience);
               return true;
             },
         .leaderless_max = 20ms});
  test::Client json(url_);
  json.post("/v3/kv/txn", "{}");
  UnaryCall json_call = service_.take_txn();
  test::GrpcClient grpc(url_);
  const int32_t txn = grpc.begin("/etcdserverpb.KV/Txn", test::framed(etcdserverpb::TxnRequest()));
  UnaryCall grpc_call = service_.take_txn();
  server_->stop(1ms, [&] {
    stall = true;
    while (stall) std::this_thread::yield();
    json_call.reply.fail(Code::kUnavailable, "etcdserver: too late");
    grpc_call.reply.fail(Code::kUnavailable, "etcdserver: too late");
  });
  EXPECT_EQ(json.response().value_or(test::Response()).body, R"({"code":14,"message":"etcdserver: too late"})");
  EXPECT_EQ(grpc.finish(txn).message(), "etcdserver: too late");
}

TEST_F(StopTest, StreamsGetTheirStatusWhenTheIoThreadIsLate) {
  std::atomic<bool> stall = false;
  start({.has_leader =
             [&stall] {
               if (stall.exchange(false)) std::this_thread::sleep_for(200ms);
               return true;
             },
         .leaderless_max = 20ms});
  test::GrpcClient client(url_);
  etcdserverpb::WatchRequest request;
  request.mutable_create_request()->set_key("a");
  const int32_t watch = client.begin(test::kWatch, test::framed(request), /*end=*/false);
  ASSERT_TRUE(client.has_messages(watch, 1));
  stall = true;
  while (stall) std::this_thread::yield();
  server_->stop(1ms);
  EXPECT_EQ(client.finish(watch).message(), "etcdserver: server stopped");
}

}  // namespace
}  // namespace http
