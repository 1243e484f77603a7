// Watch messages above the size limit, on a stream that also carries another watch and a lock wait.
#include <gtest/gtest.h>

#include <chrono>
#include <cstddef>
#include <future>
#include <string>
#include <utility>

#include "conclave/async.h"
#include "conclave/mutex.h"
#include "conclave/watch.h"
#include "support/test_server.h"
#include "support/test_wait.h"

namespace conclave::watch_large_test {
namespace {

using namespace std::chrono_literals;

constexpr std::size_t kValueBytes = 250'000;
constexpr std::size_t kLimitBytes = 3'200'000;  // above the size of a fragment, which is 2 MiB before base64
constexpr std::size_t kValuesThatFit = 11;      // above the limit in base64, and below it once decoded

CallOptions wait_long() { return {.timeout = 60s}; }

class LargeWatchMessage : public ::testing::Test {
 protected:
  Client open_client(std::size_t limit) const {
    Client client = server_.client();
    internal::Tuning& tuning = internal::Access::core(client).tuning();
    tuning.watch_message_bytes = limit;
    tuning.watch_gather = 1ms;  // all watches share one stream
    return client;
  }

  void put_values(std::size_t count) const {
    for (std::size_t i = 0; i < count; ++i)
      (void)writer_.put("big/" + std::to_string(i), std::string(kValueBytes, 'x'), {.call = wait_long()}).or_throw();
  }

  Revision delete_values() const {
    return writer_.del("big/", {.prefix = true, .call = wait_long()}).or_throw().revision;
  }

  static Watch open_ready(const Client& client, WatchOptions options) {
    Watch watch = Watch::open(client, std::move(options)).or_throw();
    watch.wait_ready(wait_long()).or_throw();
    return watch;
  }

  void expect_event(Watch& watch, const std::string& key) const {
    const Revision revision = writer_.put(key, "v").or_throw().revision;
    const auto batch = watch.next(wait_long());
    ASSERT_TRUE(batch) << key << ": " << to_string(batch.error());
    EXPECT_FALSE(batch->gap) << key;
    EXPECT_EQ(batch->revision, revision) << key;
  }

  // Deletes `values` keys in one revision, and gives `check` a watch with their previous values and that revision.
  template <class Check>
  void delete_beside_others(std::size_t values, std::size_t limit, Check check) const {
    const Client client = open_client(limit);
    const Session holder = Session::open(writer_, {.ttl = 60s}).or_throw();
    const Session waiter = Session::open(client, {.ttl = 60s}).or_throw();
    Lock held = Mutex(holder, "lock").lock().or_throw();
    auto waiting = lock_async(Mutex(waiter, "lock"), {.timeout = 120s});
    Watch other = open_ready(client, {.key = "other"});
    put_values(values);
    Watch big = open_ready(client, {.key = "big/", .prefix = true, .prev_kv = true});
    expect_event(other, "other");

    check(big, delete_values());

    expect_event(other, "other");
    held.unlock().or_throw();
    const auto lock = waiting.get();
    EXPECT_TRUE(lock) << to_string(lock.error());
  }

  testing::TestServer server_;
  Client writer_ = server_.client();
};

TEST_F(LargeWatchMessage, ArrivesAsOneBatch) {
  delete_beside_others(kValuesThatFit, kLimitBytes, [this](Watch& big, Revision deleted) {
    const auto batch = big.next(wait_long());
    ASSERT_TRUE(batch) << to_string(batch.error());
    EXPECT_FALSE(batch->gap);
    EXPECT_EQ(batch->revision, deleted);
    EXPECT_EQ(batch->events.size(), kValuesThatFit);
    for (const Event& event : batch->events) EXPECT_EQ(event.previous.value_or(KeyValue{}).value.size(), kValueBytes);
    expect_event(big, "big/next");
  });
}

TEST_F(LargeWatchMessage, BecomesAGapIfOneRevisionExceedsTheLimit) {
  delete_beside_others(2 * kValuesThatFit, kLimitBytes, [this](Watch& big, Revision deleted) {
    const auto batch = big.next(wait_long());
    ASSERT_TRUE(batch) << to_string(batch.error());
    EXPECT_TRUE(batch->events.empty());
    const Gap gap = batch->gap.value_or(Gap{});
    EXPECT_EQ(number(gap.after), number(deleted) - 1);
    EXPECT_EQ(number(gap.resume), number(deleted) + 1);
    expect_event(big, "big/next");
  });
}

TEST_F(LargeWatchMessage, EndsOnlyItsWatchIfOneEventExceedsTheLimit) {
  delete_beside_others(1, kValueBytes / 2, [](Watch& big, Revision) {
    const auto batch = big.next(wait_long());
    ASSERT_FALSE(batch);
    EXPECT_EQ(batch.error().message, "a watch message exceeds the size limit");
    EXPECT_EQ(batch.error().outcome, Outcome::kNeverWorks);
  });
}

// etcd sends up to 1,000 revisions of history in one message, whatever their size.
TEST_F(LargeWatchMessage, DoesNotInterruptALongHistory) {
  put_values(kValuesThatFit);
  Watch watch = open_ready(open_client(kLimitBytes), {.key = "big/", .prefix = true, .from = Revision{2}});
  for (std::size_t i = 0; i < kValuesThatFit; ++i) {
    const WatchBatch batch = watch.next(wait_long()).or_throw();
    ASSERT_EQ(batch.events.size(), 1U);
    EXPECT_EQ(batch.events[0].kv.key, "big/" + std::to_string(i));
  }
}

}  // namespace
}  // namespace conclave::watch_large_test
