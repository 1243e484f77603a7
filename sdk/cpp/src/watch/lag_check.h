// Finds out whether a member still applies the cluster's entries. A member that does not leaves its watch streams
// silent, although it sends heartbeats, confirms watches and responds to probes.
//
// The check is a linearizable read. Conclave and etcd both respond to it only once the member has applied everything
// that was committed before it, which on an idle cluster is at once.
#pragma once

#include <chrono>
#include <cstddef>
#include <functional>

#include "client/core.h"

namespace conclave::inline v1::internal {

constexpr std::chrono::seconds kLagCheckInterval{5};
constexpr std::chrono::seconds kLagMax{2};

using LagChecked = std::function<void(Core&, bool lags)>;

// Sends a read to `endpoint`, and with `confirm` a second one if the first is refused early. `lags` is set unless the
// member has served one within kLagMax. `then` runs on a transport thread, the timer thread or inside this call. It
// does not run if the result says nothing about the member, as after a connection failure.
void check_lag(Core& core, std::size_t endpoint, bool confirm, const LagChecked& then);

}  // namespace conclave::inline v1::internal
