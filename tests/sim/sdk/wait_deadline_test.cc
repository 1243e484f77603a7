// Scenarios for the error that a wait of a recipe reports at its deadline.
#include <gtest/gtest.h>

#include <functional>
#include <string>
#include <vector>

#include "client/core.h"
#include "conclave/barrier.h"
#include "conclave/election.h"
#include "conclave/mutex.h"
#include "conclave/queue.h"
#include "conclave/semaphore.h"
#include "conclave/shared_mutex.h"
#include "conclave/watch.h"
#include "sim/sdk/play.h"

namespace sim::sdk::wait_deadline_test {
namespace {

using conclave::CallOptions;
using conclave::Client;
using conclave::Code;
using conclave::Queue;
using conclave::Watch;
using conclave::internal::Access;

// Each wait needs a new connection, which is not ready by the deadline.
TEST(WaitDeadline, IsATimeoutWhileTheRequestWaitsForAConnectionToAHealthyMember) {
  using Wait = std::function<conclave::Error(const conclave::Session&, const Client&, const CallOptions&)>;
  const std::vector<Wait> waits = {
      [](auto& session, auto&, auto& call) { return conclave::Semaphore(session, "s", 1).acquire(call).error(); },
      [](auto& session, auto&, auto& call) { return conclave::Mutex(session, "m").lock(call).error(); },
      [](auto& session, auto&, auto& call) { return conclave::SharedMutex(session, "r").lock_shared(call).error(); },
      [](auto& session, auto&, auto& call) { return conclave::Election(session, "e").campaign("", call).error(); },
      [](auto&, auto& client, auto& call) { return conclave::Barrier(client, "b").wait(call).error(); },
      [](auto&, auto& client, auto& call) { return Queue(client, "q").pop(call).error(); }};
  for (std::size_t i = 0; i < waits.size(); ++i) {
    for (const auto timeout : {100ms, 1500ms}) {
      SCOPED_TRACE("wait " + std::to_string(i) + " for " + std::to_string(timeout.count()) + " ms");
      play([&](Simulation& sim, const Client& client) {
        const auto session = conclave::Session::open(client, {.ttl = 60s}).or_throw();
        const Watch watch = Watch::open(client, {.key = "busy"}).or_throw();
        ASSERT_TRUE(watch.wait_ready());
        for (Time delay = 200ms; delay < timeout; delay += 200ms)
          sim.after(delay, [&sim] { sim.members->write({{"busy", ""}}); });
        sim.network.handshake = 2s;
        Access::core(client).endpoints().member(0)->forget_idle();
        const conclave::Error error = waits[i](session, client, {.timeout = timeout});
        EXPECT_EQ(error.code, Code::kDeadlineExceeded) << to_string(error);
        sim.network.handshake = {};
      });
    }
  }
}

}  // namespace
}  // namespace sim::sdk::wait_deadline_test
