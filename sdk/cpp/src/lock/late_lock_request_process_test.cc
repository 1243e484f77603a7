// Requests of locks and elections that are applied after their acquisition has ended.
#include <gtest/gtest.h>

#include <functional>
#include <vector>

#include "support/lost_response.h"
#include "support/test_wait.h"

namespace conclave::late_lock_request_test {
namespace {

using namespace std::chrono_literals;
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

using LateLockRequestInFallback = testing::InFallback<LateLockRequest>;

// Without a reason to expect such a key, a session with this TTL looks for it only every 5 s.
TEST_F(LateLockRequestInFallback, ARevivedKeyIsRemovedPromptly) {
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
