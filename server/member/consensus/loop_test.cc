#include "member/consensus/loop.h"

#include <gtest/gtest.h>

#include "base/memory_disk.h"
#include "raft/wire.h"
#include "tests/sim/clock.h"

namespace member {
namespace {

// Counts the answers to calls for leases in what is sent, and keeps the ids of proposals.
struct AnswersWire final : Network {
  Status start(Receiver&) override { return {}; }
  void stop() override {}
  void set_peers(std::vector<Peer>, std::vector<uint64_t>) override {}
  bool send(uint64_t, Lane lane, Bytes bytes) override {
    if (lane == Lane::kAppend) replication = *raft::decode(as_bytes(bytes));
    if (lane != Lane::kForward) return true;
    conclavepb::PeerFrame frame;
    EXPECT_TRUE(frame.ParseFromString(bytes));
    for (const auto& call : frame.calls()) {
      if (call.has_lease_answer()) ++answers[call.lease_answer().message()];
      if (call.has_proposal()) proposals.push_back(call.proposal().request_id());
    }
    return true;
  }
  std::map<std::string, size_t> answers;
  std::vector<uint64_t> proposals;
  raft::Message replication;  // the last append or append response
};

// Of two voters; the other one is the test's.
class LoopTest : public testing::Test {
 protected:
  explicit LoopTest(std::vector<uint64_t> voters = {1, 2})
      : loop_(Options(), {.id = 1, .pre_vote = false}, {.membership = {.voters = std::move(voters)}},
              {.clock = clock_,
               .random = random_,
               .failure = failure_,
               .waiters = waiters_,
               .leases = leases_,
               .network = &wire_,
               .persist =
                   [this](WalStage::Job job) {
                     for (const raft::Message& message : job.messages) wire_.replication = message;
                     if (job.batch) loop_.persisted(*job.batch);
                   },
               .commit = [this](std::vector<LogEntry> entries) { committed_ = std::move(entries); },
               .members = [this] { return members_; },
               .members_changed = [] {},
               .snapshot_needed = [](uint64_t, uint64_t) {},
               .snapshot_offered = [](const raft::SnapshotOffer&) {},
               .has_watchers = [this] { return has_watchers_; }}) {}

  void lead() {
    for (int i = 0; i < 100 && loop_.status().role != raft::Role::kLeader; ++i) {
      clock_.advance(std::chrono::milliseconds(100));
      loop_.step();
      if (loop_.status().role != raft::Role::kCandidate) continue;
      loop_.receive({.type = raft::MessageType::kVoteResponse, .from = 2, .to = 1, .term = loop_.status().term});
      loop_.step();
    }
    ASSERT_EQ(loop_.status().role, raft::Role::kLeader);
  }
  static Bytes calls(size_t count, size_t padding = 0) {
    conclavepb::PeerFrame frame;
    if (padding > 0) frame.GetReflection()->MutableUnknownFields(&frame)->AddLengthDelimited(999, Bytes(padding, 'x'));
    frame.set_version(kPeerFrameVersion);
    for (size_t i = 0; i < count; ++i) {
      auto& call = *frame.add_calls()->mutable_lease();
      call.set_call(i + 1);
      call.set_id(-1 - static_cast<int64_t>(i));  // ten bytes
    }
    return frame.SerializeAsString();
  }
  void hear_leader(uint64_t term) {
    loop_.receive({.type = raft::MessageType::kHeartbeat, .from = 2, .to = 1, .term = term});
    loop_.step();
  }
  // The other member takes none of these: it does not lead.
  void refuse(std::initializer_list<uint64_t> requests) {
    conclavepb::PeerFrame frame;
    frame.set_version(kPeerFrameVersion);
    for (const uint64_t request : requests) {
      auto& refusal = *frame.add_calls()->mutable_refusal();
      refusal.set_request_id(request);
      refusal.set_code(static_cast<int32_t>(Code::kUnavailable));
      refusal.set_message(kErrorNoLeader);
    }
    loop_.receive_forwarded(2, frame.SerializeAsString());
    loop_.step();
  }
  // Steps until there is nothing left of what came; how many it took.
  int steps() {
    int count = 1;
    while (loop_.step() == kNow) ++count;
    return count;
  }

  sim::SimClock clock_;
  SeededRandom random_{1};
  Failure failure_;
  Waiters waiters_;
  lease::Table leases_;
  AnswersWire wire_;
  std::vector<LogEntry> committed_;  // last
  std::vector<apply::Member> members_;
  bool has_watchers_ = false;
  Loop loop_;
};

class LoopOfOneTest : public LoopTest {
 protected:
  LoopOfOneTest() : LoopTest({1}) {}
};

TEST_F(LoopTest, ForwardedFramesWaitUpToALimitOfBytesAndAreReadAFewAtATime) {
  const Bytes frame = calls(5000, 1 << 20);
  ASSERT_GT(frame.size(), 1U << 20);
  for (int i = 0; i < 1000; ++i) loop_.receive_forwarded(7, frame);
  const size_t fit = kForwardedBytesMax / frame.size();
  EXPECT_EQ(loop_.forwarded_bytes(), fit * frame.size());
  EXPECT_GE(steps(), static_cast<int>(kForwardedBytesMax / kForwardedBytesPerStep) / 2);
  EXPECT_EQ(loop_.forwarded_bytes(), 0U);
  size_t answered = 0;
  for (const auto& [message, count] : wire_.answers) answered += count;
  EXPECT_EQ(answered, fit * 5000) << "all of what fitted, and nothing of the rest";
  loop_.receive_forwarded(7, frame);
  EXPECT_EQ(loop_.forwarded_bytes(), frame.size()) << "there is room again";
}

TEST_F(LoopTest, ALeaderThatCannotConfirmItLeadsKeepsABoundedNumberOfLeaseCalls) {
  lead();
  for (int i = 0; i < 30; ++i) {
    loop_.receive_forwarded(7, calls(10'000));
    steps();
  }
  EXPECT_EQ(wire_.answers[kErrorTooManyRequests], 30 * 10'000 - kCallsWaitingMax);
  clock_.advance(Options().request_timeout() + std::chrono::seconds(1));
  loop_.step();
  EXPECT_EQ(wire_.answers[kErrorTooManyRequests], 30 * 10'000 - kCallsWaitingMax);
  size_t answered = 0;
  for (const auto& [message, count] : wire_.answers) answered += count;
  EXPECT_EQ(answered, 30U * 10'000) << "those that waited are told that it took too long";
}

TEST_F(LoopOfOneTest, LeasesAreRenewedWithoutAStepWhileNobodyElseCanLead) {
  ASSERT_TRUE(leases_.grant(5, 10));
  leases_.commit();
  lead();
  EXPECT_FALSE(loop_.renew_at_once(5)) << "it has applied nothing of its own term";
  loop_.step();
  ASSERT_FALSE(committed_.empty());
  AppliedNote note;
  note.index = committed_.back().index;
  note.term = committed_.back().term;
  loop_.applied(note);
  loop_.step();
  EXPECT_EQ(loop_.renew_at_once(5), 10);
  EXPECT_FALSE(loop_.renew_at_once(6));
  members_.resize(2);
  members_[0].id = 1;
  members_[1].id = 2;
  ASSERT_TRUE(loop_.propose({.request_id = 1, .data = std::make_shared<const Bytes>("x")}));
  loop_.step();
  loop_.step();  // it is in the log
  note.index = note.membership_index = committed_.back().index;
  loop_.applied(note);
  loop_.step();
  ASSERT_EQ(loop_.status().role, raft::Role::kLeader);
  EXPECT_FALSE(loop_.renew_at_once(5)) << "another one may lead by now";
}

TEST_F(LoopTest, AReadWaitsForALeaderUntilItsTimeIsUp) {
  std::vector<std::string> answers;
  const auto ask = [&] {
    ASSERT_TRUE(
        loop_.read_index([&](const Status& status) { answers.push_back(status ? "" : status.error().message); }));
    loop_.step();
  };
  ask();
  EXPECT_TRUE(answers.empty()) << "there is no leader, and it is not refused";
  hear_leader(50);
  ASSERT_EQ(loop_.status().leader, 2u);
  lead();  // it was not answered, and the leader is gone
  hear_leader(loop_.status().term + 1);
  EXPECT_TRUE(answers.empty()) << "leaders came and went";
  clock_.advance(Options().request_timeout() + std::chrono::seconds(1));
  loop_.step();
  EXPECT_EQ(answers, std::vector<std::string>{kErrorTimeout});
}

TEST_F(LoopTest, AWriteWaitsForSomebodyWhoTakesIt) {
  std::vector<std::string> answers;
  bool wanted = true;
  const auto ask = [&](uint64_t id) {
    const Command command{.request_id = id, .data = std::make_shared<const Bytes>("x")};
    waiters_.add({.command = command,
                  .deadline = clock_.monotonic() + Options().request_timeout(),
                  .done = [&](const Result<apply::Message>& done) { answers.push_back(done.error().message); },
                  .wanted = [&wanted, id] { return id != 6 || wanted; }});
    ASSERT_TRUE(loop_.propose(command));
    loop_.step();
  };
  for (const uint64_t id : {5, 6, 7}) ask(id);
  EXPECT_TRUE(wire_.proposals.empty()) << "there is no leader";
  hear_leader(50);
  EXPECT_EQ(wire_.proposals, (std::vector<uint64_t>{5, 6, 7}));
  refuse({5, 6});
  ask(8);
  EXPECT_EQ(wire_.proposals, (std::vector<uint64_t>{5, 6, 7, 5, 6, 8})) << "7 may have happened";
  wire_.proposals.clear();
  refuse({5, 6});
  ask(9);
  EXPECT_TRUE(wire_.proposals.empty()) << "not at once again, and nobody overtakes";
  wanted = false;
  clock_.advance(Options().heartbeat_interval);
  loop_.step();
  EXPECT_EQ(wire_.proposals, (std::vector<uint64_t>{5, 9}));
  EXPECT_EQ(answers, std::vector<std::string>{kErrorCancelled});
}

class BusyFollowerTest : public LoopTest {
 protected:
  void SetUp() override {
    for (int i = 0; i < 150; ++i) {
      clock_.advance(std::chrono::milliseconds(1));
      commit_put();
    }
    clock_.advance(CommitBuffer::kDelayMax);
    loop_.step();
    ASSERT_EQ(held(), 0U);
    commit_put();
    ASSERT_EQ(held(), 1U);
  }
  void commit_put() {
    conclavepb::Entry put;
    put.mutable_put()->set_key("k");
    const uint64_t previous = last_index_++;
    loop_.receive(
        {.type = raft::MessageType::kAppend,
         .from = 2,
         .to = 1,
         .term = 1,
         .log_index = previous,
         .log_term = std::min<uint64_t>(previous, 1),
         .commit = last_index_,
         .entries = {{last_index_, 1, EntryType::kCommand, std::make_shared<Bytes>(put.SerializeAsString())}}});
    loop_.step();
    loop_.step();  // it is persisted
  }
  uint64_t held() const { return last_index_ - committed_.back().index; }

  uint64_t last_index_ = 0;
};

TEST_F(BusyFollowerTest, AppliesItsEntriesWhenTheDelayEnds) {
  const Time due = loop_.step();
  EXPECT_EQ(due, clock_.monotonic() + CommitBuffer::kDelayMax);
  clock_.advance(CommitBuffer::kDelayMax);
  loop_.step();
  EXPECT_EQ(held(), 0U);
}

TEST_F(BusyFollowerTest, AppliesAtOnceForALinearizableRead) {
  ASSERT_TRUE(loop_.read_index([](const Status&) {}));
  loop_.step();
  EXPECT_EQ(held(), 0U);
}

TEST_F(BusyFollowerTest, AppliesAtOnceForAForwardedWrite) {
  waiters_.add({.command = {.request_id = 1, .data = {}}, .deadline = kWhenWoken, .done = [](const auto&) {}});
  commit_put();
  EXPECT_EQ(held(), 0U);
}

TEST_F(BusyFollowerTest, AppliesAtOnceForAWatcher) {
  has_watchers_ = true;
  commit_put();
  EXPECT_EQ(held(), 0U);
}

TEST_F(BusyFollowerTest, LetsTheCommitIndexWaitOnlyIfNothingHasWaitedLately) {
  EXPECT_EQ(wire_.replication.read_round, raft::kCommitMayWait);
  for (const bool watched : {true, false}) {
    has_watchers_ = watched;
    commit_put();
    EXPECT_EQ(wire_.replication.read_round, 0U);
  }
  clock_.advance(CommitNotices::kPromptFor);
  commit_put();
  EXPECT_EQ(wire_.replication.read_round, raft::kCommitMayWait);
}

class BusyLeaderTest : public LoopTest {
 protected:
  void SetUp() override {
    put_.mutable_put()->set_key("k");
    lead();
    for (int i = 0; i < 150; ++i) {
      clock_.advance(std::chrono::milliseconds(1));
      commit(put_);
    }
    ASSERT_EQ(withheld(), 1U);
  }
  void acknowledge(uint64_t may_wait) {
    const RaftStatus status = loop_.status();
    loop_.receive({.type = raft::MessageType::kAppendResponse,
                   .from = 2,
                   .to = 1,
                   .term = status.term,
                   .log_index = status.last_index,
                   .read_round = may_wait});
    loop_.step();
  }
  void commit(const conclavepb::Entry& entry, uint64_t may_wait = raft::kCommitMayWait) {
    ASSERT_TRUE(loop_.propose({.data = std::make_shared<Bytes>(entry.SerializeAsString())}));
    loop_.step();
    acknowledge(may_wait);
    ASSERT_EQ(loop_.status().commit_index, loop_.status().last_index);
  }
  uint64_t withheld() const { return loop_.status().commit_index - wire_.replication.commit; }

  conclavepb::Entry put_;
};

TEST_F(BusyLeaderTest, SendsTheLastCommitIndexWhenTheDelayEnds) {
  EXPECT_EQ(loop_.step(), clock_.monotonic() + CommitNotices::kDelayMax);
  clock_.advance(CommitNotices::kDelayMax);
  EXPECT_GT(loop_.step(), clock_.monotonic() + CommitNotices::kDelayMax);
  EXPECT_EQ(withheld(), 0U);
}

TEST_F(BusyLeaderTest, SendsItAtOnceToAFollowerThatWaitsOrIsOfAnEarlierRelease) {
  commit(put_, 0);
  EXPECT_EQ(withheld(), 0U);
}

TEST_F(BusyLeaderTest, SendsItAtOnceForALinearizableRead) {
  loop_.receive({.type = raft::MessageType::kReadIndex, .from = 2, .to = 1, .term = loop_.status().term});
  acknowledge(raft::kCommitMayWait);  // the read has overtaken it
  EXPECT_EQ(withheld(), 0U);
}

TEST_F(BusyLeaderTest, SendsItAtOnceForAChangeOfPermissions) {
  conclavepb::Entry change;
  change.mutable_auth_change();
  commit(change);
  EXPECT_EQ(withheld(), 0U);
}

TEST_F(BusyLeaderTest, SendsItAtOnceAfterTheLoadHasEnded) {
  clock_.advance(2 * CommitBuffer::kWindow);
  commit(put_);
  EXPECT_EQ(withheld(), 0U);
}

}  // namespace
}  // namespace member
