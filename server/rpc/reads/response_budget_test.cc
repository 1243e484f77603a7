#include "rpc/reads/response_budget.h"

#include <gtest/gtest.h>

#include <vector>

namespace rpc {
namespace {

class ResponseBudgetTest : public testing::Test {
 protected:
  using Charge = ResponseBudget::Charge;
  using Step = ResponseBudget::Step;
  static constexpr size_t kMiB = 1 << 20;

  static Charge on_new_connection() { return {.connection = std::make_shared<http::Peer>()}; }
  // Adds 1 MiB to a gRPC response of `size` bytes. False: it is complete or has to wait.
  bool advance(Charge& charge, size_t size) {
    const Step step = charge.bytes == 0 ? Step::kStart : Step::kGrow;
    if (charge.bytes == size || !budget_.allows(charge, step)) return false;
    budget_.begin(charge, step);
    budget_.resize(charge, charge.bytes + kMiB);
    if (charge.bytes == size) budget_.complete(charge);
    return true;
  }
  void advance_all(std::vector<Charge>& charges, size_t size) {
    for (bool progress = true; progress;) {
      progress = false;
      for (Charge& charge : charges) progress = advance(charge, size) || progress;
    }
  }

  ResponseBudget budget_;
};

TEST_F(ResponseBudgetTest, OneConnectionHoldsOneHugeResponseAndBlocksNoOther) {
  constexpr size_t kSize = 1000 * kMiB;
  std::vector<Charge> unread(40, on_new_connection());
  advance_all(unread, kSize);
  EXPECT_LE(budget_.bytes(), kSize + ResponseBudget::kConnectionBytes);
  std::vector<Charge> other = {on_new_connection()};
  advance_all(other, kSize);
  EXPECT_EQ(other[0].bytes, kSize);
}

TEST_F(ResponseBudgetTest, ManyConnectionsStayWithinTheProcessBudgetAndAllComplete) {
  constexpr size_t kSize = 100 * kMiB;
  std::vector<Charge> charges(150);
  for (Charge& charge : charges) charge = on_new_connection();
  while (!charges.empty()) {
    advance_all(charges, kSize);
    ASSERT_LE(budget_.bytes(), ResponseBudget::kProcessBytes + 2 * kSize);
    for (Charge& charge : charges) {
      if (charge.bytes == kSize) budget_.resize(charge, 0);
    }
    ASSERT_GT(std::erase_if(charges, [](const Charge& charge) { return charge.bytes == 0; }), 0u) << "deadlock";
  }
  EXPECT_EQ(budget_.bytes(), 0u);
}

}  // namespace
}  // namespace rpc
