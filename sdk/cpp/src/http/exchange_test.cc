#include "http/exchange.h"

#include <gtest/gtest.h>

namespace conclave::inline v1::internal {
namespace {

// A handler may own the exchange. libc++ leaves a small function in its place when it is moved.
TEST(HttpExchange, ReleasesItsHandlerAfterCallingIt) {
  const auto calls = std::make_shared<int>(0);
  const auto exchange =
      std::make_shared<HttpExchange>(StreamRequest{}, nullptr, [calls](const HttpReply&) { ++*calls; });
  exchange->refuse({.failure = "refused"});
  EXPECT_EQ(*calls, 1);
  EXPECT_EQ(calls.use_count(), 1);
}

}  // namespace
}  // namespace conclave::inline v1::internal
