// A watch that changes streams while the history is compacted or its reader is behind.
#include <gtest/gtest.h>

#include <chrono>
#include <memory>
#include <string>

#include "conclave/watch.h"
#include "runtime/blocking.h"
#include "support/test_proxy.h"
#include "support/test_server.h"
#include "support/test_wait.h"
#include "watch/watch_core.h"

namespace conclave::watch_switch_test {
namespace {

using namespace std::chrono_literals;
using internal::Access;
using testing::eventually;

TEST(WatchSwitch, IgnoresTheCompactionOfRevisionsThatItHasDelivered) {
  const testing::TestServer server;
  testing::TestProxy proxy(server.port());
  const Client writer = server.client();
  const Client client = Client::open({.endpoints = {proxy.endpoint()}}).or_throw();
  Access::core(client).tuning().watch_quiet = 100ms;
  Watch watch = Watch::open(client, {.key = "k", .from = Revision{2}}).or_throw();
  for (int revision = 2; revision <= 5; ++revision) {
    (void)writer.put("k", "v").or_throw();
    ASSERT_EQ(watch.next({.timeout = 30s}).or_throw().revision, Revision{revision});
  }
  (void)writer.compact(Revision{3}).or_throw();

  // The member sees requests for new streams as if they had been made before the events were delivered.
  proxy.rewrite(R"("start_revision":"6")", R"("start_revision":"2")");
  ASSERT_TRUE(eventually([&] { return proxy.rewritten() >= 2; }, 30s));
  proxy.rewrite("", "");

  (void)writer.put("k", "v").or_throw();
  const WatchBatch batch = watch.next({.timeout = 30s}).or_throw();
  EXPECT_FALSE(batch.gap);
  EXPECT_EQ(batch.revision, Revision{6});
}

TEST(WatchSwitch, ResumesAfterItsQueueFilledDuringASwitch) {
  const testing::TestServer server;
  const Client client = server.client();
  Access::core(client).tuning().watch_queue_bytes = 1;
  const auto watch = std::make_shared<internal::WatchCore>(Access::handle(client)->core(),
                                                           WatchOptions{.key = "k", .from = Revision{2}});
  watch->start();
  (void)client.put("k", "v").or_throw();
  ASSERT_TRUE(eventually([&] { return watch->has_batch(); }, 30s));
  ASSERT_TRUE(
      eventually([&] { return watch_hub(Access::core(client)).heard_at(watch.get()) == internal::TimePoint{}; }));

  // The hub chose the watch for a new stream before the queue filled, and builds the request only now.
  (void)watch->create_request(1000);

  (void)client.put("k", "v").or_throw();
  EXPECT_EQ(run_blocking(watch->next(internal::Limit(internal::after(30s)))).or_throw().revision, Revision{2});
  EXPECT_EQ(run_blocking(watch->next(internal::Limit(internal::after(30s)))).or_throw().revision, Revision{3});
}

}  // namespace
}  // namespace conclave::watch_switch_test
