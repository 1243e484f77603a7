// Programs that use one name for different kinds of lock.
#include <gtest/gtest.h>

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "conclave/conclave.h"
#include "lock/lock_spec.h"
#include "lock/waiter.h"
#include "session/session_source.h"
#include "support/test_server.h"
#include "support/test_wait.h"

namespace conclave::mixed_kinds_test {
namespace {

using namespace std::chrono_literals;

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

class MixedKinds : public ::testing::Test {
 protected:
  testing::TestServer server;
  const Client client = server.client();
  const Session one = Session::open(client, {.ttl = 600s}).or_throw();
  const Session two = Session::open(client, {.ttl = 600s}).or_throw();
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
  for (const char* key : {"l/1--0", "l/abcdef0123--0"}) client.put(key, "", {.lease = one.lease()}).or_throw();
  const auto reading = SharedMutex(two, "l").try_lock_shared().or_throw();
  EXPECT_TRUE(reading);
  EXPECT_EQ(testing::keys_below(client, "l/"), 3);
}

TEST_F(MixedKinds, AStaleMarkerOfAnotherKindOrANestedNameBlocksNoCaller) {
  int names = 0;
  for (const Way& way : ways()) {
    for (const char* marker : {"/a--0", "/read/a-1--0", "/write/a-1--0", "/holders/a-1--0", "/write/nested/a--0"}) {
      for (const bool waits : {false, true}) {
        const std::string name = way.name + std::to_string(++names);
        SCOPED_TRACE(name + marker);
        client.put(name + marker, "", {.lease = one.lease()}).or_throw();
        const auto lock = waits ? way.wait(two, name).or_throw() : way.attempt(two, name).or_throw();
        ASSERT_TRUE(lock);
        EXPECT_TRUE(lock->commit(Txn().then(op::put("data", name))));
      }
    }
  }
}

// The writer arrives after the semaphore has looked for other kinds, and before it stores its limit.
TEST_F(MixedKinds, APermitIsRefusedForAWriterThatHasPassedAStaleMarker) {
  client.put("l/write/a-1--0", "", {.lease = one.lease()}).or_throw();
  const internal::LockSpec spec{.name = "l", .kind = internal::HoldKind::kPermit, .limit = 3};
  const auto hold = spec.make_hold(internal::Access::source(two)->first(), {});
  const auto permit = internal::make_waiter(*hold);
  const auto step = [&] { return permit->on_response(client.commit(permit->request()).or_throw()); };
  for (int i = 0; i < 2; ++i) ASSERT_EQ(step().or_throw(), internal::Waiter::Next::kRequest);
  const Lock writing = SharedMutex(one, "l").lock().or_throw();
  const auto refused = step();
  ASSERT_FALSE(refused);
  EXPECT_EQ(refused.error().message, writing.key() + " belongs to another kind of lock on l");
  EXPECT_FALSE(client.get("l/limit").or_throw());
}

TEST_F(MixedKinds, ADeletedLimitIsStoredAgainWhilePermitsAreHeld) {
  const Lock permit = Semaphore(one, "s", 2).acquire().or_throw();
  client.del("s/limit").or_throw();
  EXPECT_TRUE(Semaphore(two, "s", 3).acquire());
}

}  // namespace
}  // namespace conclave::mixed_kinds_test
