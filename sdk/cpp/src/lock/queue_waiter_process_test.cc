// Passes a waiter the responses of a lagging member.
#include <gtest/gtest.h>

#include <string>
#include <utility>
#include <vector>

#include "conclave/session.h"
#include "lock/waiter.h"
#include "session/session_source.h"
#include "support/test_server.h"

namespace conclave::queue_waiter_test {
namespace {

using Next = internal::Waiter::Next;

// The waiter has created its key at revision 10, behind those of revisions 3 and 5.
class QueueWaiterReads : public ::testing::Test {
 protected:
  void SetUp() override {
    TxnResult enqueued = response(10, {3});
    enqueued.results.insert(enqueued.results.begin(), OpResult{PutResult{}});
    ASSERT_EQ(waiter_->on_response(enqueued).or_throw(), Next::kRequest);
    ASSERT_TRUE(reads_locally());
  }

  static TxnResult response(std::int64_t revision, const std::vector<std::int64_t>& keys) {
    RangeResult range{.count = 3};
    for (const std::int64_t created : keys) {
      KeyValue& kv = range.kvs.emplace_back();
      kv.key = "a/" + std::to_string(created);
      kv.create_revision = Revision{created};
      kv.lease = LeaseId{created};
    }
    TxnResult result{.succeeded = true, .revision = Revision{revision}, .results = {}};
    result.results.emplace_back().value = std::move(range);
    return result;
  }
  bool reads_locally() const { return std::get<RangeOptions>(waiter_->request().then_ops().at(0).what).serializable; }
  void expect_linearizable_read_after(const TxnResult& local) const {
    EXPECT_EQ(waiter_->on_response(local).or_throw(), Next::kRequest);
    EXPECT_FALSE(reads_locally());
  }

  testing::TestServer server_;
  const Session session_ = Session::open(server_.client()).or_throw();
  internal::Hold hold_{
      internal::Access::source(session_)->first(), {"a", session_.lease()}, {}, internal::HoldKind::kLock, 1, ""};
  const std::unique_ptr<internal::Waiter> waiter_ = internal::make_queue_waiter(hold_);
};

TEST_F(QueueWaiterReads, ALocalReadDoesNotAcquire) {
  expect_linearizable_read_after(response(12, {}));
  EXPECT_EQ(waiter_->on_response(response(12, {})).or_throw(), Next::kAcquired);
}

TEST_F(QueueWaiterReads, ALocalReadDoesNotAbort) {
  expect_linearizable_read_after({.succeeded = false, .revision = Revision{9}, .results = {}});
}

TEST_F(QueueWaiterReads, ALocalReadMustIncludeTheWatchedDeletion) {
  ASSERT_EQ(waiter_->on_response(response(10, {5, 3})).or_throw(), Next::kWatch);
  EXPECT_EQ(waiter_->watch().key, "a/3");
  WatchBatch deletion{.revision = Revision{11}};
  deletion.events.emplace_back().kv.key = "a/3";
  ASSERT_EQ(waiter_->on_batch(deletion), Next::kRequest);
  ASSERT_TRUE(reads_locally());
  expect_linearizable_read_after(response(10, {5, 3}));
}

}  // namespace
}  // namespace conclave::queue_waiter_test
