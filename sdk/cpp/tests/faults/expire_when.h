// Makes a call time out at a chosen moment, however late its threads are scheduled.
#pragma once

#include <gtest/gtest.h>

#include <chrono>
#include <future>
#include <stop_token>
#include <utility>

#include "client/core.h"
#include "runtime/clock.h"
#include "support/test_wait.h"

namespace conclave::testing {

// Runs `call(CallOptions)` on another thread with a timeout of one hour, and returns its result. Once `reached()` is
// true, which must imply that the call has begun, it advances the SDK's clock by that hour. This ends all sessions.
template <class Condition, class Call>
auto expire_when(Condition reached, Call call) {
  constexpr std::chrono::hours kTimeout{1};
  std::stop_source stop;
  auto result =
      std::async(std::launch::async, std::move(call), CallOptions{.timeout = kTimeout, .stop = stop.get_token()});
  EXPECT_TRUE(eventually(std::move(reached)));
  internal::move_clock(kTimeout);
  EXPECT_EQ(result.wait_for(std::chrono::seconds(10)), std::future_status::ready) << "the call outlasts its timeout";
  stop.request_stop();
  return result.get();
}

// Whether an attempt of a call has failed on the client's first endpoint since its last response.
inline bool attempt_failed(const Client& client) {
  return internal::Access::core(client).endpoints().last_error(0).has_value();
}

// A put that times out after its first endpoint has failed.
inline Result<PutResult> put_until_refused(const Client& client) {
  return expire_when([&] { return attempt_failed(client); },
                     [&](const CallOptions& call) { return client.put("k", "refused", {.call = call}); });
}

}  // namespace conclave::testing
