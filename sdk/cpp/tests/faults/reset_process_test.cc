// A history that goes back behind what the client has seen: all that follows it is told, and goes on in the new one.
#include <gtest/gtest.h>

#include <atomic>
#include <chrono>
#include <memory>
#include <string>

#include "client/core.h"
#include "conclave/config.h"
#include "conclave/discovery.h"
#include "conclave/informer.h"
#include "conclave/leader_view.h"
#include "conclave/mutex.h"
#include "conclave/session.h"
#include "conclave/watch.h"
#include "support/test_auth.h"
#include "support/test_server.h"
#include "support/test_wait.h"

namespace conclave {
namespace {

using namespace std::chrono_literals;
using internal::Access;
using testing::eventually;
using testing::TestServer;

Result<std::string> as_text(const KeyValue& kv) { return kv.value; }
Result<Requeue> nothing(const std::string&, const std::shared_ptr<const Informed<std::string>>&) {
  return Requeue::done();
}

class Reset : public ::testing::Test {
 protected:
  // Some writes beyond the copy, so that revisions go back.
  void write(int count) {
    for (int i = 0; i < count; ++i) (void)client.put("other", std::to_string(i)).or_throw();
  }
  // Events come after one gap, none twice.
  static void expect_gap_then(Watch& watch, const std::string& value) {
    const auto gap = watch.next({.timeout = 20s}).or_throw();
    ASSERT_TRUE(gap.gap.has_value());
    EXPECT_NE(gap.gap->reason.find("replaced"), std::string::npos) << gap.gap->reason;
    EXPECT_GT(gap.gap->after, gap.gap->resume);
    const auto batch = watch.next({.timeout = 20s}).or_throw();
    ASSERT_EQ(batch.events.size(), 1u);
    EXPECT_EQ(batch.events[0].kv.value, value);
    EXPECT_FALSE(watch.next({.timeout = 50ms}));
  }

  TestServer server;
  const Client client = server.client();
};

TEST_F(Reset, AServerRestoredFromOlderDataIsToldToAllThatFollowIt) {
  (void)client.put("app/a", "old").or_throw();
  server.kill();
  server.back_up();
  server.start();
  (void)client.put("app/a", "new").or_throw();
  (void)client.put("app/b", "new").or_throw();
  auto watch = Watch::open(client, {.key = "app/", .prefix = true}).or_throw();
  watch.wait_ready({.timeout = 20s}).or_throw();
  auto informer =
      Informer<std::string>::open(client, {.prefix = "app/", .decode = as_text, .reconcile = nothing}).or_throw();
  informer.wait_ready({.timeout = 20s}).or_throw();
  auto leader = LeaderView::open(client, {.election = "app"}).or_throw();
  leader.wait_ready({.timeout = 20s}).or_throw();
  auto discovery = Discovery::open(client, {.service = "s"}).or_throw();
  discovery.wait_ready({.timeout = 20s}).or_throw();
  auto session = Session::open(client, {.ttl = 60s, .call = {.timeout = 20s}}).or_throw();
  write(20);
  const Revision before = informer.snapshot().revision();
  ASSERT_EQ(informer.snapshot().size(), 2u);
  EXPECT_EQ(informer.snapshot().resets(), 0u);

  server.kill();
  server.restore();
  server.start();
  EXPECT_TRUE(eventually([&] { return informer.snapshot().resets() == 1; }, 20s));
  EXPECT_EQ(informer.snapshot().size(), 1u);
  EXPECT_EQ(informer.get("app/a")->value, "old");
  EXPECT_LT(informer.snapshot().revision(), before);
  EXPECT_TRUE(eventually([&] { return leader.snapshot()->resets == 1 && discovery.snapshot()->resets == 1; }, 20s));
  EXPECT_TRUE(eventually([&] { return session.lost().stop_requested(); }, 20s));
  EXPECT_FALSE(session.held());

  // They live on, and so does what is made from now on.
  auto next = Session::open(client, {.ttl = 60s, .call = {.timeout = 20s}}).or_throw();
  (void)client.put("app/a", "after").or_throw();
  expect_gap_then(watch, "after");
  EXPECT_TRUE(eventually([&] { return informer.get("app/a")->value == "after"; }));
  EXPECT_EQ(informer.snapshot().resets(), 1u);
  EXPECT_TRUE(next.held());
}

TEST_F(Reset, AnotherClusterBehindTheSameAddressIsToldToo) {
  (void)client.put("app/workers", "4").or_throw();
  (void)client.put("app/gone", "x").or_throw();
  auto watch = Watch::open(client, {.key = "app/", .prefix = true}).or_throw();
  watch.wait_ready({.timeout = 20s}).or_throw();
  std::atomic<int> changes{0};
  auto config = ConfigReloader<std::string>::open(client, {.prefix = "app/",
                                                           .bind = [](const ConfigSet& set) -> Result<std::string> {
                                                             const std::string* workers = set.find("workers");
                                                             return workers != nullptr ? *workers : "none";
                                                           },
                                                           .on_change = [&](const auto&, const auto&) { ++changes; },
                                                           .call = {.timeout = 20s},
                                                           .allow_empty = true})
                    .or_throw();
  auto session = Session::open(client, {.ttl = 60s, .call = {.timeout = 20s}}).or_throw();
  write(5);
  server.kill();
  server.replace();
  server.start();
  EXPECT_TRUE(eventually([&] { return config.snapshot()->resets == 1; }, 20s));
  EXPECT_EQ(config.snapshot()->value, "none");
  EXPECT_TRUE(eventually([&] { return changes == 1; }));
  EXPECT_TRUE(eventually([&] { return session.lost().stop_requested(); }, 20s));
  (void)client.put("app/workers", "8").or_throw();
  expect_gap_then(watch, "8");
  EXPECT_TRUE(eventually([&] { return config.snapshot()->value == "8"; }));
}

TEST_F(Reset, AMemberThatLagsIsNone) {
  auto watch = Watch::open(client, {.key = "app/", .prefix = true}).or_throw();
  watch.wait_ready({.timeout = 20s}).or_throw();
  auto session = Session::open(client, {.ttl = 60s, .call = {.timeout = 20s}}).or_throw();
  write(20);
  auto& history = Access::core(client).history();
  const auto known = history.known();
  history.heard(Revision{2}, known, false);  // what a lagging member's header says
  write(1);
  history.heard(Revision{3}, known, false);
  (void)client.put("app/a", "1").or_throw();
  const auto batch = watch.next({.timeout = 20s}).or_throw();
  EXPECT_FALSE(batch.gap);
  EXPECT_TRUE(eventually([&] { return !history.asking(); }));
  EXPECT_EQ(history.epoch(), 0u);
  EXPECT_TRUE(session.held());
}

TEST(RestoreProbe, ReorderedResponsesCauseNoForbiddenRead) {
  const testing::AuthServer secured;
  testing::add_user(secured.root, "app", {{AuthAccess::kReadWrite, AuthRange::prefix("app/")}});
  const auto allowed = std::make_shared<std::atomic<int>>(0);
  const auto denied = std::make_shared<std::atomic<int>>(0);
  ClientOptions options = secured.options("app");
  options.on_call = [allowed, denied](const CallReport& report) {
    if (report.method == "kv/range") ++*(report.error ? denied : allowed);
  };
  const Client client = Client::open(options).or_throw();
  const Session session = Session::open(client, {.ttl = 60s}).or_throw();
  auto& history = Access::core(client).history();
  const auto deliver_overtaken_response = [&] {
    const auto when_sent = history.known();
    (void)client.put("app/a", "1").or_throw();
    history.heard(Revision{when_sent.revision}, when_sent, true);
    EXPECT_TRUE(eventually([&] { return !history.asking(); }));
  };
  deliver_overtaken_response();

  // With a lock at stake the client does check, and reads the lock's key.
  const Lock lock = Mutex(session, "app/lock").lock().or_throw();
  deliver_overtaken_response();
  EXPECT_TRUE(eventually([&] { return *allowed > 0; }, 3s));  // before the key audit's first read
  EXPECT_EQ(*denied, 0);
}

}  // namespace
}  // namespace conclave
