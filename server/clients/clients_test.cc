#include <gmock/gmock.h>

#include <random>
#include <thread>

#include "clients/monitor.h"

namespace clients {
namespace {

using namespace std::chrono_literals;
using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;
using Meters = std::vector<std::shared_ptr<Meter>>;
using Slots = std::vector<std::unique_ptr<StreamSlot>>;

struct ManualClock final : Clock {
  std::chrono::nanoseconds now{0};
  std::chrono::nanoseconds monotonic() override { return now; }
  std::chrono::nanoseconds wall() override { return now; }
};

class ClientsTest : public testing::Test {
 protected:
  Meters leak_connections(const std::string& address) {
    Meters meters;
    while (auto meter = ledger.connect(address)) meters.push_back(std::move(meter));
    return meters;
  }
  static Slots leak_streams(const std::shared_ptr<Meter>& meter, const std::string& user,
                            StreamKind kind = kOrdinaryStream) {
    Slots slots;
    while (auto slot = StreamSlot::take(meter, user, kind)) slots.push_back(std::move(slot));
    return slots;
  }
  conclavepb::ClientLoad listed(const std::string& user, const std::string& address) {
    clock.now += 100ms;
    const conclavepb::ClientListResponse list = monitor.list();
    for (const auto& client : list.clients()) {
      if (client.user() == user && client.address() == address) return client;
    }
    return {};
  }
  std::vector<std::string> warnings() {
    clock.now += 100ms;
    std::vector<std::string> lines;
    const conclavepb::ClientListResponse list = monitor.list();
    for (const auto& client : list.clients()) {
      for (const auto& warning : client.warnings())
        lines.push_back(client.user() + "@" + client.address() + ": " + warning.text() + ": " + warning.key());
    }
    return lines;
  }
  void pass(std::chrono::seconds time) {
    for (; time > 0s; --time) {
      clock.now += 1s;
      monitor.step();
    }
  }

  ManualClock clock;
  int64_t used_bytes = 0;
  Ledger ledger{730};
  Monitor monitor{ledger, clock, 50'000'000, [this] { return used_bytes; }};
};

TEST_F(ClientsTest, OneAddressGetsNearlyAllConnectionsAndOthersTheRest) {
  const Meters leaked = leak_connections("10.0.0.7:1234");
  EXPECT_EQ(std::ranges::count(leaked, false, &Meter::over_share), 685);
  EXPECT_EQ(leaked.size(), 708U);
  const auto other = ledger.connect("[::1]:80");
  ASSERT_NE(other, nullptr);
  EXPECT_FALSE(other->over_share());
  leaked.front()->count("app", {});
  for (size_t i = 1; i < 500; ++i) leaked[i]->count("leak", {});
  EXPECT_THAT(warnings(), ElementsAre("leak@10.0.0.7: holds 708 of the member's 730 connections: "));
  EXPECT_EQ(listed("", "[::1]").connections(), 1);
  EXPECT_TRUE(leaked.back()->must_close());
  for (size_t i = 0; i + 1 < leaked.size(); ++i) leaked[i]->close();
  EXPECT_FALSE(leaked.back()->must_close());
  leaked.back()->close();
  EXPECT_THAT(warnings(), IsEmpty());
  EXPECT_EQ(ledger.connections().used(), 1);
}

TEST_F(ClientsTest, AConnectionKeepsALeaseUntilItsLongestRenewalRunsOut) {
  const auto meter = ledger.connect("10.0.0.7:1");
  EXPECT_FALSE(meter->keeps_lease(100s));
  meter->renewed_lease(0s);  // the lease does not exist
  EXPECT_FALSE(meter->keeps_lease(100s));
  meter->renewed_lease(25s);
  EXPECT_TRUE(meter->keeps_lease(100s));
  meter->renewed_lease(10s);
  EXPECT_TRUE(meter->keeps_lease(110s));
  EXPECT_TRUE(meter->keeps_lease(124s));
  EXPECT_FALSE(meter->keeps_lease(125s));
  meter->renewed_lease(600s);
  EXPECT_TRUE(meter->keeps_lease(200s));
  EXPECT_FALSE(meter->keeps_lease(230s));
}

// The I/O thread passes both fresh and cached times.
TEST_F(ClientsTest, AConnectionWithoutARenewalKeepsNoLeaseAtAnEarlierTime) {
  const auto meter = ledger.connect("10.0.0.7:1");
  EXPECT_FALSE(meter->keeps_lease(101s));
  EXPECT_FALSE(meter->keeps_lease(100s));
}

TEST_F(ClientsTest, LeakedConnectionsThatRenewLeasesLeaveRoomAtTheirAddress) {
  Meters meters;
  while (auto meter = ledger.connect("10.0.0.7:1")) meters.push_back(std::move(meter));
  for (const auto& meter : meters) {
    meter->renewed_lease(600s);
    if (!meter->keeps_lease(100s)) meter->close();
  }
  const auto later = ledger.connect("10.0.0.7:1");
  ASSERT_NE(later, nullptr);
  later->renewed_lease(600s);
  EXPECT_FALSE(later->keeps_lease(100s));
  (*std::ranges::find_if(meters, &Meter::over_share))->close();
  EXPECT_TRUE(later->keeps_lease(100s));
}

TEST_F(ClientsTest, ReplicasThatLeakTogetherLeaveTheReserveToOthers) {
  Meters meters;
  for (int i = 0; i < 1000; ++i) meters.push_back(ledger.connect("replica" + std::to_string(i % 4)));
  std::erase(meters, nullptr);
  for (const auto& meter : meters) {
    if (meter->over_share()) meter->close();
  }
  const Meters bystander = leak_connections("bystander");
  EXPECT_EQ(std::ranges::count(bystander, false, &Meter::over_share), 34);  // all but the last 1/64 of the limit
}

TEST_F(ClientsTest, ManySmallHoldersCanUseTheWholeLimit) {
  Meters meters;
  for (int i = 0; i < 730; ++i) ASSERT_NE(meters.emplace_back(ledger.connect(std::to_string(i))), nullptr);
  EXPECT_EQ(ledger.connect("another"), nullptr);
}

TEST_F(ClientsTest, ASeriesOfLeaksLeavesStreamsForANewClient) {
  std::vector<Slots> leaks;
  for (int i = 0; i < 10; ++i) leaks.push_back(leak_streams(ledger.connect("10.0.0." + std::to_string(i)), "app"));
  EXPECT_NE(StreamSlot::take(ledger.connect("10.0.1.1"), "app", kOrdinaryStream), nullptr);
}

TEST_F(ClientsTest, LeakedStreamsSpareKeepalivesOtherUsersAndOtherConnections) {
  const auto meter = ledger.connect("10.0.0.7:1");
  const Slots leaked = leak_streams(meter, "app");
  EXPECT_EQ(leaked.size(), 61'440U);
  EXPECT_NE(StreamSlot::take(meter, "app", kKeepaliveStream), nullptr);
  EXPECT_NE(StreamSlot::take(meter, "other", kOrdinaryStream), nullptr);
  EXPECT_EQ(leak_streams(ledger.connect("10.0.0.7:2"), "app").size(), 16U);
  leaked.front()->set_watches(1, "jobs/1");
  EXPECT_THAT(warnings(), ElementsAre("app@10.0.0.7: holds 61440 of the member's 65536 streams: jobs/1"));
}

TEST_F(ClientsTest, LeakedKeepalivesSpareThoseOfOthers) {
  const Slots leaked = leak_streams(ledger.connect("10.0.0.7:1"), "app", kKeepaliveStream);
  EXPECT_NE(StreamSlot::take(ledger.connect("10.0.0.8:1"), "app", kKeepaliveStream), nullptr);
  EXPECT_THAT(warnings(), ElementsAre("app@10.0.0.7: holds 61440 of the member's 65536 keepalive streams: "));
}

TEST_F(ClientsTest, AStreamMovesToTheUserWhoIsRecognizedLater) {
  auto slot = StreamSlot::take(ledger.connect("10.0.0.7:1"), "", kOrdinaryStream);
  slot->set_watches(kWarningWatches, "jobs/");
  slot->count("app", {});
  EXPECT_EQ(listed("app", "10.0.0.7").watches(), kWarningWatches);
  EXPECT_EQ(listed("app", "10.0.0.7").streams(), 1);
  EXPECT_EQ(listed("", "10.0.0.7").streams(), 0);
  slot.reset();
  EXPECT_EQ(listed("app", "10.0.0.7").watches(), 0);
}

TEST_F(ClientsTest, AFloodIsLoggedOnceAMinuteAndForgottenAfterItEnds) {
  const auto meter = ledger.connect("10.0.0.7:1");
  testing::internal::CaptureStderr();
  for (int second = 0; second < 70; ++second) {
    meter->count("app", {"rare"});
    for (int i = 1; i < 12'000; ++i) meter->count("app", {"hot"});
    meter->received(700);
    meter->sent(300);
    pass(1s);
  }
  const std::string log = testing::internal::GetCapturedStderr();
  EXPECT_EQ(std::ranges::count(log, '\n'), 2) << log;
  for (const char* part : {"heavy client", "app", "10.0.0.7", "makes 12000 calls per second", "hot"})
    EXPECT_THAT(log, HasSubstr(part));
  EXPECT_NEAR(listed("app", "10.0.0.7").bytes_per_second(), 1000, 20);
  meter->close();
  pass(10s);
  EXPECT_EQ(monitor.list().clients_size(), 0);
}

TEST_F(ClientsTest, ANearlyFullQuotaNamesTheLargestWriterOfTheLastHour) {
  const auto meter = ledger.connect("10.0.0.7:1");
  meter->count("former", {"old/1", 9'000'000});
  pass(3600s);
  meter->count("app", {"small", 10});
  meter->count("app", {"events/1", 1'000'000});
  meter->count("app", {"small", 10});
  pass(600s);
  meter->count("other", {"small", 10});
  EXPECT_THAT(warnings(), IsEmpty());
  used_bytes = 41'000'000;
  EXPECT_THAT(warnings(), ElementsAre(testing::MatchesRegex("app@10.0.0.7: sent 1000020 bytes .*: events/1")));
  pass(3600s);
  meter->count("other", {"small", 10});
  EXPECT_THAT(warnings(), IsEmpty());  // too little to be the cause
}

TEST_F(ClientsTest, ShortConnectionsFromManyAddressesKeepTheTableAndTheListBounded) {
  const auto call_once = [&](const std::string& address, int64_t bytes) {
    const auto meter = ledger.connect(address + ":1");
    meter->count("app", {});
    meter->sent(bytes);
    meter->close();
  };
  call_once("heavy", 1'000'000);
  for (int i = 0; i < 30'000; ++i) call_once(std::to_string(i), 10);
  EXPECT_LE(ledger.accounts().size(), 4 * kIdleAccountsMax);
  EXPECT_EQ(listed("app", "heavy").bytes_per_second(), 1'000'000);
  EXPECT_LE(monitor.list().clients_size(), 2 * kListedPerFigure);
}

TEST_F(ClientsTest, EveryChargeIsReleased) {
  const auto use = [this](unsigned seed) {
    std::mt19937 random(seed);
    const auto user = [&] { return std::string(random() % 3, 'u'); };
    for (int connection = 0; connection < 200; ++connection) {
      const auto meter = ledger.connect(std::to_string(random() % 3));
      Slots slots;
      for (int i = 0; i < 10; ++i) {
        slots.push_back(StreamSlot::take(meter, user(), random() % 2 == 0 ? kOrdinaryStream : kKeepaliveStream));
        slots[random() % slots.size()]->set_watches(static_cast<int64_t>(random() % 5), "key");
        slots[random() % slots.size()]->count(user(), {"key", 1});
      }
      slots.clear();
      meter->close();
      meter->count(user(), {});  // a call that was deferred
      monitor.step();
    }
  };
  {
    const std::jthread other(use, 1);
    use(2);
  }
  for (const auto& account : ledger.accounts()) {
    for (const auto* held : {&account->address_connections, &account->connections, &account->streams.front(),
                             &account->streams.back(), &account->watches})
      EXPECT_EQ(held->load(), 0);
  }
  EXPECT_EQ(
      ledger.connections().used() + ledger.streams(kOrdinaryStream).used() + ledger.streams(kKeepaliveStream).used(),
      0);
}

using Refusals = std::vector<std::unique_ptr<DelayedRefusal>>;

TEST_F(ClientsTest, RefusalsAreSpacedAndALeakDoesNotDelayThoseOfOtherConnections) {
  const auto leaker = ledger.connect("10.0.0.1:1");
  Refusals leaked;
  for (int i = 0; i < 16 + 5'000; ++i) leaked.push_back(DelayedRefusal::start(leaker, 100s));
  EXPECT_EQ(leaked.front()->due(), 101s);
  EXPECT_EQ(leaked.back()->due(), 101s + 4'999ms);
  EXPECT_EQ(DelayedRefusal::start(ledger.connect("10.0.0.1:2"), 100s)->due(), 101s + 16ms);
  leaked.clear();
  EXPECT_EQ(DelayedRefusal::start(leaker, 200s)->due(), 201s);
}

TEST_F(ClientsTest, ARefusalIsDueSoonerOnceALeakOverManyConnectionsHasEnded) {
  Refusals leaked;
  for (int i = 0; i < 100; ++i) leaked.push_back(DelayedRefusal::start(ledger.connect("10.0.0.1:1"), 100s));
  const auto neighbor = DelayedRefusal::start(ledger.connect("10.0.0.1:2"), 100s);
  EXPECT_EQ(neighbor->due(), 101s + 100ms);
  leaked.clear();
  EXPECT_EQ(neighbor->due(), 101s);
}

TEST_F(ClientsTest, OnlyTheFirstDelayedRefusalsOfAConnectionExceedTheLimit) {
  const auto fill = [](const std::shared_ptr<Meter>& meter) {
    Refusals refusals;
    while (auto refusal = DelayedRefusal::start(meter, 0s)) refusals.push_back(std::move(refusal));
    return refusals;
  };
  const auto neighbor = ledger.connect("10.0.0.1:2");
  Refusals leaked = fill(ledger.connect("10.0.0.1:1"));
  EXPECT_EQ(std::ssize(leaked), 16 + kDelayedRefusalsMax);
  EXPECT_EQ(std::ssize(fill(neighbor)), 16);
  leaked.clear();
  EXPECT_EQ(std::ssize(fill(neighbor)), 16 + kDelayedRefusalsMax);
}

}  // namespace
}  // namespace clients
