// Scripted forms of the faults that random runs have found after the restore of a backup.
#include <gtest/gtest.h>
#include <unistd.h>

#include <filesystem>

#include "client/core.h"
#include "conclave/barrier.h"
#include "conclave/config.h"
#include "conclave/counter.h"
#include "conclave/mutex.h"
#include "conclave/queue.h"
#include "conclave/registry.h"
#include "conclave/watch.h"
#include "sim/sdk/play.h"

namespace sim::sdk {
namespace {

using conclave::Code;

// The cluster's revision passes the one that the client knows before the client gets another response.
void restore_unnoticed(Simulation& sim, const conclave::Client& client) {
  sim.scheduler.run_for(100ms);
  sim.network.hold_requests(0, true);
  sim.members->restore(false);
  for (int i = 0; i < 20; ++i) {
    sim.scheduler.run_for(100ms);
    sim.members->write({{"other", ""}});
  }
  sim.network.hold_requests(0, false);
  ASSERT_TRUE(client.get("other"));
}

TEST(Scenario, ACommitStopsSearchingAHistoryThatWasRestored) {
  play([](Simulation& sim, const conclave::Client& client) {
    const auto session = conclave::Session::open(client).or_throw();
    sim.members->back_up();
    const auto lock = conclave::Mutex(session, "lock").lock().or_throw();
    sim.network.lose_next_response();
    sim.after(100ms, [&sim] { sim.members->restore(true); });
    const Time began = sim.scheduler.now();
    const auto done = lock.commit(put("lost"), {.timeout = 1min});
    EXPECT_LT(sim.scheduler.now() - began, 15s);
    ASSERT_FALSE(done);
    EXPECT_EQ(done.error().outcome, conclave::Outcome::kMayHaveHappened);
  });
}

TEST(Scenario, AWatchReportsARestoreBeforeAnyEventOfTheNewHistory) {
  const auto script = [](Simulation& sim, const conclave::Client& client) {
    sim.members->back_up();
    auto watch = conclave::Watch::open(client, {.key = "key", .from = conclave::Revision{2}}).or_throw();
    sim.members->write({{"key", "old"}});
    ASSERT_TRUE(watch.next());

    sim.network.hold_requests(0, true);
    sim.members->restore(true);
    sim.scheduler.run_for(1s);
    for (const char* value : {"missed", "new"}) sim.members->write({{"key", value}});
    sim.scheduler.run_for(100ms);
    sim.network.hold_requests(0, false);
    EXPECT_TRUE(watch.next().or_throw().gap);
  };
  for (std::uint64_t seed = 1; seed <= 20; ++seed) play(script, seed);  // the transport races with the timer thread
}

TEST(Scenario, AReloaderCountsAResetIfTheClusterIsBehindItsCacheFile) {
  for (const bool layered : {false, true}) {
    play([layered](Simulation& sim, const conclave::Client& client) {
      int changes = 0;
      conclave::ConfigOptions<int> options{
          .prefix = "own/",
          .bind = [](const conclave::ConfigSet&) { return 0; },
          .cache_file = testing::TempDir() + "conclave-restored-" + std::to_string(::getpid()),
          .on_change = [&changes](const auto&, const auto&) { ++changes; },
          .call = {.timeout = 1s}};
      if (layered) options.inherits = {"common/"};
      ASSERT_TRUE(client.put("own/key", "value"));
      sim.members->back_up();
      ASSERT_TRUE(client.put("own/key", "value"));
      ASSERT_TRUE(conclave::ConfigReloader<int>::open(client, options));
      sim.members->restore(true);
      sim.scheduler.run_for(3s);
      ASSERT_TRUE(client.get("own/key"));

      sim.network.hold_requests(0, true);
      const auto reloader = conclave::ConfigReloader<int>::open(client, options).or_throw();
      const auto cached = reloader.snapshot();
      sim.network.hold_requests(0, false);
      sim.scheduler.run_for(5s);
      EXPECT_LT(reloader.snapshot()->revision, cached->revision);
      EXPECT_EQ(reloader.snapshot()->resets, cached->resets + 1);
      EXPECT_EQ(changes, 1);
      std::filesystem::remove(options.cache_file);
    });
  }
}

TEST(Scenario, APushDoesNotOverwriteARestoredItem) {
  play([](Simulation& sim, const conclave::Client& client) {
    const conclave::PriorityQueue queue(client, "queue");
    ASSERT_TRUE(queue.push("restored", 1));
    sim.members->back_up();
    ASSERT_TRUE(queue.pop());
    sim.network.lose_next_request(1);
    sim.after(100ms, [&sim] { sim.members->restore(true); });
    (void)queue.push("new", 1);
    EXPECT_EQ(queue.try_pop().or_throw(), "restored");
  });
}

TEST(Scenario, APushDoesNotOvertakeARestoredItem) {
  play([](Simulation& sim, const conclave::Client& client) {
    const conclave::PriorityQueue queue(client, "queue");
    ASSERT_TRUE(queue.push("taken", 1) && queue.push("restored", 1) && queue.pop());
    sim.members->back_up();
    ASSERT_TRUE(queue.pop());
    sim.network.lose_next_request(1);
    sim.after(100ms, [&sim] { sim.members->restore(true); });
    (void)queue.push("new", 1);
    EXPECT_EQ(queue.try_pop().or_throw(), "restored");
  });
}

// The late request expects the version that the marker had before the restore, and would reach again after it.
TEST(Scenario, ALateEnterIsNotAppliedAfterAnUnnoticedRestore) {
  play(Protocol::kFallback, [](Simulation& sim, const conclave::Client& client) {
    const auto session = conclave::Session::open(client, {.ttl = 60s}).or_throw();
    const conclave::DoubleBarrier barrier(session, "rounds", 1);
    ASSERT_TRUE(barrier.enter().or_throw().leave());
    sim.members->back_up();
    ASSERT_TRUE(barrier.enter().or_throw().leave());
    restore_unnoticed(sim, client);

    sim.network.deliver_next_request_late(1500ms);
    ASSERT_TRUE(barrier.enter().or_throw().leave());
    sim.scheduler.run_for(1s);
    EXPECT_EQ(sim.history().changes("rounds/waiters/").size(), 4U);
  });
}

TEST(Scenario, AReleaseDeletesTheKeyThatARestoreHasBroughtBack) {
  play([](Simulation& sim, const conclave::Client& client) {
    const conclave::Barrier barrier(client, "barrier");
    ASSERT_TRUE(barrier.hold());
    sim.members->back_up();
    ASSERT_TRUE(barrier.release());
    ASSERT_TRUE(barrier.hold());
    sim.network.lose_next_request();
    sim.after(100ms, [&sim] { sim.members->restore(true); });
    ASSERT_TRUE(barrier.release());
    EXPECT_EQ(sim.history().find("barrier", sim.history().revision()), nullptr);
  });
}

TEST(Scenario, AnAddDoesNotOverwriteAnotherValueAtTheSameRevision) {
  play([](Simulation& sim, const conclave::Client& client) {
    const conclave::Counter counter(client, "counter");
    sim.members->back_up();
    ASSERT_TRUE(counter.add(1));
    sim.network.lose_next_request();
    sim.after(100ms, [&sim] {
      sim.network.hold_requests(0, true);
      sim.members->restore(false);
    });
    sim.after(1s, [&sim] { sim.members->write({{"counter", "100"}}); });
    sim.after(2s, [&sim] { sim.network.hold_requests(0, false); });
    (void)counter.add(1, {.timeout = 1min});
    EXPECT_GE(counter.value().or_throw(), 100);
  });
}

TEST(Scenario, AWaitEndsAlthoughARestoreHidesTheReleaseFromItsWatch) {
  play([](Simulation& sim, const conclave::Client& client) {
    const auto raise_revision = [&sim] {
      for (int i = 0; i < 5; ++i) sim.members->write({});
    };
    const conclave::Barrier barrier(client, "barrier");
    ASSERT_TRUE(barrier.hold());
    sim.members->back_up();
    raise_revision();
    sim.scheduler.run_for(100ms);
    sim.after(100ms, [&sim] {
      sim.network.hold_requests(0, true);
      sim.members->restore(false);
    });
    sim.after(1s, [&] {
      sim.members->write({{"barrier"}});
      raise_revision();
    });
    sim.after(2s, [&sim] { sim.network.hold_requests(0, false); });
    EXPECT_TRUE(barrier.wait({.timeout = 2min}));
  });
}

TEST(Scenario, AWaiterWhoseKeyAHiddenRestoreHasRemovedDoesNotGetTheLock) {
  play([](Simulation& sim, const conclave::Client& client) {
    const auto holder = conclave::Session::open(client, {.ttl = 60s}).or_throw();
    const auto waiter = conclave::Session::open(client, {.ttl = 60s}).or_throw();
    const auto lock = conclave::Mutex(holder, "lock").lock().or_throw();
    sim.members->back_up();
    sim.after(100ms, [&sim] {
      sim.network.hold_requests(0, true);
      sim.members->restore(false);
    });
    sim.after(1s, [&sim, key = lock.key()] {
      for (int i = 0; i < 5; ++i) sim.members->write({});
      sim.members->write({{key}});
    });
    sim.after(2s, [&sim] { sim.network.hold_requests(0, false); });
    const auto granted = conclave::Mutex(waiter, "lock").lock();
    ASSERT_FALSE(granted);
    EXPECT_EQ(granted.error().code, Code::kAborted);
  });
}

TEST(Scenario, ADrainRemovesARecordThatARestoreHasBroughtBackUnderAnEarlierLease) {
  play([](Simulation& sim, const conclave::Client& client) {
    const auto record = [&sim] { return sim.history().find("/services/orders/a", sim.history().revision()); };
    conclave::Registry registry(client, conclave::RegistryOptions{60s});
    auto registration = registry.add({.service = "orders", .id = "a", .address = "10.0.0.1", .port = 80}).or_throw();
    ASSERT_TRUE(registration.wait_ready());
    sim.members->back_up();
    sim.members->revoke(record()->lease);
    sim.scheduler.run_for(3s);
    ASSERT_NE(record(), nullptr);
    sim.members->restore(true);
    ASSERT_TRUE(registration.drain({.grace = 0ms}));
    EXPECT_EQ(record(), nullptr);
  });
}

TEST(Scenario, AResponseIsNotRebuiltFromARestoredHistory) {
  play(Protocol::kIdentity, [](Simulation& sim, const conclave::Client& client) {
    sim.members->back_up();
    ASSERT_TRUE(client.put("data", std::string(3000, '.')));
    sim.network.lose_next_response();
    sim.network.lose_next_read();
    sim.after(1500ms, [&sim] {
      sim.network.hold_requests(0, true);
      sim.members->restore(false);
    });
    sim.after(2500ms, [&sim] {
      for (const char* value : {"other", "history"}) sim.members->write({{"data", value}});
    });
    sim.after(3s, [&sim] { sim.network.hold_requests(0, false); });
    const conclave::Txn txn = conclave::Txn().then(conclave::op::put("data", "new", {.prev_kv = true}));
    const auto done = client.commit(txn, {.timeout = 1min});
    ASSERT_FALSE(done);
    EXPECT_EQ(done.error().outcome, conclave::Outcome::kMayHaveHappened);
    EXPECT_EQ(done.error().detail.cause, conclave::ErrorCause::kUnknownClient);
  });
}

// The late request expects a version that the marker reaches again after the restore.
TEST(Scenario, ACommitDoesNotTakeALateOneFromBeforeARestoreForItsOwn) {
  play(Protocol::kFallback, [](Simulation& sim, const conclave::Client& client) {
    const auto session = conclave::Session::open(client, {.ttl = 60s}).or_throw();
    const auto lock = conclave::Mutex(session, "lock").lock().or_throw();
    sim.members->back_up();
    ASSERT_TRUE(lock.commit(put("first")));
    ASSERT_TRUE(lock.commit(put("second")));
    restore_unnoticed(sim, client);

    sim.network.deliver_next_request_late(2s);
    ASSERT_FALSE(lock.commit(put("late")));
    (void)lock.commit(put("third"));
    sim.scheduler.run_for(2s);
    sim.network.lose_next_request();
    const auto last = lock.commit(put("last"));
    EXPECT_EQ(last.has_value(), !sim.history().puts("data", "last").empty());
    EXPECT_TRUE(sim.history().puts("data", "late").empty());
  });
}

void write_other_keys(Simulation& sim, Time delay, int writes) {
  for (int i = 0; i < writes; ++i) sim.after(delay + i * 10ms, [&sim] { sim.members->write({{"other", ""}}); });
}

// In these two, the restored cluster applies the write below the revision that the client has read. The response is
// lost, and the cluster passes that revision before the client searches the history.
TEST(Scenario, AnAddThatARestoredClusterAppliesEarlyCountsOnce) {
  play(Protocol::kFallback, [](Simulation& sim, const conclave::Client& client) {
    const conclave::Counter counter(client, "counter");
    ASSERT_TRUE(counter.add(1));
    sim.members->back_up();
    write_other_keys(sim, 0ms, 5);
    sim.scheduler.run_for(1s);
    sim.network.lose_next_request();
    sim.network.lose_next_response();
    sim.after(100ms, [&sim] { sim.members->restore(false); });
    write_other_keys(sim, 1300ms, 10);
    sim.after(1450ms, [&sim] { sim.members->write({{"counter", "111"}, {"__counter", "another receipt"}}); });
    (void)counter.add(10, {.timeout = 1min});
    EXPECT_EQ(sim.history().puts("counter", "11").size(), 1U);
    EXPECT_EQ(counter.value().or_throw(), 111);
  });
}

TEST(Scenario, APushThatARestoredClusterAppliesEarlyIsNotRepeated) {
  play(Protocol::kFallback, [](Simulation& sim, const conclave::Client& client) {
    const conclave::Queue queue(client, "queue");
    ASSERT_TRUE(queue.push("first"));
    sim.members->back_up();
    write_other_keys(sim, 0ms, 5);
    sim.scheduler.run_for(1s);
    ASSERT_TRUE(queue.push("second"));
    sim.members->restore(false);
    sim.scheduler.run_for(100ms);
    conclave::internal::Access::core(client).endpoints().member(0)->forget_idle();  // the push must reach the member
    sim.network.lose_next_response();
    write_other_keys(sim, 800ms, 10);
    (void)queue.push("third", {.timeout = 1min});
    EXPECT_EQ(sim.history().puts("queue/", "third").size(), 1U);
  });
}

}  // namespace
}  // namespace sim::sdk
