#include <gtest/gtest.h>

#include <chrono>
#include <fstream>
#include <future>
#include <map>
#include <sstream>
#include <string>
#include <vector>

#include "conclave/lease.h"
#include "conclave/queue.h"
#include "support/test_paths.h"
#include "support/test_server.h"

namespace conclave::claim_test {
namespace {

using namespace std::chrono_literals;

class Claims : public ::testing::Test {
 protected:
  explicit Claims(testing::TestServerOptions options = {}) : server(std::move(options)) {}

  std::int64_t keys_below(const std::string& prefix) const {
    return client.range({.key = prefix, .prefix = true, .count_only = true}).or_throw().count;
  }

  // Each worker has a client of its own.
  void expect_each_item_once(int items, int workers) const {
    for (int i = 0; i < items; ++i) jobs.push(std::to_string(i)).or_throw();
    const auto work = [this] {
      const Client own = server.client();
      const Session own_session = Session::open(own, {.ttl = 60s}).or_throw();
      while (auto job = Queue(own, "jobs").try_claim(own_session, {.timeout = 60s}).or_throw())
        (void)job->complete(Txn().then(op::put("done/" + job->value(), "")), {.timeout = 60s}).or_throw();
    };
    std::vector<std::future<void>> running(static_cast<std::size_t>(workers));
    for (auto& worker : running) worker = std::async(std::launch::async, work);
    for (auto& worker : running) worker.get();
    const RangeResult done = client.range({.key = "done/", .prefix = true}).or_throw();
    EXPECT_EQ(std::ranges::count(done.kvs, 1, &KeyValue::version), items);
    EXPECT_EQ(keys_below("jobs/") + keys_below("__jobs/claims/"), 0);
  }

  testing::TestServer server;
  const Client client = server.client();
  const Session session = Session::open(client, {.ttl = 60s}).or_throw();
  const Queue jobs{client, "jobs"};
};

TEST_F(Claims, RemoveTheItemAndCommitInOneRevision) {
  jobs.push("order").or_throw();
  Claim job = jobs.claim(session).or_throw();
  EXPECT_FALSE(jobs.try_pop().or_throw() || jobs.try_claim(session).or_throw());
  const Txn invalid = Txn().then(op::put("state", "a"), op::put("state", "b"));
  EXPECT_EQ(job.complete(invalid).error().code, Code::kInvalidArgument);
  EXPECT_TRUE(job.held());
  const Txn txn = Txn().when(compare::exists("state")).otherwise(op::put("state", "paid"), op::get("state"));
  const TxnResult result = job.complete(txn).or_throw();
  EXPECT_FALSE(result.succeeded);
  EXPECT_EQ(result.results.at(1).range()->kvs.at(0).mod_revision, result.revision);
  EXPECT_TRUE(client.get(job.key(), {.revision = Revision{number(result.revision) - 1}}).or_throw());
  EXPECT_FALSE(client.get(job.key(), {.revision = result.revision}).or_throw());
  EXPECT_FALSE(job.held() || job.lost().stop_requested());
  EXPECT_EQ(job.complete().error().code, Code::kAborted);
  EXPECT_EQ(job.release().error().message, "the claim was completed or released");
}

TEST_F(Claims, ReturnToTheirPlaceWhenTheSessionEnds) {
  const std::string large(1'000'000, '\xff');
  jobs.push(large).or_throw();
  jobs.push("second").or_throw();
  Session crashing = Session::open(client).or_throw();
  Claim lost = jobs.claim(crashing).or_throw();
  crashing.close().or_throw();
  const Claim again = jobs.claim(session).or_throw();
  EXPECT_TRUE(again.value() == large);
  EXPECT_EQ(again.attempts(), 1);
  EXPECT_GT(again.token(), lost.token());
  EXPECT_EQ(lost.complete().error().code, Code::kAborted);
}

TEST_F(Claims, LeaveALeasedKeyWithTheNameOfAnItemAlone) {
  (void)client.put("jobs/694d7b0c1e2f3a4b", "a lock", {.lease = grant_lease(client, 600s).or_throw().id}).or_throw();
  EXPECT_FALSE(jobs.try_claim(session).or_throw());
  jobs.push("order").or_throw();
  EXPECT_EQ(jobs.claim(session).or_throw().value(), "order");
}

TEST_F(Claims, ContinueTheGoldenHistory) {
  const LeaseId holder = grant_lease(client, 600s).or_throw().id;
  std::map<int, Txn> revisions;
  std::ifstream history(testing::source_path("tests/golden/claims-1/history.txt"));
  for (std::string line; std::getline(history, line);) {
    int revision = 0;
    std::string change;
    std::string key;
    std::string value;
    std::istringstream(line) >> revision >> change >> key >> value;
    revisions[revision].then(
        change == "delete" ? op::del(key) : op::put(key, value, {.lease = change == "lease" ? holder : LeaseId{}}));
  }
  for (const auto& [revision, txn] : revisions) (void)client.commit(txn).or_throw();

  const Claim released = jobs.try_claim(session).or_throw().value();
  EXPECT_EQ(released.value(), "released");
  EXPECT_EQ(released.attempts(), 1);
  EXPECT_EQ(jobs.try_pop().or_throw(), "new");
  EXPECT_FALSE(jobs.try_pop().or_throw() || jobs.try_claim(session).or_throw());

  revoke_lease(client, holder).or_throw();
  const RangeResult claims = client.range({.key = "__jobs/claims/", .prefix = true}).or_throw();
  ASSERT_EQ(claims.kvs.size(), 1U);
  EXPECT_EQ(claims.kvs.front().create_revision, client.get(released.key()).or_throw().value().mod_revision);
  EXPECT_EQ(jobs.try_pop().or_throw(), "claimed");
}

TEST_F(Claims, RefuseTheSessionOfAnotherClient) {
  EXPECT_EQ(Queue(server.client(), "jobs").try_claim(session).error().code, Code::kInvalidArgument);
}

TEST_F(Claims, GiveEachItemToOneWorker) { expect_each_item_once(150, 12); }

class ClaimsWithFewOperations : public Claims {
 protected:
  ClaimsWithFewOperations() : Claims({.arguments = {"--max-txn-ops=10"}}) {}
};

TEST_F(ClaimsWithFewOperations, GiveEachItemToOneWorker) { expect_each_item_once(40, 6); }

}  // namespace
}  // namespace conclave::claim_test
