// Programs that use one name for different kinds of lock.
#include <gtest/gtest.h>

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "conclave/conclave.h"
#include "lock/lock_spec.h"
#include "lock/waiter.h"
#include "session/lease_requests.h"
#include "session/session_source.h"
#include "support/test_server.h"
#include "support/test_wait.h"

namespace conclave::mixed_kinds_test {
namespace {

using namespace std::chrono_literals;
using internal::HoldKind;
using Next = internal::Waiter::Next;

struct Way {
  std::string name;
  LockKind kind;
  std::function<Result<Lock>(const Session&, const std::string&)> wait;
  std::function<Result<std::optional<Lock>>(const Session&, const std::string&)> attempt;
};

std::vector<Way> ways() {
  return {{"mutex", LockKind::kMutex, [](auto& s, auto& name) { return Mutex(s, name).lock(); },
           [](auto& s, auto& name) { return Mutex(s, name).try_lock(); }},
          {"writer", LockKind::kSharedMutex, [](auto& s, auto& name) { return SharedMutex(s, name).lock(); },
           [](auto& s, auto& name) { return SharedMutex(s, name).try_lock(); }},
          {"reader", LockKind::kSharedMutex, [](auto& s, auto& name) { return SharedMutex(s, name).lock_shared(); },
           [](auto& s, auto& name) { return SharedMutex(s, name).try_lock_shared(); }},
          {"permit", LockKind::kSemaphore, [](auto& s, auto& name) { return Semaphore(s, name, 3).acquire(); },
           [](auto& s, auto& name) { return Semaphore(s, name, 3).try_acquire(); }}};
}

// An acquisition on the name "l" that sends one request at a time.
class Stepped {
 public:
  Stepped(Client client, const Session& session, HoldKind kind)
      : client_(std::move(client)),
        hold_(internal::LockSpec{.name = "l", .kind = kind}.make_hold(internal::Access::source(session)->first(), {})),
        waiter_(internal::make_waiter(*hold_)) {}

  const std::string& key() const { return hold_->key(); }
  Result<Next> step() { return waiter_->on_response(client_.commit(waiter_->request()).or_throw()); }
  Result<Next> finish() {
    Result<Next> next = step();
    while (next == Next::kRequest) next = step();
    return next;
  }

 private:
  const Client client_;
  const std::unique_ptr<internal::Hold> hold_;
  const std::unique_ptr<internal::Waiter> waiter_;
};

class MixedKinds : public ::testing::Test {
 protected:
  testing::TestServer server;
  const Client client = server.client();
  const Session one = Session::open(client, {.ttl = 600s}).or_throw();
  const Session two = Session::open(client, {.ttl = 600s}).or_throw();

  // Stores a marker without its holder's key, which would be `before`, the lease and `after`.
  void leave_marker(const std::string& before, const std::string& after = "") const {
    client.put(before + internal::lease_name(one.lease()) + after + "--0", "", {.lease = one.lease()}).or_throw();
  }
};

TEST_F(MixedKinds, AreRefusedInEveryOrderAndLeaveNoKey) {
  for (const Way& first : ways()) {
    for (const Way& second : ways()) {
      if (first.kind == second.kind) continue;
      const std::string name = first.name + "-then-" + second.name;
      SCOPED_TRACE(name);
      const Lock held = first.wait(one, name).or_throw();
      const auto keys = testing::keys_below(client, name + "/");
      {
        const auto waited = second.wait(two, name);
        EXPECT_EQ(waited ? "granted" : to_string(waited.error().code), to_string(Code::kFailedPrecondition));
      }
      const auto tried = second.attempt(two, name);
      EXPECT_TRUE(tried ? !tried->has_value() : tried.error().code == Code::kFailedPrecondition);
      EXPECT_TRUE(testing::keys_become(client, name + "/", keys));
    }
  }
}

TEST_F(MixedKinds, ARefusalNamesTheLeaderAndEndsWithItsTerm) {
  for (const Way& way : ways()) {
    if (way.kind == LockKind::kMutex) continue;
    SCOPED_TRACE(way.name);
    Leadership leader = Election(one, way.name).campaign("me").or_throw();
    const auto refused = way.wait(two, way.name);
    ASSERT_FALSE(refused);
    EXPECT_EQ(refused.error().message, leader.key() + " belongs to another kind of lock on " + way.name);
    leader.resign().or_throw();
    EXPECT_TRUE(way.wait(two, way.name));
  }
}

TEST_F(MixedKinds, DataAndNestedNamesStopNeitherReadersNorPermits) {
  for (const Way& way : ways()) {
    if (way.name != "reader" && way.name != "permit") continue;
    SCOPED_TRACE(way.name);
    for (int i = 0; i < 40; ++i) client.put(way.name + "/" + std::to_string(i), "data").or_throw();
    client.put(way.name + "/1", "leased data", {.lease = one.lease()}).or_throw();
    const Lock nested = Mutex(one, way.name + "/a").lock().or_throw();
    EXPECT_TRUE(way.attempt(two, way.name).or_throw());
    EXPECT_TRUE(way.wait(two, way.name));
  }
}

TEST_F(MixedKinds, APermitIsRefusedForAReaderBehindMuchData) {
  for (int i = 0; i < 40; ++i) client.put("l/" + std::to_string(i), "data").or_throw();
  const Lock reading = SharedMutex(one, "l").lock_shared().or_throw();
  const auto permit = Semaphore(two, "l", 3).acquire();
  ASSERT_FALSE(permit);
  EXPECT_EQ(permit.error().message, reading.key() + " belongs to another kind of lock on l");
}

// Otherwise it could acquire the lock beside a semaphore that has only seen the nested keys.
TEST_F(MixedKinds, AWriterDoesNotWaitBehindANestedName) {
  const Lock nested = Mutex(one, "l/0").lock().or_throw();
  const auto writer = SharedMutex(two, "l").lock({.timeout = 20s});
  ASSERT_FALSE(writer);
  EXPECT_EQ(writer.error().message, nested.key() + " belongs to a name nested under l");
}

TEST_F(MixedKinds, AReaderLeavesTheMarkersOfOtherKindsAlone) {
  for (const char* name : {"l/", "l/nested/"}) leave_marker(name);
  const auto reading = SharedMutex(two, "l").try_lock_shared().or_throw();
  EXPECT_TRUE(reading);
  EXPECT_EQ(testing::keys_below(client, "l/"), 3);
}

TEST_F(MixedKinds, AStaleMarkerOfAnotherKindOrANestedNameBlocksNoCaller) {
  const std::vector<std::pair<std::string, std::string>> markers{
      {"/", ""}, {"/read/", "-9999"}, {"/write/", "-9999"}, {"/holders/", "-9999"}, {"/write/nested/", ""}};
  int names = 0;
  for (const Way& way : ways()) {
    for (const auto& [before, after] : markers) {
      for (const bool waits : {false, true}) {
        const std::string name = way.name + std::to_string(++names);
        SCOPED_TRACE(name + before);
        leave_marker(name + before, after);
        const auto lock = waits ? way.wait(two, name).or_throw() : way.attempt(two, name).or_throw();
        ASSERT_TRUE(lock);
        EXPECT_TRUE(lock->commit(Txn().then(op::put("data", name))));
      }
    }
  }
}

TEST_F(MixedKinds, AStaleMarkerIsNotTakenForTheHolder) {
  leave_marker("l/");
  leave_marker("l/nested/");
  EXPECT_FALSE(Election(one, "l").leader().or_throw());
  const LeaderView view = LeaderView::open(client, {.election = "l"}).or_throw();
  view.wait_ready({.timeout = 30s}).or_throw();
  EXPECT_FALSE(view.leader());
  const Lock writing = SharedMutex(two, "l").lock().or_throw();
  const std::vector<Contender> listed = SharedMutex(one, "l").contenders().or_throw();
  ASSERT_EQ(listed.size(), 1U);
  EXPECT_EQ(listed.front().key, writing.key());
  const std::string timeout = SharedMutex(one, "l").lock({.timeout = 2s}).error().message;
  EXPECT_TRUE(timeout.ends_with(to_string(listed.front()))) << timeout;
}

TEST_F(MixedKinds, DataThatResemblesAMarkerIsNotDeleted) {
  for (const std::string key : {"l/db--0", "l/shards/db--0"}) {
    client.put(key, "data", {.lease = one.lease()}).or_throw();
    EXPECT_FALSE(Mutex(two, "l").try_lock().or_throw());
    EXPECT_FALSE(Mutex(two, "l").lock({.timeout = 500ms}));
    EXPECT_EQ(client.del(key).or_throw().deleted, 1) << key;
  }
}

// The other kind arrives after the semaphore has looked for it, and before the semaphore stores its limit.
TEST_F(MixedKinds, APermitIsRefusedForACallerThatIsPassingAStaleMarker) {
  for (const HoldKind kind : {HoldKind::kLock, HoldKind::kWriteLock}) {
    client.del("l/", {.prefix = true}).or_throw();
    leave_marker("l/write/", "-9999");
    Stepped permit(client, two, HoldKind::kPermit);
    for (int i = 0; i < 2; ++i) ASSERT_EQ(permit.step().or_throw(), Next::kRequest);
    Stepped other(client, one, kind);
    ASSERT_EQ(other.step().or_throw(), Next::kRequest);
    const auto refused = permit.finish();
    ASSERT_FALSE(refused);
    EXPECT_EQ(refused.error().message, other.key() + " belongs to another kind of lock on l");
    EXPECT_EQ(other.finish().or_throw(), Next::kAcquired);
  }
}

// A mutex takes leased data with such a name for a contender, and waits for it.
TEST_F(MixedKinds, APermitIsRefusedForACallerThatHasJustJoinedTheQueue) {
  client.put("l/1", "data", {.lease = one.lease()}).or_throw();
  Stepped permit(client, two, HoldKind::kPermit);
  for (int i = 0; i < 2; ++i) ASSERT_EQ(permit.step().or_throw(), Next::kRequest);
  Stepped mutex(client, one, HoldKind::kLock);
  ASSERT_EQ(mutex.finish().or_throw(), Next::kWatch);
  const auto refused = permit.finish();
  ASSERT_FALSE(refused);
  EXPECT_EQ(refused.error().message, mutex.key() + " belongs to another kind of lock on l");
}

TEST_F(MixedKinds, NewDataDoesNotDelayTheLimitBehindDataOrANestedName) {
  for (const bool nested : {false, true}) {
    client.del("l/", {.prefix = true}).or_throw();
    const auto lock = nested ? Mutex(one, "l/nested").try_lock().or_throw() : std::nullopt;
    for (int i = 0; i < 40; ++i) client.put("l/old" + std::to_string(i), "data").or_throw();
    Stepped permit(client, two, HoldKind::kPermit);
    for (int i = 0; i < 3; ++i) {
      client.put("l/new" + std::to_string(i), "data").or_throw();
      ASSERT_EQ(permit.step().or_throw(), Next::kRequest);
    }
    EXPECT_TRUE(client.get("l/limit").or_throw()) << nested;
  }
}

TEST_F(MixedKinds, APermitIsRefusedForAHolderBehindManyStaleMarkers) {
  for (const Way& way : ways()) {
    if (way.kind != LockKind::kSharedMutex) continue;
    if (way.name == "reader") client.put("reader/data", "").or_throw();
    for (int i = 0; i < 40; ++i) leave_marker(way.name + "/read/", "-999" + std::to_string(i));
    const Lock held = way.wait(one, way.name).or_throw();
    const auto permit = Semaphore(two, way.name, 3).acquire();
    ASSERT_FALSE(permit) << way.name;
    EXPECT_EQ(permit.error().message, held.key() + " belongs to another kind of lock on " + way.name);
  }
}

TEST_F(MixedKinds, ADeletedLimitIsStoredAgainWhilePermitsAreHeld) {
  const Lock permit = Semaphore(one, "s", 2).acquire().or_throw();
  client.del("s/limit").or_throw();
  EXPECT_TRUE(Semaphore(two, "s", 3).acquire());
}

}  // namespace
}  // namespace conclave::mixed_kinds_test
