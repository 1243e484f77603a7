// Watches that join a running stream.
#include <gtest/gtest.h>

#include <future>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "conclave/async.h"
#include "conclave/maintenance.h"
#include "conclave/queue.h"
#include "conclave/watch.h"
#include "support/test_auth.h"
#include "support/test_proxy.h"
#include "support/test_server.h"
#include "support/test_wait.h"

namespace conclave::watch_duplex_test {
namespace {

using namespace std::chrono_literals;
using testing::eventually;

constexpr int kWaits = 30;
constexpr bool kDuplexTransport = std::string_view(CONCLAVE_TRANSPORT) == "beast";

class DuplexWatch : public ::testing::Test {
 protected:
  static Watch open_ready(const Client& client, const std::string& key) {
    Watch watch = Watch::open(client, {.key = key}).or_throw();
    watch.wait_ready({.timeout = 30s}).or_throw();
    // The confirmation can overtake the loop thread that opens the stream, which cannot be reused until that is done.
    const auto opened = std::make_shared<std::promise<void>>();
    internal::Access::core(client).loop().post([opened] { opened->set_value(); });
    opened->get_future().wait();
    return watch;
  }

  // The first stream shows that the member accepts open-ended ones, and the second stays open.
  static void warm_up(const Client& client) {
    for (int i = 0; i < 2; ++i) (void)open_ready(client, "k");
  }

  void expect_event(Watch& watch, const std::string& key) const {
    const Revision revision = writer_.put(key, "v").or_throw().revision;
    EXPECT_EQ(watch.next({.timeout = 30s}).or_throw().revision, revision);
  }

  bool server_has(const std::string& what, int count) const {
    const auto member = Maintenance::open(server_.options(), server_.endpoint()).or_throw();
    const std::string line = "\netcd_debugging_mvcc_" + what + "_total " + std::to_string(count) + "\n";
    return eventually([&] { return member.fetch("/metrics").or_throw().body.find(line) != std::string::npos; });
  }

  bool server_has_streams(int count) const { return server_has("watch_stream", count + 1); }  // and its lock service's

  testing::TestServer server_{testing::with_fast_hashing({.program = testing::built_server()})};
  testing::TestProxy proxy_{server_.port()};
  Client writer_ = server_.client();
  Client client_ = Client::open({.endpoints = {proxy_.endpoint()}, .quiet = true}).or_throw();
};

TEST_F(DuplexWatch, ARequestForProgressEndsAReplayWithoutARenewalTimer) {
  internal::Access::core(client_).tuning().watch_quiet = kDuplexTransport ? 1h : 200ms;
  const Revision first = writer_.put("k", "v").or_throw().revision;
  Watch watch = Watch::open(client_, {.key = "k", .from = first}).or_throw();
  EXPECT_EQ(watch.next({.timeout = 30s}).or_throw().revision, first);
  for (int round = 0; round < 2; ++round) {
    const Revision end = writer_.put("other", "v").or_throw().revision;
    EXPECT_TRUE(eventually([&] {
      watch.request_progress();
      return watch.synced() >= end;
    }));
  }
  expect_event(watch, "k");
}

TEST_F(DuplexWatch, LockAndQueueWaitsOpenNoStream) {
  warm_up(client_);
  const Session holder = Session::open(writer_).or_throw();
  const Session waiter = Session::open(client_).or_throw();
  const Mutex held(holder, "locks/a");
  const Mutex wanted(waiter, "locks/a");
  for (int i = 0; i < kWaits; ++i) {
    Lock lock = held.lock().or_throw();
    auto waiting = lock_async(wanted);
    ASSERT_TRUE(testing::keys_become(writer_, "locks/a/", 2));
    lock.unlock().or_throw();
    waiting.get().or_throw().unlock().or_throw();

    EXPECT_FALSE(Queue(client_, "queues/a").pop({.timeout = 20ms}));
  }
  if (kDuplexTransport) {
    EXPECT_EQ(proxy_.watch_requests(), 2);
  } else {
    EXPECT_GT(proxy_.watch_requests(), 2);
  }
}

TEST_F(DuplexWatch, EndedWatchesAreCanceledOnTheServer) {
  warm_up(client_);
  Watch kept = open_ready(client_, "kept");
  for (int i = 0; i < kWaits; ++i) {
    Watch watch = Watch::open(client_, {.key = "k"}).or_throw();
    if (i % 2 == 0) continue;  // ends before it is confirmed
    watch.wait_ready({.timeout = 30s}).or_throw();
    expect_event(watch, "k");
  }
  EXPECT_TRUE(server_has("watcher", 1));
  expect_event(kept, "kept");
}

TEST_F(DuplexWatch, AnEmptyStreamEndsAfterAWhileOrWithItsClient) {
  warm_up(client_);
  EXPECT_TRUE(server_has_streams(kDuplexTransport ? 1 : 0));
  client_.close().or_throw();
  EXPECT_TRUE(server_has_streams(0));

  warm_up(server_.client());
  EXPECT_TRUE(server_has_streams(0));

  internal::Access::core(writer_).tuning().watch_quiet = 500ms;
  warm_up(writer_);
  EXPECT_TRUE(server_has_streams(0));
}

TEST_F(DuplexWatch, AWatchLeavesAStreamThatDiedSilently) {
  warm_up(client_);
  proxy_.kill_connections_silently();
  Watch watch = open_ready(client_, "k");
  expect_event(watch, "k");
}

TEST_F(DuplexWatch, AProxyThatBuffersRequestsDelaysOneWatchOnly) {
  proxy_.swallow("Transfer-Encoding: chunked");
  for (int i = 0; i < 5; ++i) {
    Watch watch = open_ready(client_, "k");
    expect_event(watch, "k");
  }
  EXPECT_EQ(proxy_.swallowed(), kDuplexTransport ? 1 : 0);
}

TEST_F(DuplexWatch, IsNotUsedThroughAProxyThatDropsTheConnectionOption) {
  proxy_.rewrite("close, conclave-duplex", "close");
  proxy_.swallow("Transfer-Encoding: chunked");
  for (int i = 0; i < 5; ++i) (void)open_ready(client_, "k");
  EXPECT_EQ(proxy_.swallowed(), 0);
  EXPECT_EQ(proxy_.watch_requests(), 5);
}

TEST_F(DuplexWatch, ARefusedWatchAffectsNoOther) {
  writer_ = testing::enable_authentication(server_.options());
  testing::add_user(writer_, "reader", {{.range = {.key = "k"}}});
  const Client reader = Client::open(testing::as_user(server_.options(), "reader")).or_throw();
  warm_up(reader);
  Watch permitted = open_ready(reader, "k");
  for (int i = 0; i < 3; ++i) {
    const auto refused = Watch::open(reader, {.key = "secret"}).or_throw().next({.timeout = 30s});
    ASSERT_FALSE(refused);
    EXPECT_EQ(refused.error().code, Code::kPermissionDenied);
  }
  expect_event(permitted, "k");
}

TEST_F(DuplexWatch, AnOversizedWatchAffectsNoOther) {
  warm_up(writer_);
  Watch kept = open_ready(writer_, "k");
  Watch before = Watch::open(writer_, {.key = "before"}).or_throw();
  Watch oversized = Watch::open(writer_, {.key = std::string(2'200'000, 'k')}).or_throw();
  Watch after = open_ready(writer_, "after");
  const auto refused = oversized.next({.timeout = 30s});
  ASSERT_FALSE(refused);
  EXPECT_EQ(refused.error().code, Code::kResourceExhausted) << refused.error().message;
  EXPECT_EQ(refused.error().outcome, Outcome::kNeverWorks);
  before.wait_ready({.timeout = 30s}).or_throw();
  expect_event(before, "before");
  expect_event(after, "after");
  expect_event(kept, "k");
}

TEST_F(DuplexWatch, AStreamIsNotReusedAfterAPermanentError) {
  warm_up(client_);
  // Of equal length, so that the chunk stays valid.
  proxy_.rewrite_responses(R"({"result":{"header":{"cluster_id":)", R"({"code":3,"message":"","":{"":{"":)");
  const auto refused = Watch::open(client_, {.key = "k"}).or_throw().next({.timeout = 30s});
  ASSERT_FALSE(refused);
  EXPECT_EQ(refused.error().code, Code::kInvalidArgument) << refused.error().message;
  proxy_.rewrite_responses("", "");
  const int streams = proxy_.watch_requests();
  Watch watch = open_ready(client_, "k");
  expect_event(watch, "k");
  EXPECT_EQ(proxy_.watch_requests(), streams + 1);
}

}  // namespace
}  // namespace conclave::watch_duplex_test
