// Scenarios in which a write follows the opening of a watch that has no start revision.
#include <gtest/gtest.h>

#include <functional>
#include <optional>
#include <string>

#include "conclave/barrier.h"
#include "conclave/lease.h"
#include "conclave/nonblocking.h"
#include "conclave/watch.h"
#include "sim/sdk/play.h"

namespace sim::sdk::new_watch_test {
namespace {

using conclave::Client;
using conclave::Code;
using conclave::Watch;

// The events that arrive within 10 s of each other, as in "+a -b ".
std::string events_of(Watch& watch) {
  std::string text;
  while (const auto batch = watch.next({.timeout = 10s})) {
    if (batch->gap) text += "gap ";
    for (const auto& event : batch->events)
      text += (event.type == conclave::EventType::kPut ? '+' : '-') + event.kv.key + ' ';
  }
  return text;
}

TEST(NewWatch, SeesTheWritesThatOvertakeItsRequest) {
  for (const bool relist : {false, true}) {
    SCOPED_TRACE(relist ? "with relist" : "without relist");
    play([relist](Simulation& sim, const Client& client) {
      const auto lease = conclave::grant_lease(client, 600s).or_throw().id;
      ASSERT_TRUE(client.put("w/leased", "", {.lease = lease}));
      const auto sees = [&](const std::function<bool()>& write) {
        relist ? sim.network.lose_next_read() : sim.network.lose_next_watch();
        Watch watch = Watch::open(client, {.key = "w/", .prefix = true, .relist = relist}).or_throw();
        EXPECT_TRUE(write());
        return events_of(watch);
      };
      EXPECT_EQ(sees([&] { return client.put("w/a", "") && client.put("w/b", ""); }), "+w/a +w/b ");
      EXPECT_EQ(sees([&] { return client.del("w/a").has_value(); }), "-w/a ");
      EXPECT_EQ(sees([&] { return conclave::Barrier(client, "w/c").hold().has_value(); }), "+w/c ");
      EXPECT_EQ(sees([&] { return conclave::revoke_lease(client, lease).has_value(); }), "-w/leased ");
    });
  }
}

TEST(NewWatch, SeesAWriteWhoseResponseIsLost) {
  play([](Simulation& sim, const Client& client) {
    ASSERT_TRUE(client.commit(put("before")));
    sim.network.lose_next_watch();
    Watch watch = Watch::open(client, {.key = "data"}).or_throw();
    sim.network.lose_next_response(1);  // the client first reads the revision
    (void)client.commit(put("after"), {.timeout = 300ms});
    EXPECT_EQ(events_of(watch), "+data ");
  });
}

TEST(NewWatch, OpensDuringAnOutageAndSeesTheFirstWriteAfterIt) {
  play([](Simulation& sim, const Client& client) {
    ASSERT_TRUE(client.put("w/old", ""));
    sim.members->kill(0);
    const Time began = sim.scheduler.now();
    Watch watch = Watch::open(client, {.key = "w/", .prefix = true}).or_throw();
    EXPECT_EQ(sim.scheduler.now(), began);
    const conclave::Error refused = client.put("w/refused", "").error();
    EXPECT_EQ(refused.code, Code::kUnavailable);
    EXPECT_EQ(refused.outcome, conclave::Outcome::kNothingHappened);
    sim.network.lose_next_watch();
    sim.members->recover(0);
    ASSERT_TRUE(client.put("w/new", "", {.call = {.timeout = 30s}}));
    EXPECT_EQ(events_of(watch), "+w/new ");
  });
}

TEST(NewWatch, OfACallbackSeesTheWriteThatTheCallbackStarts) {
  play([](Simulation& sim, const Client& client) {
    std::optional<conclave::Subscription> subscription;
    int batches = 0;
    conclave::nonblocking::put(client, "first", "", {}, [&](const auto& /*result*/) {
      sim.network.lose_next_watch();
      subscription = conclave::subscribe(client, {.key = "w"}, [&](const auto& /*batch*/) { ++batches; }).or_throw();
      conclave::nonblocking::put(client, "w", "", {}, [](const auto& result) { EXPECT_TRUE(result); });
    });
    sim.scheduler.run_for(10s);
    EXPECT_EQ(batches, 1);
  });
}

TEST(NewWatch, CostsWritesOneReadUntilItIsReadyOrClosed) {
  play([](Simulation& sim, const Client& client) {
    const auto requests_of_put = [&] {
      const std::size_t before = sim.network.requests();
      EXPECT_TRUE(client.put("k", ""));
      return sim.network.requests() - before;
    };
    ASSERT_TRUE(client.put("k", ""));
    const Watch ready = Watch::open(client, {.key = "w"}).or_throw();
    ASSERT_TRUE(ready.wait_ready());
    EXPECT_EQ(requests_of_put(), 1U);

    sim.members->freeze(0);
    Watch closed = Watch::open(client, {.key = "w"}).or_throw();
    closed.close();
    sim.scheduler.run_for(100ms);
    sim.members->recover(0);
    sim.scheduler.run_for(100ms);
    EXPECT_EQ(requests_of_put(), 1U);
  });
}

}  // namespace
}  // namespace sim::sdk::new_watch_test
