// Scenarios for locks and leases whose keys or permissions change behind their owner.
#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "client/core.h"
#include "conclave/barrier.h"
#include "conclave/lease.h"
#include "conclave/nonblocking.h"
#include "sim/sdk/call.h"
#include "sim/sdk/play.h"

namespace sim::sdk {
namespace {

namespace nonblocking = conclave::nonblocking;
using conclave::Client;
using conclave::Code;
using conclave::Lock;
using conclave::MultiLock;
using conclave::Session;

// Its periodic key check does not run within 5 s.
Session long_session(const Client& client) { return Session::open(client, {.ttl = 60s}).or_throw(); }

template <class Handle>
using Acquire = std::function<void(const Session&, conclave::Completion<Handle>)>;

// An acquisition with a session of its own. Its key exists when the constructor returns.
template <class Handle>
class Queued {
 public:
  Queued(Simulation& sim, Session session, const Acquire<Handle>& acquire) : sim_(sim), session_(std::move(session)) {
    acquire(session_, [result = result_](conclave::Result<Handle> done) { result->emplace(std::move(done)); });
    sim.scheduler.run_for(50ms);
  }

  conclave::Result<Handle> await() {
    sim_.scheduler.run_until([this] { return result_->has_value(); }, 10s);
    if (!*result_) return conclave::fail(Code::kDeadlineExceeded, "the acquisition is still pending");
    return std::move(**result_);
  }

 private:
  using Slot = std::optional<conclave::Result<Handle>>;

  Simulation& sim_;
  const Session session_;
  const std::shared_ptr<Slot> result_ = std::make_shared<Slot>();
};

void lock_mutex(const Session& session, conclave::Completion<Lock> done) {
  nonblocking::lock(conclave::Mutex(session, "lock"), {}, std::move(done));
}
void lock_writer(const Session& session, conclave::Completion<Lock> done) {
  nonblocking::lock(conclave::SharedMutex(session, "lock"), {}, std::move(done));
}
void lock_reader(const Session& session, conclave::Completion<Lock> done) {
  nonblocking::lock_shared(conclave::SharedMutex(session, "lock"), {}, std::move(done));
}
void take_one_of_two_permits(const Session& session, conclave::Completion<Lock> done) {
  nonblocking::acquire(conclave::Semaphore(session, "lock", 2), {}, std::move(done));
}
void lock_two_names(const Session& session, conclave::Completion<MultiLock> done) {
  nonblocking::lock(conclave::MultiMutex(session, {"first", "lock"}), {}, std::move(done));
}
void campaign_for_lock(const Session& session, conclave::Completion<conclave::Leadership> done) {
  nonblocking::campaign(conclave::Election(session, "lock"), "value", {}, std::move(done));
}

struct RestoreCase {
  bool retried = false;                 // the commit is sent before the restore, and its response is lost
  bool unlocks = false;                 // with commit_and_unlock
  bool shared = false;                  // a read lock or permit, whose first commit waits for its marker
  bool first_commit = false;            // the holder has not committed before the restore
  bool loses_enqueue_response = false;  // and all keys ahead leave before the request is repeated
};

template <class Handle>
conclave::Result<conclave::TxnResult> commit_under(Handle& handle, const char* value, bool unlocks) {
  const conclave::Txn txn = conclave::Txn().then(conclave::op::put("data", value));
  if constexpr (requires { handle.commit_and_unlock(txn); }) {
    if (unlocks) return handle.commit_and_unlock(txn);
  }
  return handle.commit(txn);
}

// The backup has nine keys ahead of the holder's. Only the oldest is left when the commit arrives. The restore shows
// neither a new cluster ID nor a lower revision, so the client cannot win a race by noticing it first.
template <class Handle>
void restore_into_queue(Simulation& sim, const Client& client, const Acquire<Lock>& ahead, const Acquire<Handle>& own,
                        const RestoreCase& how) {
  Queued<Lock> oldest(sim, long_session(client), ahead);
  Lock first = oldest.await().or_throw();
  std::deque<Queued<Lock>> between;
  while (between.size() < 8) between.emplace_back(sim, long_session(client), ahead);
  const Session session = long_session(client);
  if (how.loses_enqueue_response) sim.network.lose_next_response();
  Queued<Handle> last(sim, session, own);
  sim.members->back_up();

  const std::string first_key = first.key();
  ASSERT_TRUE(first.unlock());
  std::vector<std::string> departed;
  for (Queued<Lock>& waiter : between) {
    Lock lock = waiter.await().or_throw();
    departed.push_back(lock.key());
    ASSERT_TRUE(lock.unlock());
  }
  Handle held = last.await().or_throw();
  if (!how.first_commit) {
    ASSERT_TRUE(commit_under(held, "before", false));
  }

  sim.after(100ms, [&sim] {
    sim.network.hold_requests(0, true);
    sim.members->restore(false);
  });
  sim.after(1s, [&sim, departed] {
    for (const std::string& key : departed) sim.members->write({{key}});
    for (int i = 0; i < 10; ++i) sim.members->write({{"other", ""}});
  });
  sim.after(1500ms, [&sim] { sim.network.hold_requests(0, false); });
  if (how.retried) {
    sim.network.lose_next_response();
  } else {
    sim.scheduler.run_for(1600ms);
  }
  const auto done = commit_under(held, "after", how.unlocks);

  ASSERT_NE(sim.history().find(first_key, sim.history().revision()), nullptr);
  EXPECT_TRUE(sim.history().changes("data").empty());
  ASSERT_FALSE(done);
  const bool uncertain = how.retried && !(how.shared && how.first_commit);
  EXPECT_EQ(done.error().outcome == conclave::Outcome::kMayHaveHappened, uncertain) << to_string(done.error());
  if (uncertain) return;
  EXPECT_EQ(done.error().code, Code::kAborted);
  EXPECT_TRUE(held.lost().stop_requested());
}

void for_each_restore_case(bool shared, const std::function<void(Simulation&, const Client&, RestoreCase)>& scenario) {
  for (const bool retried : {true, false}) {
    for (const bool unlocks : {false, true}) {
      for (const bool first : {false, true}) {
        SCOPED_TRACE(std::string(retried ? "retried " : "") + (first ? "first " : "") +
                     (unlocks ? "commit_and_unlock" : "commit"));
        play([&](Simulation& sim, const Client& client) {
          scenario(sim, client, {.retried = retried, .unlocks = unlocks, .shared = shared, .first_commit = first});
        });
      }
    }
  }
}

template <class Handle>
void expect_fenced_after_restore(const Acquire<Lock>& ahead, const Acquire<Handle>& own, bool shared = false) {
  for_each_restore_case(shared, [&](Simulation& sim, const Client& client, RestoreCase how) {
    restore_into_queue(sim, client, ahead, own, how);
  });
}

TEST(Scenario, AMutexHolderThatARestoreHasMadeAWaiterCannotCommit) {
  expect_fenced_after_restore<Lock>(lock_mutex, lock_mutex);
  expect_fenced_after_restore<MultiLock>(lock_mutex, lock_two_names);
}

TEST(Scenario, ASharedMutexHolderThatARestoreHasMadeAWaiterCannotCommit) {
  expect_fenced_after_restore<Lock>(lock_writer, lock_writer);
  expect_fenced_after_restore<Lock>(lock_writer, lock_reader, true);
}

TEST(Scenario, ALeaderThatARestoreHasMadeAWaiterCannotCommit) {
  expect_fenced_after_restore<conclave::Leadership>(lock_mutex, campaign_for_lock);
}

// The response that reveals the restore is a success, and lost() fires only later, on another thread.
TEST(Scenario, AParticipantOpensNoRoundAfterItsSessionIsLost) {
  for (int writes = 1; writes <= 8; ++writes) {
    play([writes](Simulation& sim, const Client& client) {
      const Session session = long_session(client);
      for (int i = 0; i < writes; ++i) ASSERT_TRUE(client.put("other", ""));  // varies the order of the threads
      sim.members->back_up();
      sim.members->restore(true);
      sim.scheduler.run_for(1s);
      const auto inside = conclave::DoubleBarrier(session, "b", 1).enter();
      ASSERT_FALSE(inside);
      EXPECT_EQ(inside.error().code, Code::kAborted);
      sim.scheduler.run_for(1s);
      EXPECT_TRUE(sim.history().changes("b/ready").empty());
    });
  }
}

// The other permit stays with an older key, which must not block the commit before the restore.
TEST(Scenario, APermitHolderThatARestoreHasMadeAWaiterCannotCommit) {
  for (const bool loses_enqueue_response : {false, true}) {
    for_each_restore_case(true, [=](Simulation& sim, const Client& client, RestoreCase how) {
      const Session session = long_session(client);
      const Lock other = conclave::Semaphore(session, "lock", 2).acquire().or_throw();
      how.loses_enqueue_response = loses_enqueue_response;
      restore_into_queue<Lock>(sim, client, take_one_of_two_permits, take_one_of_two_permits, how);
    });
  }
}

TEST(Scenario, AHolderThatNeverSawTheKeysAheadCannotCommitBehindThem) {
  play([](Simulation& sim, const Client& client) {
    restore_into_queue<Lock>(sim, client, lock_mutex, lock_mutex, {.loses_enqueue_response = true});
  });
}

TEST(Scenario, AHolderThatHasWaitedCanCommitTheLargestTransaction) {
  play([](Simulation& sim, const Client& client) {
    const Session session = long_session(client);
    Lock first = conclave::Mutex(session, "lock").lock().or_throw();
    Queued<Lock> second(sim, long_session(client), lock_mutex);
    ASSERT_TRUE(first.unlock());
    Lock lock = second.await().or_throw();
    conclave::Txn largest;
    for (int i = 0; i < 127; ++i) largest.then(conclave::op::put("data/" + std::to_string(i), ""));
    EXPECT_TRUE(lock.commit(largest));
    EXPECT_TRUE(lock.commit_and_unlock(largest));
    EXPECT_EQ(sim.history().changes("data/").size(), 2 * 127U);
  });
}

// Random runs allow the markers of these three kinds, because they cannot tell which holders have waited.
TEST(Scenario, AHolderWithAnIdentityThatHasNotWaitedWritesNoMarker) {
  for (const auto acquire : {lock_writer, lock_reader, take_one_of_two_permits}) {
    play(Protocol::kIdentity, [acquire](Simulation& sim, const Client& client) {
      Lock lock = Queued<Lock>(sim, long_session(client), acquire).await().or_throw();
      const std::string key = lock.key();
      EXPECT_TRUE(lock.commit(put("first")));
      EXPECT_TRUE(lock.commit_and_unlock(put("last")));
      EXPECT_EQ(sim.history().changes(key).size(), 2U);  // its creation and its deletion
    });
  }
}

// Without the ready key, the participant that is back would count for the next round.
TEST(Scenario, ARepeatedLeaveDoesNotEndARoundIntoWhichARestoreHasReturnedAParticipant) {
  play([](Simulation& sim, const Client& client) {
    const Acquire<conclave::Presence> enter = [](const Session& session, auto done) {
      nonblocking::enter(conclave::DoubleBarrier(session, "rounds", 2), {}, std::move(done));
    };
    Queued<conclave::Presence> first(sim, long_session(client), enter);
    Queued<conclave::Presence> second(sim, long_session(client), enter);
    conclave::Presence last = second.await().or_throw();
    sim.members->back_up();
    ASSERT_TRUE(first.await());  // its destructor leaves
    sim.scheduler.run_for(100ms);

    sim.network.lose_next_response();
    sim.after(100ms, [&sim] { sim.members->restore(false); });
    (void)last.leave({.timeout = 10s});  // it fails if the client notices the restore first
    const auto changes = sim.history().changes("rounds/waiters/");
    ASSERT_EQ(sim.members->histories().size(), 2U);
    ASSERT_GE(changes.size(), 3U);
    EXPECT_EQ(changes[2]->key, changes[1]->key);
    EXPECT_NE(sim.history().find("rounds/ready", changes[2]->revision), nullptr);
  });
}

void delete_key_of(Simulation& sim, const std::string& name) {
  const auto keys = sim.history().range(name + "/", sim.history().revision());
  ASSERT_EQ(keys.size(), 1U);
  sim.members->write({{keys[0]->key}});
}

TEST(Scenario, AMultiMutexIsNotGrantedIfItHasLostOneNameWhileItWaitedForTheNext) {
  play([](Simulation& sim, const Client& client) {
    const Session session = long_session(client);
    Lock other = conclave::Mutex(session, "lock").lock().or_throw();
    Queued<MultiLock> both(sim, long_session(client), lock_two_names);
    delete_key_of(sim, "first");
    sim.scheduler.run_for(1s);
    ASSERT_TRUE(other.unlock());
    const auto granted = both.await();
    ASSERT_FALSE(granted);
    EXPECT_EQ(granted.error().code, Code::kAborted);
  });
}

TEST(Scenario, AMultiLockReportsTheLossOfAnyNameWithinASecond) {
  for (const char* name : {"a", "b", "c"}) {
    play([name](Simulation& sim, const Client& client) {
      const Session session = long_session(client);
      const MultiLock lock = conclave::MultiMutex(session, {"a", "b", "c"}).lock().or_throw();
      delete_key_of(sim, name);
      sim.scheduler.run_for(1s);
      EXPECT_TRUE(lock.lost().stop_requested()) << name;
    });
  }
}

// Keepalives are refused from the first one, at 2 s, until half of the TTL has passed.
TEST(Scenario, ASessionOutlastsKeepalivesThatAreRefusedForAPartOfItsTtl) {
  play_on({.authentication = true}, [](Simulation& sim, const Client& client) {
    const Session session = Session::open(client, {.ttl = 6s}).or_throw();
    const Lock lock = conclave::Mutex(session, "lock").lock().or_throw();
    sim.members->permit(Members::Permission::kRead);
    sim.scheduler.run_for(3s);
    sim.members->permit(Members::Permission::kReadWrite);
    sim.scheduler.run_for(6s);
    EXPECT_TRUE(lock.held());
  });
}

// Describes a lease of 60 s with one key, through a member that applies both only 700 ms after the request, and 1.3 s
// after the grant.
void describe_lease_through_late_member(
    Members::Permission permission, const std::function<void(const conclave::Result<conclave::LeaseInfo>&)>& check) {
  for (std::size_t behind = 0; behind < 3; ++behind) {
    play_plan(
        {.cluster = {.size = 3, .authentication = true}, .endpoints = 3}, [&](Simulation& sim, const Client& client) {
          auto& endpoints = conclave::internal::Access::core(client).endpoints();
          const auto use_only = [&endpoints](std::size_t member) {
            const std::size_t index = endpoints.find_or_add(ClientNetwork::url(member), endpoints.active()).value();
            endpoints.set_active(conclave::internal::endpoint_bit(index));
            endpoints.move_to(index);
          };
          sim.members->permit(permission);
          sim.scheduler.run_for(100ms);
          use_only((behind + 1) % 3);
          ASSERT_TRUE(conclave::grant_lease(client, 60s));  // logs in
          sim.scheduler.run_for(100ms);
          sim.members->stop_applying(behind);
          const conclave::Lease lease = conclave::grant_lease(client, 60s).or_throw();
          sim.members->write({{"key", "", number(lease.id)}});
          sim.scheduler.run_for(600ms);

          use_only(behind);
          sim.after(700ms, [&sim, behind] { sim.members->recover(behind); });
          check(conclave::lease_time_to_live(client, lease.id, {.keys = true}));
        });
  }
}

TEST(Scenario, AMemberThatIsBehindCatchesUpBeforeItDescribesALease) {
  std::vector<std::chrono::seconds> left;
  describe_lease_through_late_member(Members::Permission::kRead, [&left](const auto& info) {
    ASSERT_TRUE(info) << to_string(info.error());
    EXPECT_EQ(info->keys, std::vector<std::string>{"key"});
    left.push_back(info->remaining);
  });
  EXPECT_EQ(std::ranges::count(left, 58s), 2);  // the leader counts from when it applies the grant
}

TEST(Scenario, AMemberThatIsBehindDoesNotListLeaseKeysWithoutPermission) {
  describe_lease_through_late_member(Members::Permission::kNone, [](const auto& info) {
    ASSERT_FALSE(info);
    EXPECT_EQ(info.error().code, Code::kPermissionDenied);
  });
}

TEST(Scenario, AKeepaliveIsRepeatedWithoutTheRetryBudget) {
  play([](Simulation& sim, const Client& client) {
    const conclave::Lease lease = conclave::grant_lease(client, 5s).or_throw();
    auto& budget = conclave::internal::Access::core(client).budget();
    while (budget.take(conclave::internal::BootClock::now())) {
    }
    sim.network.lose_next_lease_response();
    EXPECT_TRUE(conclave::keep_lease_alive(client, lease.id));
  });
}

// The call is recorded as in a random run, whose check of unknown outcomes must accept this one.
TEST(Scenario, AKeepaliveWhoseRepeatIsDeniedHasAnUnknownOutcome) {
  Simulation sim(Plan{.cluster = {.authentication = true}, .faults = {Fault::kRevokePermission}});
  sim.loading = false;  // no random timeout
  App app(sim, 0);
  app.post({}, [&] {
    const conclave::Lease lease = conclave::grant_lease(app.client(), 60s).or_throw();
    ASSERT_TRUE(app.client().put("key", "", {.lease = lease.id}));
    sim.network.lose_next_lease_response();
    sim.after(100ms, [&sim] { sim.members->permit(Members::Permission::kRead); });
    const Call<std::chrono::seconds> call(app, "keep_lease_alive");
    nonblocking::keep_lease_alive(app.client(), lease.id, call.options(), call.done());
    ASSERT_TRUE(
        sim.scheduler.run_until([&call] { return call.record().outcome != CallRecord::Outcome::kPending; }, 10s));
    EXPECT_EQ(call.record().outcome, CallRecord::Outcome::kUnknown);
    EXPECT_TRUE(call.record().error.starts_with("permission denied")) << call.record().error;
  });
  app.end();
  while (!app.ended()) sim.scheduler.step();
  sim.scheduler.stop_all();
  EXPECT_EQ(sim.journal.report.violation, "");
}

// Otherwise a program that retries until lost() fires would spin.
TEST(Scenario, LostFiresBeforeACallReportsThatTheSessionExpiredDuringASuspend) {
  play([](Simulation& sim, const Client& client) {
    const auto session = conclave::Session::open(client, {.ttl = 10s}).or_throw();
    sim.members->spend(11s);
    ASSERT_FALSE(session.lost().stop_requested());
    EXPECT_EQ(conclave::Mutex(session, "lock").lock().error().code, Code::kAborted);
    EXPECT_TRUE(session.lost().stop_requested());
  });
}

// A commit that writes the holder's key is sent without a marker, and changes the marker's version all the same.
TEST(Scenario, ACommitDoesNotTakeAnEarlierOneWithoutAMarkerForItsOwn) {
  for (const bool late : {false, true}) {
    play(Protocol::kFallback, [late](Simulation& sim, const conclave::Client& client) {
      const auto session = conclave::Session::open(client, {.ttl = 60s}).or_throw();
      const auto lock = conclave::Mutex(session, "lock").lock().or_throw();
      const conclave::Op rewrite = conclave::op::put(lock.key(), "", {.ignore_value = true, .ignore_lease = true});
      const auto stored = [&client] { return client.get("data").or_throw().value_or(conclave::KeyValue()).value; };
      if (late) sim.network.deliver_next_request_late(1500ms, 1);
      ASSERT_EQ(lock.commit(put("first").then(rewrite), {.timeout = 300ms}).has_value(), !late);
      if (late) {
        ASSERT_TRUE(lock.commit(put("between")));
        sim.scheduler.run_for(2s);
      }
      ASSERT_EQ(stored(), "first");

      sim.network.lose_next_request();
      const auto second = lock.commit(put("second"));
      EXPECT_EQ(second.has_value(), stored() == "second");
      EXPECT_EQ(second.has_value(), !late);
    });
  }
}

}  // namespace
}  // namespace sim::sdk
