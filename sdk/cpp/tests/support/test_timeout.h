// Lets a call time out at a chosen point. A short real timeout can expire before the call has sent its request, and
// the call then reports another error.
#pragma once

#include <gtest/gtest.h>

#include <chrono>
#include <future>
#include <stop_token>
#include <utility>

#include "client/core.h"
#include "conclave/session.h"
#include "runtime/clock.h"
#include "support/test_proxy.h"
#include "support/test_server.h"
#include "support/test_wait.h"

namespace conclave::testing {

inline constexpr std::chrono::seconds kTimeoutWithinSession{3};  // a session with the default TTL survives this jump

// Runs `call(CallOptions)` on another thread with `timeout`, and returns its result. Once `reached()` is true, which
// must imply that the call has begun, it advances the SDK's clock by `timeout`.
template <class Condition, class Call>
auto expire_when(Condition reached, Call call, std::chrono::milliseconds timeout = std::chrono::hours(1)) {
  std::stop_source stop;
  auto result =
      std::async(std::launch::async, std::move(call), CallOptions{.timeout = timeout, .stop = stop.get_token()});
  EXPECT_TRUE(eventually(std::move(reached)));
  internal::move_clock(timeout);
  EXPECT_EQ(result.wait_for(std::chrono::seconds(10)), std::future_status::ready) << "the call outlasts its timeout";
  stop.request_stop();
  return result.get();
}

// Whether an attempt of a call has failed on the client's first endpoint since its last response.
inline bool attempt_failed(const Client& client) {
  return internal::Access::core(client).endpoints().last_error(0).has_value();
}

// A put that times out after its first endpoint has failed. No other call may have failed since the last response.
inline Result<PutResult> put_until_refused(const Client& client) {
  return expire_when([&] { return attempt_failed(client); },
                     [&](const CallOptions& call) { return client.put("k", "refused", {.call = call}); });
}

// A client and a session for one recipe call that times out while it waits for a watch event.
class TimeoutClient {
 public:
  explicit TimeoutClient(const TestServer& server) : proxy_(server.port()) {}

  const Client& client() const { return client_; }
  const Session& session() const { return session_; }

  // `wait` must open the client's first watch.
  template <class Wait>
  Error time_out(Wait wait) const {
    const auto result = expire_when([this] { return proxy_.watch_requests() > 0; }, wait, kTimeoutWithinSession);
    EXPECT_FALSE(result);
    return result ? Error{} : result.error();
  }

 private:
  const TestProxy proxy_;
  const Client client_ = Client::open({.endpoints = {proxy_.endpoint()}}).or_throw();
  const Session session_ = Session::open(client_, {.ttl = std::chrono::minutes(1)}).or_throw();
};

}  // namespace conclave::testing
