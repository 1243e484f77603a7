// Requests of locks and elections that are applied after their acquisition has ended.
#include <gtest/gtest.h>

#include <functional>
#include <vector>

#include "support/lost_response.h"
#include "support/test_wait.h"

namespace conclave::late_lock_request_test {
namespace {

using namespace std::chrono_literals;
using testing::kDeleteOperation;
using testing::keys_become;
using testing::keys_below;
using testing::kPutOperation;

class LateLockRequest : public testing::LostResponse {
 protected:
  KeyValue only_key() const { return root.range({.key = "locks/", .prefix = true}).or_throw().kvs.at(0); }

  std::int64_t revision() const { return number(root.range({.key = "any"}).or_throw().revision); }

  // Creates the key of a finished acquisition again, unseen by `client`, and returns its create revision.
  std::int64_t revive_key_of(const std::function<void()>& acquire_and_release) {
    auto late = delay_request_with(kPutOperation);
    acquire_and_release();
    const std::int64_t before = revision();
    late.get()();
    EXPECT_GT(revision(), before);
    return before + 1;
  }

  const Mutex mutex{session, "locks/a"};
  const Election election{session, "locks/a"};
  const Session rival = Session::open(root, {.ttl = kTtl}).or_throw();
  const CallOptions patient{.timeout = kCallTimeout};
};

TEST_F(LateLockRequest, TheCleanupOfAnAbandonedAcquisitionSparesTheNextKey) {
  const std::vector<std::function<bool(const CallOptions&)>> acquisitions{
      [&](const CallOptions& call) { return mutex.lock(call).has_value(); },
      [&](const CallOptions& call) { return mutex.try_lock(call).has_value(); },
      [&](const CallOptions& call) { return lock_async(mutex, call).get().has_value(); },
      [&](const CallOptions& call) { return election.campaign("v", call).has_value(); }};
  for (const auto& acquire : acquisitions) {
    const std::stop_source stop;
    lose_response_to(kPutOperation, [stop] { stop.request_stop(); });
    auto cleanup = delay_request_with(kDeleteOperation);
    ASSERT_FALSE(acquire({.stop = stop.get_token()}));

    Lock lock = mutex.lock(patient).or_throw();
    cleanup.get()();
    EXPECT_FALSE(Mutex(rival, "locks/a").try_lock().or_throw().has_value());
    EXPECT_TRUE(lock.unlock());
  }
}

TEST_F(LateLockRequest, ALockDoesNotAdoptTheKeyOfAnEarlierOne) {
  for (const bool lose_enqueue_response : {false, true}) {
    const std::string id = lose_enqueue_response ? "1" : "0";
    const auto revived = revive_key_of([&] { mutex.lock(patient).or_throw().unlock().or_throw(); });
    if (lose_enqueue_response) lose_response_to(kPutOperation);
    Lock lock = mutex.lock(patient).or_throw();
    EXPECT_GT(number(lock.token()), revived);
    lose_response();
    EXPECT_TRUE(lock.commit(order(id)).or_throw().succeeded);
    EXPECT_EQ(stored(id).version, 1);
    lock.unlock().or_throw();
  }
}

TEST_F(LateLockRequest, TryLockDoesNotAdoptTheKeyOfAnEarlierLock) {
  const auto revived = revive_key_of([&] { mutex.lock(patient).or_throw().unlock().or_throw(); });
  const auto lock = mutex.try_lock(patient).or_throw();
  ASSERT_TRUE(lock.has_value());
  EXPECT_GT(number(lock->token()), revived);
}

TEST_F(LateLockRequest, ACampaignGetsItsOwnKeyAndValue) {
  for (const char* value : {"old", "new"}) {
    const auto revived = revive_key_of([&] { election.campaign("old", patient).or_throw().resign().or_throw(); });
    Leadership term = election.campaign(value, patient).or_throw();
    EXPECT_GT(number(term.token()), revived);
    EXPECT_EQ(only_key().value, value);
    lose_response();
    EXPECT_TRUE(term.commit(order(value)).or_throw().succeeded);
    EXPECT_EQ(stored(value).version, 1);
    term.resign().or_throw();
  }
}

TEST_F(LateLockRequest, AnAcquisitionKeepsThePlaceOfItsOwnAttempt) {
  Revision created{};
  lose_response_to(kPutOperation, [&] { created = only_key().create_revision; });
  Lock lock = mutex.lock(patient).or_throw();
  EXPECT_EQ(number(lock.token()), number(created));
  lock.unlock().or_throw();

  lose_response_to(kPutOperation, [&] { created = only_key().create_revision; });
  const Leadership term = election.campaign("v", patient).or_throw();
  EXPECT_EQ(number(term.token()), number(created));
}

// Without a reason to expect such a key, a session with this TTL looks for it only every 5 s.
TEST_F(LateLockRequest, ARevivedKeyIsRemovedPromptly) {
  Semaphore(session, "locks/s", 1).acquire().or_throw().unlock().or_throw();  // stores the limit
  const std::vector<std::function<Result<Lock>(const Session&)>> acquisitions{
      [&](const Session& of) { return Mutex(of, "locks/a").lock(patient); },
      [&](const Session& of) { return lock_async(Mutex(of, "locks/a"), patient).get(); },
      [&](const Session& of) { return SharedMutex(of, "locks/a").lock_shared(patient); },
      [&](const Session& of) { return Semaphore(of, "locks/s", 1).acquire(patient); }};
  for (const auto& acquire : acquisitions) {
    const Session own = Session::open(client, {.ttl = kTtl}).or_throw();
    revive_key_of([&] { acquire(own).or_throw().unlock().or_throw(); });
    EXPECT_TRUE(testing::eventually([&] { return keys_below(root, "locks/") == 1; }, 3s));
  }
}

TEST_F(LateLockRequest, ARefusedTryLockRemovesTheKeyOfItsDelayedAttempt) {
  Lock other = Mutex(rival, "locks/a").lock().or_throw();
  auto late = delay_request_with(kPutOperation);
  ASSERT_FALSE(mutex.try_lock(patient).or_throw().has_value());
  other.unlock().or_throw();
  late.get()();
  EXPECT_TRUE(Mutex(rival, "locks/a").lock({.timeout = 3s}));
  EXPECT_TRUE(keys_become(root, "locks/", 0));
}

}  // namespace
}  // namespace conclave::late_lock_request_test
