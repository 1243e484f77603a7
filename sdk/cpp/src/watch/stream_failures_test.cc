#include "watch/stream_failures.h"

#include <gtest/gtest.h>

#include "client/core.h"

namespace conclave::internal::stream_failures_test {
namespace {

TEST(StreamFailures, PreferAHealthyMemberWhoseStreamHasFailedToAFailedMember) {
  const Client client =
      Client::open({.endpoints = {"127.0.0.1:1", "127.0.0.1:2", "127.0.0.1:3"}, .quiet = true}).or_throw();
  Core& core = Access::core(client);
  StreamFailures failures(core);
  failures.avoid(1);
  failures.avoid(2);
  ASSERT_EQ(failures.choose_endpoint(), 0U);
  core.endpoints().bad(0, "stalled");
  EXPECT_NE(failures.choose_endpoint(), 0U);
}

}  // namespace
}  // namespace conclave::internal::stream_failures_test
