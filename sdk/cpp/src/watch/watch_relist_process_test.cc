// What a watch tells after a gap when it reads its range again, and how far it says it is behind.
#include <gtest/gtest.h>

#include <atomic>
#include <chrono>
#include <string>
#include <vector>

#include "client/core.h"
#include "conclave/watch.h"
#include "support/test_proxy.h"
#include "support/test_server.h"
#include "support/test_wait.h"

namespace conclave::watch_relist_test {
namespace {

using namespace std::chrono_literals;
using internal::Access;
using testing::eventually;
using testing::TestProxy;
using testing::TestServer;

class Relist : public ::testing::Test {
 protected:
  Relist() { Access::core(client).tuning().watch_quiet = 300ms; }

  // As "+a=1" for a put and "-a" for a delete; a star after what was not seen.
  static std::vector<std::string> told(const WatchBatch& batch) {
    std::vector<std::string> events;
    for (const Event& event : batch.events) {
      std::string one = event.type == EventType::kPut ? "+" + event.kv.key + "=" + event.kv.value : "-" + event.kv.key;
      events.push_back(event.synthetic ? one + "*" : one);
    }
    return events;
  }
  using Told = std::vector<std::string>;

  TestServer server;
  TestProxy proxy{server.port()};
  const Client writer = server.client();
  const Client client = Client::open({.endpoints = {proxy.endpoint()}}).or_throw();
};

TEST_F(Relist, ReadsNoValuesAtItsStart) {
  std::atomic<bool> keys_only{false};
  proxy.intercept("keys_only", [&](const auto& /*deliver*/) { keys_only = true; });
  const auto watch = Watch::open(client, {.key = "r/", .prefix = true, .relist = true}).or_throw();
  watch.wait_ready({.timeout = 20s}).or_throw();
  EXPECT_TRUE(keys_only);
}

// A watch can start at the compacted revision, although the state before that revision cannot be read.
TEST_F(Relist, KnowsTheKeysWhenItStartsAtTheCompactedRevision) {
  (void)writer.put("r/gone", "1").or_throw();
  const auto from = writer.put("r/first", "1").or_throw().revision;
  (void)writer.compact(from).or_throw();
  auto watch = Watch::open(client, {.key = "r/", .prefix = true, .from = from, .relist = true}).or_throw();
  EXPECT_EQ(told(watch.next({.timeout = 20s}).or_throw()), Told{"+r/first=1"});

  proxy.black_hole(true);
  proxy.kill_connections_silently();
  (void)writer.del("r/gone").or_throw();
  (void)writer.compact(writer.put("other", "1").or_throw().revision).or_throw();
  proxy.black_hole(false);

  const auto batch = watch.next({.timeout = 30s}).or_throw();
  EXPECT_TRUE(batch.gap);
  EXPECT_EQ(told(batch), Told{"-r/gone*"});
}

TEST_F(Relist, TellsTheDifferenceOfWhatWasCompactedWhileItWasAway) {
  for (const char* key : {"r/changed", "r/gone", "r/same"}) (void)writer.put(key, "1").or_throw();
  auto watch = Watch::open(client, {.key = "r/", .prefix = true, .relist = true}).or_throw();
  watch.wait_ready({.timeout = 20s}).or_throw();
  const auto seen = writer.put("r/seen", "1").or_throw().revision;
  EXPECT_EQ(told(watch.next({.timeout = 20s}).or_throw()), Told{"+r/seen=1"});

  proxy.black_hole(true);
  proxy.kill_connections_silently();
  (void)writer.put("r/changed", "2").or_throw();
  (void)writer.put("r/came", "1").or_throw();
  (void)writer.put("r/short", "1").or_throw();
  (void)writer.del("r/short").or_throw();
  (void)writer.del("r/seen").or_throw();
  const auto last = writer.del("r/gone").or_throw().revision;
  (void)writer.compact(last).or_throw();
  EXPECT_TRUE(eventually([&] { return watch.lag() > 1s; }, 20s));
  proxy.black_hole(false);

  const auto batch = watch.next({.timeout = 30s}).or_throw();
  ASSERT_TRUE(batch.gap);
  EXPECT_GE(batch.gap->after, seen);
  EXPECT_EQ(number(batch.gap->resume), number(last) + 1);
  EXPECT_EQ(batch.revision, last);
  EXPECT_EQ(told(batch), (Told{"+r/came=1*", "+r/changed=2*", "-r/gone*", "-r/seen*"}));
  EXPECT_EQ(watch.synced(), last);
  const auto next = writer.put("r/gone", "again").or_throw().revision;
  const auto after = watch.next({.timeout = 20s}).or_throw();
  EXPECT_EQ(after.revision, next);
  EXPECT_EQ(told(after), Told{"+r/gone=again"});
  EXPECT_TRUE(eventually([&] { return watch.lag() < 1s; }, 20s));
}

TEST_F(Relist, TellsEveryKeyWhenTheHistoryWasReplaced) {
  (void)writer.put("r/a", "1").or_throw();
  server.kill();
  server.back_up();
  server.start();
  (void)writer.put("r/a", "2").or_throw();
  (void)writer.put("r/b", "1").or_throw();
  auto watch = Watch::open(client, {.key = "r/", .prefix = true, .relist = true}).or_throw();
  watch.wait_ready({.timeout = 20s}).or_throw();
  server.kill();
  server.restore();
  server.start();
  const auto batch = watch.next({.timeout = 30s}).or_throw();
  ASSERT_TRUE(batch.gap);
  EXPECT_EQ(told(batch), (Told{"+r/a=1*", "-r/b*"}));
}

TEST_F(Relist, KnowsWhatWasThereBeforeAPastRevision) {
  (void)writer.put("r/a", "1").or_throw();
  const auto from = writer.put("r/b", "1").or_throw().revision;
  (void)writer.del("r/a").or_throw();
  auto watch = Watch::open(client, {.key = "r/", .prefix = true, .from = from, .relist = true}).or_throw();
  EXPECT_EQ(told(watch.next({.timeout = 20s}).or_throw()), Told{"+r/b=1"});
  EXPECT_EQ(told(watch.next({.timeout = 20s}).or_throw()), Told{"-r/a"});
  EXPECT_EQ(Watch::open(client, {.key = "a", .puts = false, .relist = true}).error().code, Code::kInvalidArgument);
}

}  // namespace
}  // namespace conclave::watch_relist_test
