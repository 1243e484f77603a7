// Limits on what an entry reads and stages. None of them may change what it writes.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "apply/machine_test.h"
#include "apply/read_txn.h"

namespace apply {
namespace {

using namespace build;
using testing::HasSubstr;
using testing::StartsWith;

constexpr size_t kCostValueBytes = 10'000;

class Cost : public testing::Test {
 protected:
  // Revisions 2 to 11 put k0 to k9.
  void fill() {
    machine_.open();
    for (char digit = '0'; digit <= '9'; ++digit) {
      machine_.run(put(std::string("k") + digit, std::string(kCostValueBytes, digit)));
    }
  }
  static RangeRequest smallest_value() {
    RangeRequest request = range("k", "l");
    request.set_sort_target(RangeRequest::VALUE);
    request.set_sort_order(RangeRequest::ASCEND);
    request.set_limit(1);
    return request;
  }
  int64_t count(const std::string& key, const std::string& end) {
    etcdserverpb::RangeResponse response;
    EXPECT_TRUE(machine_.mvcc->reader()->range(range(key, end), &response));
    return response.count();
  }
  Status read(const TxnRequest& request, mvcc::ReadBudget& budget) {
    etcdserverpb::TxnResponse response;
    return read_txn(*machine_.mvcc->reader(), request, budget, &response);
  }

  Machine machine_;
};

TEST_F(Cost, AWriteWhoseResponseIsTooLargeIsAppliedAndSaysSo) {
  machine_.responses.bytes_max = 5 * kCostValueBytes;
  fill();
  EXPECT_THAT(machine_.run(txn({}, {op(put("a")), op(range("k", "l")), op(put("b"))})),
              HasSubstr("was applied at revision 12 (success branch), but its response was dropped: the response would "
                        "exceed 50000 bytes"));
  EXPECT_EQ(machine_.last.outcomes.front().response.error().code, Code::kUnknown);
  EXPECT_EQ(count("a", "c"), 2);
  EXPECT_THAT(machine_.run(erase("k", "l", true)), HasSubstr("was applied at revision 13, but"));
  EXPECT_EQ(count("k", "l"), 0);
}

TEST_F(Cost, PreviousValuesOfPutsCountTowardsTheResponse) {
  machine_.responses.bytes_max = kCostValueBytes * 3 / 2;
  fill();
  EXPECT_THAT(machine_.run(txn({}, {op(with_previous(put("k0"))), op(with_previous(put("k1")))})),
              HasSubstr("was applied at revision 12"));
}

TEST_F(Cost, ATransactionThatWroteNothingIsReportedAsNotApplied) {
  machine_.responses.bytes_max = 5 * kCostValueBytes;
  fill();
  EXPECT_THAT(machine_.run(txn({version_is("k0", Compare::EQUAL, 0)}, {op(put("a"))}, {op(range("k", "l"))})),
              HasSubstr("was not applied"));
  EXPECT_EQ(machine_.last.outcomes.front().response.error().code, Code::kResourceExhausted);
}

TEST_F(Cost, PreviousValuesAreNotReadWithoutAWaiter) {
  machine_.responses = {.awaited = [](uint64_t, uint64_t) { return false; }, .bytes_max = 1};
  fill();
  EXPECT_THAT(machine_.run(txn({}, {op(with_previous(put("k0"))), op(erase("k1", "l", true)), op(range("k", "l"))})),
              StartsWith("@12 yes"));
}

TEST_F(Cost, ABatchEndsByWhatItStagesOrReads) {
  machine_.batch_bytes_max = 3 * kCostValueBytes;
  fill();
  const TxnRequest compare = txn({value_is("k0", Compare::EQUAL, "")}, {op(put("a"))});
  for (const auto& command : {Machine::command(keep_value("k0")), Machine::command(compare)}) {
    std::vector<LogEntry> entries;
    entries.reserve(5);
    for (int i = 0; i < 5; ++i) entries.push_back(machine_.log(command));
    EXPECT_EQ(machine_.applier->apply(entries).value().entries, 3U);
    EXPECT_EQ(machine_.mvcc->published().applied_index, entries[2].index);
    EXPECT_EQ(machine_.applier->apply(std::span(entries).subspan(3)).value().entries, 2U);
  }
}

TEST_F(Cost, SortingByValueHoldsOnlyTheLimitButCountsAllThatItReads) {
  fill();
  const int64_t limit = 3 * kCostValueBytes;
  auto budget = mvcc::ReadBudget::of_request(limit);
  EXPECT_TRUE(read(txn({}, {op(smallest_value()), op(smallest_value())}), budget));
  RangeRequest keys = smallest_value();
  keys.set_keys_only(true);
  budget = mvcc::ReadBudget::of_request(limit);
  const Status status = read(txn({}, {op(keys), op(keys), op(keys)}), budget);
  ASSERT_FALSE(status);
  EXPECT_THAT(status.error().message, HasSubstr("would read more than 240000 bytes"));
  EXPECT_LT(budget.read_bytes(), 240'000 + 2 * kCostValueBytes) << "it stops at the limit";
}

TEST_F(Cost, ComparingTheValuesOfARangeHoldsNoneOfThem) {
  fill();
  const Compare all = value_is("k", Compare::NOT_EQUAL, "", "l");
  auto budget = mvcc::ReadBudget::of_request(2 * kCostValueBytes);
  EXPECT_TRUE(read(txn({all}, {}), budget));
  budget = mvcc::ReadBudget::of_request(2 * kCostValueBytes);
  EXPECT_FALSE(rehearse_compares(*machine_.mvcc->reader(), txn({all, all}, {op(put("a"))}), budget));
  budget = mvcc::ReadBudget::of_request(2 * kCostValueBytes);
  const Compare fails_at_once = value_is("k", Compare::EQUAL, "", "l");
  EXPECT_FALSE(rehearse_compares(*machine_.mvcc->reader(), txn({fails_at_once}, {op(txn({all}, {}))}), budget));
  EXPECT_TRUE(compares_may_be_costly(txn({}, {}, {op(txn({all}, {}))})));
  EXPECT_FALSE(
      compares_may_be_costly(txn({value_is("k0", Compare::EQUAL, ""), mod_is("k", Compare::LESS, 9, "l")}, {})));
}

TEST_F(Cost, AReadOnlyCompareSeesEveryPageOfALongRange) {
  for (int i = 1000; i < 1600; ++i) machine_.run(put("k" + std::to_string(i)));
  machine_.run(put("k1599"));
  for (const auto& [end, expected] : {std::pair("k1599", true), std::pair("l", false)}) {
    mvcc::ReadBudget budget;
    etcdserverpb::TxnResponse response;
    const TxnRequest request = txn({version_is("k", Compare::EQUAL, 1, end)}, {});
    ASSERT_TRUE(read_txn(*machine_.mvcc->reader(), request, budget, &response));
    EXPECT_EQ(response.succeeded(), expected) << end;
  }
}

}  // namespace
}  // namespace apply
