#include <gtest/gtest.h>

#include <atomic>
#include <chrono>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "conclave/stm.h"
#include "support/test_server.h"

namespace conclave::stm_test {
namespace {

using namespace std::chrono_literals;
using testing::TestServer;

TEST(Stm, ReadsOneRevisionAndLosesNoUpdate) {
  constexpr int kAccounts = 4;
  constexpr int kTotal = 400;
  TestServer server;
  const Client client = server.client();
  const auto account = [](int i) { return "accounts/" + std::to_string(i); };
  for (int i = 0; i < kAccounts; ++i) (void)client.put(account(i), std::to_string(kTotal / kAccounts)).or_throw();
  std::atomic<int> runs{0};
  std::vector<std::jthread> threads;
  for (int i = 0; i < 4; ++i) {
    threads.emplace_back([&, i] {
      for (int n = 0; n < 20; ++n) {
        const int from = (i + n) % kAccounts;
        const int to = (from + 1 + n % 3) % kAccounts;
        const auto moved =
            atomically(client,
                       [&](Stm& stm) -> Status {
                         ++runs;
                         std::vector<int> money;
                         int total = 0;
                         for (int a = 0; a < kAccounts; ++a) {
                           const auto value = stm.get(account(a));
                           if (!value) return fail(value.error());
                           money.push_back(std::stoi(**value));
                           total += money.back();
                         }
                         EXPECT_EQ(total, kTotal);  // also in a run that is in vain
                         stm.put(account(from), std::to_string(money[static_cast<std::size_t>(from)] - 1));
                         stm.put(account(to), std::to_string(money[static_cast<std::size_t>(to)] + 1));
                         return {};
                       },
                       {.call = {.timeout = 60s}});
        ASSERT_TRUE(moved) << to_string(moved.error());
      }
    });
  }
  threads.clear();
  EXPECT_GE(runs, 4 * 20);
  int total = 0;
  for (int i = 0; i < kAccounts; ++i) total += std::stoi(client.get(account(i)).or_throw()->value);
  EXPECT_EQ(total, kTotal);
}

TEST(Stm, WritesNothingWhenItEndsWithoutSuccess) {
  TestServer server;
  const Client client = server.client();
  (void)client.put("read", "1").or_throw();
  const auto refused = atomically(client, [](Stm& stm) -> Status {
    stm.put("written", "x");
    EXPECT_EQ(stm.get("written").or_throw(), "x");  // its own write
    stm.del("written");
    EXPECT_FALSE(stm.get("written").or_throw().has_value());
    stm.put("written", "x");
    return fail(Code::kFailedPrecondition, "not today");
  });
  ASSERT_FALSE(refused);
  EXPECT_EQ(refused.error().message, "not today");
  int runs = 0;
  const auto beaten = atomically(client,
                                 [&](Stm& stm) -> Status {
                                   ++runs;
                                   (void)stm.get("read").or_throw();
                                   (void)client.put("read", "changed").or_throw();
                                   stm.put("written", "x");
                                   return {};
                                 },
                                 {.attempts_max = 3});
  ASSERT_FALSE(beaten);
  EXPECT_EQ(beaten.error().code, Code::kAborted);
  EXPECT_EQ(runs, 3);
  EXPECT_FALSE(client.get("written").or_throw().has_value());
  auto only_read = atomically(client, [](Stm& stm) -> Status {
    (void)stm.get("read").or_throw();
    return {};
  });
  EXPECT_EQ(std::move(only_read).or_throw().attempts, 1);
}

}  // namespace
}  // namespace conclave::stm_test
