// Scenarios for two registrations with one ID.
#include <gtest/gtest.h>

#include <string>

#include "conclave/lease.h"
#include "conclave/registry.h"
#include "conclave/service_record.h"
#include "sim/sdk/play.h"

namespace sim::sdk::displacement_test {
namespace {

using conclave::Client;
using conclave::Code;
using State = conclave::RegistrationState;

constexpr const char* kKey = "/services/pay/a";

conclave::ServiceOptions on_port(std::uint16_t port) {
  return {.service = "pay", .id = "a", .address = "10.0.0.7", .port = port};
}

// A registry with one instance, which the port identifies.
struct Program {
  Program(Simulation& sim, const Client& client, std::uint16_t port)
      : registry(client), self(registry.add(on_port(port)).or_throw()) {
    self.wait_ready({.timeout = 10s}).or_throw();
    sim.scheduler.run_for(2s);
  }
  conclave::Registry registry;
  conclave::Registration self;
};

conclave::KeyValue stored(const Client& client) { return client.get(kKey).or_throw().value_or(conclave::KeyValue{}); }

conclave::Instance listed(const Client& client) {
  return conclave::decode_service_record(kKey, stored(client).value).value_or(conclave::Instance{});
}

TEST(Displacement, EndsWhenTheNewerInstanceLeaves) {
  play([](Simulation& sim, const Client& client) {
    Program first(sim, client, 1);
    for (int round = 0; round < 2; ++round) {
      Program second(sim, client, 2);
      ASSERT_TRUE(second.self.set_weight(5));
      const conclave::Revision revision = stored(client).mod_revision;
      sim.scheduler.run_for(60s);
      EXPECT_EQ(stored(client).mod_revision, revision);
      EXPECT_EQ(first.self.state(), State::kDisplaced);
      EXPECT_EQ(first.self.set_weight(7).error().code, Code::kAborted);
      const conclave::Error waited = first.self.wait_ready({.timeout = 1s}).error();
      EXPECT_EQ(waited.code, Code::kAborted);
      EXPECT_NE(waited.message.find("newer instance"), std::string::npos);

      ASSERT_TRUE(round == 0 ? second.self.close() : second.registry.close());
      sim.scheduler.run_for(2s);
      ASSERT_EQ(first.self.state(), State::kRegistered);
      EXPECT_EQ(listed(client).port, 1);
      EXPECT_EQ(listed(client).weight, 100);
    }
    EXPECT_TRUE(first.self.close());
    EXPECT_EQ(listed(client).port, 0);
  });
}

TEST(Displacement, EndsWhenTheNewerInstanceExpires) {
  for (const bool loses_lease : {false, true}) {
    play([loses_lease](Simulation& sim, const Client& client) {
      const Program first(sim, client, 1);
      const conclave::LeaseId own = stored(client).lease;
      conclave::Instance crashed = listed(client);
      crashed.port = 2;
      ++crashed.started_ms;
      const conclave::LeaseId lease = conclave::grant_lease(client, 30s).or_throw().id;
      ASSERT_TRUE(client.put(kKey, conclave::encode_service_record(crashed).or_throw(), {.lease = lease}));
      sim.scheduler.run_for(2s);
      if (loses_lease) sim.members->revoke(static_cast<std::int64_t>(own));
      sim.scheduler.run_for(20s);
      EXPECT_EQ(first.self.state(), State::kDisplaced);
      EXPECT_EQ(listed(client).port, 2);
      sim.scheduler.run_for(15s);
      EXPECT_EQ(first.self.state(), State::kRegistered);
      EXPECT_EQ(listed(client).port, 1);
    });
  }
}

TEST(Displacement, LeavesTheIdToTheNewestOfThoseWaiting) {
  play([](Simulation& sim, const Client& client) {
    const Program first(sim, client, 1);
    const Program second(sim, client, 2);
    ASSERT_TRUE(Program(sim, client, 3).self.close());
    sim.scheduler.run_for(5s);
    EXPECT_EQ(listed(client).port, 2);
    EXPECT_EQ(first.self.state(), State::kDisplaced);
    EXPECT_EQ(second.self.state(), State::kRegistered);
  });
}

TEST(Displacement, EndsWithARestoreOfTheOwnRecord) {
  play([](Simulation& sim, const Client& client) {
    const Program first(sim, client, 1);
    sim.members->back_up();
    Program second(sim, client, 2);
    sim.members->restore(true);
    (void)second.registry.close();  // its lease is unknown by now
    sim.scheduler.run_for(60s);
    EXPECT_EQ(first.self.state(), State::kRegistered);
    EXPECT_EQ(listed(client).port, 1);
  });
}

TEST(Displacement, ThenClosingTouchesNothingAndIsFinal) {
  for (const bool drains : {false, true}) {
    play([drains](Simulation& sim, const Client& client) {
      Program first(sim, client, 1);
      Program second(sim, client, 2);
      const conclave::Revision revision = stored(client).mod_revision;
      const Time began = sim.scheduler.now();
      if (drains) {
        EXPECT_EQ(first.self.drain({.grace = 60s}).error().code, Code::kAborted);
      } else {
        EXPECT_TRUE(first.registry.close());
      }
      EXPECT_LT(sim.scheduler.now() - began, 2s);
      sim.scheduler.run_for(20s);
      EXPECT_EQ(stored(client).mod_revision, revision);
      EXPECT_EQ(first.self.state(), State::kGone);
      ASSERT_TRUE(second.self.close());
      sim.scheduler.run_for(20s);
      EXPECT_EQ(listed(client).port, 0);
    });
  }
}

TEST(Displacement, LetsTheRegistryAddTheIdAgain) {
  play([](Simulation& sim, const Client& client) {
    Program first(sim, client, 1);
    const Program second(sim, client, 2);
    const auto again = first.registry.add(on_port(3)).or_throw();
    sim.scheduler.run_for(5s);
    EXPECT_EQ(listed(client).port, 3);
    EXPECT_EQ(first.self.state(), State::kGone);
  });
}

}  // namespace
}  // namespace sim::sdk::displacement_test
