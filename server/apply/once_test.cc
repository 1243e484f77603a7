// Writes with an identity: what a repeat, an abandonment and a late request get, and what every member stores and
// reads.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <numeric>

#include "apply/machine_test.h"
#include "auth/changes_test.h"
#include "auth/errors.h"
#include "once/entries_test.h"

namespace apply {
namespace {

using namespace build;
using conclavepb::AuthChange;
using conclavepb::ClientChange;
using etcdserverpb::AlarmRequest;
using once::test::change_of_clients;
using testing::HasSubstr;
using testing::StartsWith;

class Once : public testing::Test {
 protected:
  void SetUp() override {
    run(change_of_clients(ClientChange::ENABLE));
    client_ = register_client();
  }
  std::string run(conclavepb::Entry entry) {
    entry.set_request_id(77);
    entry.set_user(user_);
    return machine_.run(entry);
  }
  Bytes register_client() {
    conclavepb::Entry entry = change_of_clients(ClientChange::REGISTER);
    entry.mutable_client_change()->set_random(4711);
    EXPECT_EQ(run(entry), "conclavepb.RegisterResponse");
    const auto& response = machine_.last.outcomes.front().response;
    return response ? dynamic_cast<const conclavepb::RegisterResponse&>(**response).client() : Bytes();
  }
  conclavepb::Entry numbered(uint64_t sequence, conclavepb::Entry entry) const {
    return once::test::identified(once::test::identity(client_, sequence, floor_, abandoned_), std::move(entry));
  }
  template <class Request>
  conclavepb::Entry numbered(uint64_t sequence, const Request& request) const {
    return numbered(sequence, Machine::command(request));
  }
  template <class Request>
  std::string write(uint64_t sequence, const Request& request) {
    return run(numbered(sequence, request));
  }
  std::string abandon(uint64_t sequence) { return write(sequence, change_of_clients(ClientChange::ABANDON)); }
  // Applies the write, and returns the response to its repeat.
  template <class Request>
  std::string stored(uint64_t sequence, const Request& request) {
    EXPECT_THAT(write(sequence, request), HasSubstr(" #" + std::to_string(sequence) + ": "));
    return write(sequence, request);
  }
  void change_auth(const std::vector<AuthChange>& changes) {
    for (const AuthChange& change : changes) {
      conclavepb::Entry entry;
      entry.set_user("root");
      *entry.mutable_auth_change() = change;
      ASSERT_EQ(machine_.run(entry), "ok");
    }
  }
  int64_t revision() const { return machine_.mvcc->published().revision; }
  // Bars so many numbers from `first` on, each of which counts 64 bytes.
  void bar_numbers(uint64_t first, size_t count) {
    abandoned_.resize(count);
    std::iota(abandoned_.begin(), abandoned_.end(), first);
    EXPECT_THAT(abandon(first), HasSubstr("not applied"));
    abandoned_.clear();
  }

  const std::string barred_ = show(Error{Code::kAborted, once::kErrorBarred});
  const std::string unknown_ = show(Error{Code::kFailedPrecondition, once::kErrorUnknownClient});
  const std::string below_floor_ = show(Error{Code::kOutOfRange, once::kErrorBelowFloor});
  const std::string no_space_ = show(Error{Code::kResourceExhausted, kErrorNoSpace});
  Machine machine_;
  // These go into the following requests.
  Bytes client_;
  std::string user_;
  uint64_t floor_ = 1;
  std::vector<uint64_t> abandoned_;
};

TEST(OnceDisabled, NothingIsRegisteredOrWritten) {
  Machine machine;
  EXPECT_THAT(machine.run(change_of_clients(ClientChange::REGISTER)), HasSubstr(once::kErrorUnknownClient));
  const auto identity = once::test::identity(once::encode({1, 0}), 1);
  EXPECT_THAT(machine.run(once::test::identified(identity, Machine::command(put("a")))), StartsWith("error 9"));
  EXPECT_TRUE(machine.content->rows.empty());
  EXPECT_TRUE(machine.content->clients.empty());
}

TEST_F(Once, EachKindOfWriteIsAppliedOnceAndRepeatsItsResponse) {
  machine_.run(put("a", "0"));
  const std::vector<std::pair<conclavepb::Entry, std::string>> writes{
      {Machine::grant(7), "@2 lease 7 ttl 60"},
      {Machine::command(with_previous(put("a", "1"))), "@3 before a=0 c2 m2 v1"},
      {Machine::command(txn({version_is("b", Compare::EQUAL, 0)}, {op(put("b", "2", 7)), op(range("a"))})),
       "@4 yes [put @4, range @4 [a=1 c2 m3 v2] of 1]"},
      {Machine::command(erase("a", "", true)), "@5 deleted 1 [a=1 c2 m3 v2]"},
      {Machine::revoke(7), "@6 revoked"}};
  const auto expect_responses = [&](const std::string& mark) {
    uint64_t sequence = 0;
    for (const auto& [entry, response] : writes) {
      std::string expected = response.substr(0, 2) + " #" + std::to_string(++sequence);
      EXPECT_EQ(write(sequence, entry), expected.append(mark).append(response));
    }
  };
  expect_responses(": ");
  const std::string heard = machine_.hub.heard;
  expect_responses(" repeated: ");
  EXPECT_EQ(machine_.applier->once_stats().repeats, 5);
  machine_.run(Machine::compaction(6));
  machine_.settle();
  machine_.open();
  expect_responses(" repeated: ");
  EXPECT_EQ(machine_.hub.heard, heard + "c6 ");
  EXPECT_EQ(machine_.leases->size(), 0U);
}

TEST_F(Once, ARestartDoesNotChangeTheContentHash) {
  write(1, put("a"));
  const uint64_t hash = machine_.content->meta.content_hash;
  machine_.open();
  machine_.run(txn({}, {}));
  EXPECT_EQ(machine_.content->meta.content_hash, hash);
}

TEST_F(Once, ARepeatInTheSameBatchIsRecognized) {
  const std::vector<LogEntry> batch{machine_.log(numbered(1, put("a"))), machine_.log(numbered(1, put("a")))};
  const Applied applied = machine_.applier->apply(batch).value();
  EXPECT_EQ(show(applied.outcomes.at(1).response), "@2 #1 repeated: @2");
}

TEST_F(Once, ARefusalUsesUpTheNumber) {
  EXPECT_THAT(write(1, put("a", "v", 7)), HasSubstr("lease not found"));
  machine_.run(Machine::grant(7));
  EXPECT_EQ(write(1, put("a", "v", 7)), barred_);
  EXPECT_EQ(abandon(1), "@1 #1: not applied");
  EXPECT_EQ(write(2, put("a", "v", 7)), "@2 #2: @2");
}

TEST_F(Once, AbandoningReturnsTheResultOrBarsTheWrite) {
  write(1, put("a"));
  machine_.run(put("b"));
  for (int round = 0; round < 2; ++round) {
    EXPECT_EQ(abandon(1), "@2 #1 repeated: @2");
    EXPECT_EQ(abandon(2), "@3 #2: not applied");
    EXPECT_EQ(write(1, put("a")), "@2 #1 repeated: @2");
    EXPECT_EQ(write(2, put("a")), barred_);
    machine_.open();
  }
}

TEST_F(Once, ALaterWriteBarsTheNumbersThatItListsOrPasses) {
  EXPECT_EQ(write(4, put("a")), "@2 #4: @2");
  EXPECT_EQ(write(1, put("a")), "@3 #1: @3");
  floor_ = 3;
  abandoned_ = {3, 4};
  EXPECT_EQ(write(6, put("a")), "@4 #6: @4");
  floor_ = 1;
  abandoned_ = {};
  EXPECT_EQ(write(1, put("a")), below_floor_);
  EXPECT_EQ(abandon(1), below_floor_) << "it was applied, so the verdict must not be that it was not";
  EXPECT_EQ(write(2, put("a")), below_floor_);
  EXPECT_EQ(write(3, put("a")), barred_);
  EXPECT_EQ(write(4, put("a")), "@2 #4 repeated: @2");
  EXPECT_EQ(write(5, put("a")), "@5 #5: @5");
}

TEST_F(Once, ANumberWithAnotherChecksumIsRefusedAndKeepsItsResult) {
  write(1, put("a"));
  conclavepb::Entry other = numbered(1, put("b"));
  other.set_request_checksum(1);
  EXPECT_EQ(run(other), show(Error{Code::kInvalidArgument, once::kErrorNumberReused}));
  EXPECT_EQ(write(1, put("a")), "@2 #1 repeated: @2");
}

TEST_F(Once, InvalidEntriesChangeNothing) {
  const auto before = machine_.content->clients;
  EXPECT_THAT(write(0, put("a")), StartsWith("error 3"));
  EXPECT_THAT(write(1 + once::kWindow, put("a")), StartsWith("error 3"));
  EXPECT_THAT(write(1, Machine::compaction(1)), StartsWith("error 3"));
  for (const Bytes& id : {once::encode({2, 4712}), once::encode({3, 4711}), once::encode({0, 0}), Bytes("short")}) {
    client_ = id;
    EXPECT_EQ(write(1, put("a")), unknown_);
    EXPECT_EQ(abandon(1), unknown_);
  }
  EXPECT_EQ(machine_.content->clients, before);
  EXPECT_EQ(revision(), 1);
}

TEST_F(Once, AnEvictedOrEndedClientGetsAnErrorInsteadOfASecondApplication) {
  write(1, put("a"));
  const Bytes evicted = client_;
  for (int i = 0; i < 64; ++i) {  // each takes more than a 64th of the table
    client_ = register_client();
    bar_numbers(1, once::kWindow - 1);
  }
  EXPECT_EQ(write(once::kWindow, put("b")), "@3 #4096: @3");
  EXPECT_EQ(run(change_of_clients(ClientChange::END_ALL)), "ok");
  EXPECT_EQ(machine_.applier->once_stats().evictions, 2);
  EXPECT_EQ(write(once::kWindow, put("b")), unknown_);
  client_ = evicted;
  EXPECT_EQ(write(1, put("a")), unknown_);
  EXPECT_EQ(revision(), 3);
}

TEST_F(Once, OnlyTheRegisteringUserCanUseAnId) {
  change_auth(auth::test::standard_setup());
  user_ = "app";
  EXPECT_EQ(write(1, put("app/a")), unknown_) << "registered before authentication was enabled";
  client_ = register_client();
  write(1, put("app/a"));
  const auto before = machine_.content->clients;
  floor_ = 2;
  user_ = "root";
  EXPECT_EQ(write(2, put("app/a")), unknown_);
  floor_ = 1;
  EXPECT_EQ(write(1, put("app/a")), unknown_);
  EXPECT_EQ(abandon(1), unknown_);
  user_ = "";
  EXPECT_THAT(write(1, put("app/a")), HasSubstr(auth::kUserEmpty.message));
  EXPECT_THAT(abandon(1), HasSubstr(auth::kUserEmpty.message));
  EXPECT_THAT(run(change_of_clients(ClientChange::REGISTER)), HasSubstr(auth::kUserEmpty.message));
  user_ = "app";
  for (const auto kind : {ClientChange::ENABLE, ClientChange::END_ALL}) {
    EXPECT_THAT(run(change_of_clients(kind)), HasSubstr(auth::kPermissionDenied.message));
  }
  EXPECT_EQ(machine_.content->clients, before);
  EXPECT_THAT(write(2, put("forbidden")), HasSubstr(auth::kPermissionDenied.message));
  EXPECT_EQ(write(1, put("app/a")), "@2 #1 repeated: @2");
}

TEST_F(Once, DisablingAuthenticationDoesNotReviveAnAnonymousId) {
  change_auth(auth::test::standard_setup());
  change_auth({auth::test::change(AuthChange::DISABLE, "")});
  EXPECT_EQ(write(1, put("a")), unknown_);
}

TEST_F(Once, ANewUserOfADeletedNameGetsNoResults) {
  change_auth(auth::test::standard_setup());
  user_ = "app";
  client_ = register_client();
  write(1, put("app/a"));
  change_auth({auth::test::change(AuthChange::REVOKE_ROLE, "app", "app")});
  EXPECT_EQ(abandon(1), "@2 #1 repeated: @2") << "losing a permission does not hide the outcome";
  change_auth({auth::test::change(AuthChange::DELETE_USER, "app"), auth::test::change(AuthChange::ADD_USER, "app")});
  EXPECT_EQ(abandon(1), unknown_);
  EXPECT_EQ(machine_.applier->once_stats().table.clients, 0);
}

TEST_F(Once, RepeatsAndAbandonmentsWorkUnderEveryAlarm) {
  write(1, put("a"));
  machine_.run(Machine::alarm(AlarmRequest::ACTIVATE, etcdserverpb::NOSPACE));
  EXPECT_EQ(write(1, put("a")), "@2 #1 repeated: @2");
  EXPECT_EQ(write(2, put("b")), no_space_);
  EXPECT_EQ(write(3, erase("a")), "@3 #3: @3 deleted 1");
  machine_.run(Machine::alarm(AlarmRequest::ACTIVATE, etcdserverpb::CORRUPT));
  EXPECT_EQ(write(3, erase("a")), "@3 #3 repeated: @3 deleted 1");
  EXPECT_THAT(write(4, erase("a")), HasSubstr(kErrorCorrupt));
  EXPECT_EQ(abandon(2), "@3 #2: not applied");
  EXPECT_EQ(abandon(5), "@3 #5: not applied");
  EXPECT_NE(register_client(), "");
}

TEST_F(Once, ARefusalForSpaceReturnsAResultOrBarsTheNumber) {
  write(1, put("a"));
  const conclavepb::Entry refusal = change_of_clients(ClientChange::REFUSE_FOR_SPACE);
  EXPECT_EQ(write(1, refusal), "@2 #1 repeated: @2");
  EXPECT_EQ(write(2, refusal), no_space_);
  EXPECT_EQ(write(2, put("a")), barred_);
}

TEST_F(Once, ValuesAreStoredUpToTwoKibibytes) {
  const size_t fits = 2048 - 16 - 32 - 1;  // a range, a key and its name
  uint64_t sequence = 0;
  for (const auto& entry : {Machine::command(with_previous(put("a"))), Machine::command(erase("a", "", true)),
                            Machine::command(txn({}, {op(range("a"))}))}) {
    machine_.run(put("a", std::string(fits, 'x')));
    EXPECT_THAT(stored(++sequence, entry), testing::AllOf(HasSubstr("repeated: "), HasSubstr("a=xxx")));
    machine_.run(put("a", std::string(fits + 1, 'x')));
    EXPECT_THAT(write(++sequence, entry), HasSubstr("a=xxx")) << "the first response is complete";
    EXPECT_THAT(write(sequence, entry), testing::AllOf(HasSubstr("incomplete: "), testing::Not(HasSubstr("a="))));
  }
}

TEST_F(Once, AnIncompleteResponseKeepsRevisionsBranchesAndCounts) {
  machine_.run(put("a", "1"));
  machine_.run(put("b", std::string(3000, 'x')));
  const TxnRequest nested = txn({}, {op(erase("b", "c", true))});
  EXPECT_EQ(stored(1, txn({version_is("a", Compare::EQUAL, 0)}, {},
                          {op(range("a")), op(with_previous(put("a"))), op(nested)})),
            "@4 #1 repeated incomplete: @4 no [range @3 [] of 0, put @4, txn @- yes [delete @4 deleted 1]]");
}

TEST_F(Once, ARangeCountsAllItsKeysAndOnlyTheValuesThatItReads) {
  machine_.run(put("a", "1"));
  machine_.run(put("b", std::string(3000, 'x')));
  RangeRequest first = range("a", "c");
  first.set_limit(1);
  EXPECT_THAT(stored(1, txn({}, {op(first)})), HasSubstr("incomplete"));
  first.set_keys_only(true);
  EXPECT_EQ(stored(2, txn({}, {op(first)})), "@3 #2 repeated: @3 yes [range @3 [a= c2 m2 v1] of 2 more]");
  first.set_sort_target(RangeRequest::VALUE);
  EXPECT_THAT(stored(3, txn({}, {op(first)})), HasSubstr("incomplete"));
  EXPECT_THAT(stored(4, txn({}, {op(range("a", "", 2))})), HasSubstr("incomplete"));
}

TEST_F(Once, AResponseOverTheMembersLimitIsIncompleteInsteadOfAnError) {
  machine_.responses.bytes_max = 5000;
  machine_.open();
  machine_.run(put("a", std::string(6000, 'x')));
  EXPECT_EQ(write(1, txn({}, {op(range("a"))})), "@2 #1 incomplete: @2 yes [range @2 [] of 0]");
  EXPECT_EQ(write(2, erase("a", "", true)), "@3 #2 incomplete: @3 deleted 1");
}

TEST_F(Once, ALargeClientStoresNoFurtherValuesUntilItsFloorRises) {
  machine_.run(put("a"));
  bar_numbers(1, 1007);  // 64 bytes less than 64 KiB
  EXPECT_THAT(stored(2000, with_previous(put("a"))), HasSubstr("repeated: @3 before"));
  EXPECT_EQ(stored(2001, with_previous(put("a"))), "@4 #2001 repeated incomplete: @4");
  EXPECT_EQ(stored(2002, put("a")), "@5 #2002 repeated: @5");
  floor_ = 2000;
  EXPECT_THAT(stored(2003, with_previous(put("a"))), HasSubstr("repeated: @6 before"));
}

TEST_F(Once, AFullClientMaySendOnlyTheWriteAtItsFloor) {
  TxnRequest large;
  for (int i = 0; i < 5000; ++i) *large.add_success() = op(txn({}, {}));
  uint64_t sequence = 2;
  while (machine_.applier->once_stats().table.bytes <= 512 << 10) {
    ASSERT_THAT(write(sequence++, large), StartsWith("@1 #"));
  }
  EXPECT_EQ(write(sequence, put("a")), "error 8: etcdserver: too many requests");
  EXPECT_THAT(write(2, large), StartsWith("@1 #2 repeated"));
  EXPECT_EQ(write(1, put("a")), "@2 #1: @2");
  floor_ = sequence - 1;
  EXPECT_THAT(write(sequence, put("a")), StartsWith("@3 #")) << "that refusal did not use up the number";
}

TEST_F(Once, AFullDiskRollsBackTheTableWithTheBatch) {
  write(1, put("a"));
  const fake::Content before = *machine_.content;
  std::vector<LogEntry> batch{machine_.log(numbered(1, put("a"))), machine_.log(numbered(2, put("b")))};
  floor_ = 2;
  batch.push_back(machine_.log(numbered(3, change_of_clients(ClientChange::ABANDON))));
  batch.push_back(machine_.log(change_of_clients(ClientChange::REGISTER)));
  for (int call = 1; call <= 6; ++call) {  // begin, the row, two clients, meta and commit
    machine_.store().fail(call, {Code::kResourceExhausted, "disk full"});
    ASSERT_FALSE(machine_.applier->apply(batch)) << call;
    EXPECT_EQ(machine_.content->clients, before.clients);
    EXPECT_EQ(machine_.applier->once_stats().table.clients, 1);
  }
  const Applied applied = machine_.applier->apply(batch).value();
  EXPECT_EQ(show(applied.outcomes.at(0).response), "@2 #1 repeated: @2");
  EXPECT_EQ(show(applied.outcomes.at(1).response), "@3 #2: @3");
  EXPECT_EQ(machine_.applier->once_stats().repeats, 1);
}

// A batch ends when it has read `batch_bytes_max`, so its length shows how much the member read.
TEST_F(Once, AMemberWithoutAWaitingCallerStopsReadingAtTheFirstValueThatDoesNotFit) {
  constexpr int64_t kValueBytes = 10'000;
  for (int i = 100; i < 200; ++i) machine_.run(put("k" + std::to_string(i), std::string(kValueBytes, 'x')));
  const TxnRequest request = txn({}, {op(range("k", "l")), op(range("k", "l")), op(with_previous(keep_value("k100")))});
  uint64_t sequence = 0;
  for (const bool awaited : {false, true}) {
    machine_.responses.awaited = [awaited](uint64_t, uint64_t) { return awaited; };
    machine_.batch_bytes_max = 5 * kValueBytes;
    machine_.open();
    const std::vector<LogEntry> batch{machine_.log(numbered(++sequence, request)), machine_.log(numbered(1, request))};
    EXPECT_EQ(machine_.applier->apply(batch).value().entries, awaited ? 1U : 2U);
  }
  EXPECT_LT(machine_.applier->once_stats().table.bytes, 2048);
}

TEST_F(Once, ABatchEndsByTheClientsThatItRewritesAndTheResultsThatItRepeats) {
  machine_.run(put("a", std::string(1900, 'x')));
  write(1, txn({}, {op(range("a"))}));
  machine_.batch_bytes_max = 8 << 10;
  machine_.open();
  for (const auto& [entry, expected] : {std::pair(change_of_clients(ClientChange::REGISTER), 8U),
                                        std::pair(numbered(1, txn({}, {op(range("a"))})), 3U)}) {
    std::vector<LogEntry> batch;
    while (batch.size() < 20) batch.push_back(machine_.log(entry));
    EXPECT_EQ(machine_.applier->apply(batch).value().entries, expected);
    machine_.index = machine_.mvcc->published().applied_index;
  }
}

}  // namespace
}  // namespace apply
