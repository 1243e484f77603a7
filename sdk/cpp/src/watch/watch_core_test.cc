// A watch without a server: what the streams say is said here.
#include "watch/watch_core.h"

#include <gtest/gtest.h>

#include "conclave/client.h"
#include "support/test_server.h"

namespace conclave::inline v1::internal {
namespace {

Json put_at(int revision, int now) {
  return *Json::parse(R"({"header":{"revision":")" + std::to_string(now) + R"("},"events":[{"kv":{"key":"aw==",)" +
                      R"("mod_revision":")" + std::to_string(revision) + R"("}}]})");
}

TEST(WatchCore, DropsNoEventThatComesAfterAProgressPastIt) {
  const Client client = Client::open({.endpoints = {"http://127.0.0.1:1"}}).or_throw();
  const auto watch =
      std::make_shared<WatchCore>(Access::handle(client)->core(), WatchOptions{.key = "k", .from = Revision{5}});
  (void)watch->create_request(1);
  watch->on_created(1, 9);
  watch->on_progress(1, 9);
  EXPECT_EQ(watch->synced(), Revision{9});
  watch->on_events(1, put_at(7, 9));
  watch->on_events(1, put_at(7, 9));
  const auto batch = watch->try_next();
  ASSERT_TRUE(batch);
  EXPECT_EQ(batch->revision, Revision{7});
  EXPECT_FALSE(watch->try_next()) << "a repeated one is dropped";
  EXPECT_NE(watch->create_request(2).find(R"("start_revision":"8")"), std::string::npos) << "there may be more";
}

// The hub numbers its own streams from 1.
class WatchCoreSwitch : public ::testing::Test {
 protected:
  static constexpr std::uint64_t kOld = 1001;
  static constexpr std::uint64_t kNew = 1002;

  // The new stream is requested from revision 1, and the old one then delivers 1 to 4.
  WatchCoreSwitch() {
    (void)watch_->create_request(kOld);
    watch_->on_created(kOld, 0);
    (void)watch_->create_request(kNew);
    for (int revision = 1; revision <= 4; ++revision) watch_->on_events(kOld, put_at(revision, 9));
  }

  std::string delivered() {
    std::string text;
    while (const auto batch = watch_->try_next()) {
      const auto& gap = batch->gap;
      text += gap ? "gap(" + std::to_string(number(gap->after)) + "," + std::to_string(number(gap->resume)) + ") "
                  : std::to_string(number(batch->revision)) + " ";
    }
    return text + "synced " + std::to_string(number(watch_->synced()));
  }

  const Client client_ =
      Client::open({.endpoints = {"127.0.0.1:" + std::to_string(testing::reserve_port())}, .quiet = true}).or_throw();
  const std::shared_ptr<WatchCore> watch_ =
      std::make_shared<WatchCore>(Access::handle(client_)->core(), WatchOptions{.key = "k", .from = Revision{1}});
};

TEST_F(WatchCoreSwitch, ReportsNoGapForDeliveredRevisions) {
  watch_->on_created(kNew, 9);
  watch_->on_compacted(kNew, 2);
  EXPECT_EQ(delivered(), "1 2 3 4 synced 4");
}

TEST_F(WatchCoreSwitch, ReportsNoGapIfItHasPassedTheCompactedRevision) {
  watch_->on_progress(kOld, 7);
  watch_->on_compacted(kNew, 7);
  EXPECT_EQ(delivered(), "1 2 3 4 synced 7");
}

// etcd would omit the deletions of that revision without an error.
TEST_F(WatchCoreSwitch, DoesNotResumeAtTheCompactedRevision) {
  watch_->on_compacted(kNew, 5);
  EXPECT_EQ(delivered(), "1 2 3 4 gap(4,6) synced 5");
}

TEST_F(WatchCoreSwitch, ReportsAGapForMissingRevisions) {
  watch_->on_created(kNew, 9);
  watch_->on_compacted(kNew, 6);
  EXPECT_EQ(delivered(), "1 2 3 4 gap(4,7) synced 6");
}

TEST_F(WatchCoreSwitch, ReportsAGapAfterAPrematureProgress) {
  watch_->on_created(kNew, 9);
  watch_->on_progress(kNew, 9);
  watch_->on_compacted(kNew, 6);
  EXPECT_EQ(delivered(), "1 2 3 4 gap(4,7) synced 6");
}

TEST_F(WatchCoreSwitch, DiscardsTheFragmentsOfTheOldStream) {
  watch_->on_events(kOld, put_at(5, 9).set("fragment", true));
  watch_->on_progress(kOld, 9);
  EXPECT_EQ(delivered(), "1 2 3 4 synced 4");
  watch_->on_created(kNew, 9);
  watch_->on_events(kNew, put_at(5, 9).set("fragment", true));
  watch_->on_events(kNew, put_at(5, 9));
  EXPECT_EQ(watch_->try_next().value_or(WatchBatch{}).events.size(), 2U);
}

}  // namespace
}  // namespace conclave::inline v1::internal
