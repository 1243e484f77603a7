// Lets a call time out at a chosen point. A short real timeout can expire before the call has sent its request, and
// the call then reports another error.
#pragma once

#include <gtest/gtest.h>

#include <chrono>
#include <future>

#include "conclave/session.h"
#include "runtime/clock.h"
#include "support/test_proxy.h"
#include "support/test_server.h"
#include "support/test_wait.h"

namespace conclave::testing {

// Runs `call` with a timeout, and moves the SDK's clock past that once `ready` returns true. Returns the call's error.
template <class Ready, class Call>
Error time_out_when(Ready ready, Call call) {
  constexpr std::chrono::seconds kTimeout{3};  // sessions with the default TTL survive this jump
  auto pending = std::async(std::launch::async, call, CallOptions{.timeout = kTimeout});
  EXPECT_TRUE(eventually(ready));
  internal::move_clock(kTimeout);
  const auto result = pending.get();
  EXPECT_FALSE(result);
  return result ? Error{} : result.error();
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
    return time_out_when([this] { return proxy_.watch_requests() > 0; }, wait);
  }

 private:
  const TestProxy proxy_;
  const Client client_ = Client::open({.endpoints = {proxy_.endpoint()}}).or_throw();
  const Session session_ = Session::open(client_, {.ttl = std::chrono::minutes(1)}).or_throw();
};

}  // namespace conclave::testing
