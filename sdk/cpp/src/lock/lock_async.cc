// The lock functions of async.h.
#include <utility>

#include "client/async_calls.h"
#include "conclave/async.h"
#include "lock/async_acquisition.h"
#include "lock/claim.h"
#include "lock/lock_impl.h"

namespace conclave {
inline namespace v1 {

namespace {

using internal::LockAccess;

// A pending acquisition does not keep the client running.
void start_acquisition(const internal::Claim& claim, const CallOptions& call, Callback<Lock> done) {
  internal::acquire_hold_async(
      claim.source(), claim.spec(), call,
      [weak = std::weak_ptr(claim.handle()), done = std::move(done)](Result<std::unique_ptr<internal::Hold>> hold) {
        if (!hold) return done(fail(std::move(hold.error())));
        auto handle = weak.lock();
        if (!handle) return done(fail(internal::Core::closed_error()));
        done(LockAccess::make(std::move(handle), std::move(*hold)));
      });
}

std::future<Result<Lock>> acquire_into_future(const internal::Claim& claim, const CallOptions& call) {
  const auto promise = std::make_shared<std::promise<Result<Lock>>>();
  auto future = promise->get_future();
  start_acquisition(claim, call, [promise](Result<Lock> lock) { promise->set_value(std::move(lock)); });
  return future;
}

void acquire_into_callback(const internal::Claim& claim, const CallOptions& call, Callback<Lock> done) {
  const auto& core = claim.handle()->core();
  if (core->closed() || !done) return;
  start_acquisition(
      claim, call, [weak = std::weak_ptr(internal::AsyncCalls::of(core)), done = std::move(done)](Result<Lock> lock) {
        const auto calls = weak.lock();
        if (!calls) return;
        // std::function needs a copyable target.
        calls->call_back(
            [done, result = std::make_shared<Result<Lock>>(std::move(lock))] { done(std::move(*result)); });
      });
}

}  // namespace

std::future<Result<Lock>> lock_async(const Mutex& mutex, CallOptions call) {
  return acquire_into_future(LockAccess::claim(mutex), call);
}

std::future<Result<Lock>> lock_async(const SharedMutex& mutex, CallOptions call) {
  return acquire_into_future(LockAccess::writer(mutex), call);
}

std::future<Result<Lock>> lock_shared_async(const SharedMutex& mutex, CallOptions call) {
  return acquire_into_future(LockAccess::reader(mutex), call);
}

std::future<Result<Lock>> acquire_async(const Semaphore& semaphore, CallOptions call) {
  return acquire_into_future(LockAccess::claim(semaphore), call);
}

void lock_async(const Mutex& mutex, CallOptions call, Callback<Lock> done) {
  acquire_into_callback(LockAccess::claim(mutex), call, std::move(done));
}

void lock_async(const SharedMutex& mutex, CallOptions call, Callback<Lock> done) {
  acquire_into_callback(LockAccess::writer(mutex), call, std::move(done));
}

void lock_shared_async(const SharedMutex& mutex, CallOptions call, Callback<Lock> done) {
  acquire_into_callback(LockAccess::reader(mutex), call, std::move(done));
}

void acquire_async(const Semaphore& semaphore, CallOptions call, Callback<Lock> done) {
  acquire_into_callback(LockAccess::claim(semaphore), call, std::move(done));
}

}  // namespace v1
}  // namespace conclave
