#include "member/consensus/parked.h"

#include <gtest/gtest.h>

#include "member/runtime/options.h"

namespace member {
namespace {

using std::chrono::seconds;

class ParkedTest : public testing::Test {
 protected:
  void park(uint64_t id, size_t bytes = 3, Wanted wanted = {}, Time deadline = seconds(9)) {
    waiters_.add({.command = {.request_id = id, .data = std::make_shared<const Bytes>(bytes, 'x')},
                  .deadline = deadline,
                  .done = [this](const Result<apply::Message>& done) { told_.push_back(done.error().message); },
                  .wanted = std::move(wanted)});
    parked_.add(id, seconds(0));
  }
  std::vector<uint64_t> take(Time now) {
    std::vector<uint64_t> ids;
    for (const Command& command : parked_.take(now)) ids.push_back(command.request_id);
    return ids;
  }

  Waiters waiters_;
  Parked parked_{waiters_};
  std::vector<std::string> told_;
};

TEST_F(ParkedTest, KeepsTheirOrderAndLeavesOutWhatMustNotHappenAnyMore) {
  bool wanted = true;
  park(3);
  park(1, 3, [&] { return wanted; });
  park(2, 3, {}, seconds(1));
  park(4);
  EXPECT_TRUE(told_.empty());
  wanted = false;
  EXPECT_EQ(take(seconds(1)), (std::vector<uint64_t>{3, 4}));
  EXPECT_EQ(told_, (std::vector<std::string>{kErrorCancelled, kErrorDeadline}));
  EXPECT_TRUE(take(seconds(1)).empty()) << "nobody is taken twice";
  EXPECT_EQ(waiters_.size(), 2U) << "for the answers of those that were taken";
}

TEST_F(ParkedTest, WhoGivesUpMakesRoom) {
  bool wanted = true;
  park(1, kParkedBytesMax, [&] { return wanted; });
  park(2);
  EXPECT_EQ(told_, std::vector<std::string>{kErrorTooManyRequests});
  wanted = false;
  parked_.drop_given_up(seconds(0));
  EXPECT_TRUE(parked_.empty());
  park(3, kParkedBytesMax);
  EXPECT_EQ(take(seconds(0)), std::vector<uint64_t>{3});
}

TEST_F(ParkedTest, SoManyWaitAndNoMore) {
  for (uint64_t id = 1; id <= kProposalsWaitingMax + 2; ++id) park(id);
  EXPECT_EQ(told_, (std::vector<std::string>{kErrorTooManyRequests, kErrorTooManyRequests}));
  EXPECT_EQ(take(seconds(0)).size(), kProposalsWaitingMax);
}

}  // namespace
}  // namespace member
