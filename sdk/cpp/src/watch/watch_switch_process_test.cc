// A watch that changes streams while its reader is behind.
#include <gtest/gtest.h>

#include <chrono>
#include <memory>
#include <string>

#include "conclave/watch.h"
#include "runtime/blocking.h"
#include "support/test_server.h"
#include "support/test_wait.h"
#include "watch/watch_core.h"
#include "watch/watch_hub.h"

namespace conclave::watch_switch_test {
namespace {

using namespace std::chrono_literals;
using internal::Access;
using testing::eventually;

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
