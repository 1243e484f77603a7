#include "conclave/async.h"

#include <utility>

#include "conclave/nonblocking.h"

namespace conclave::inline v1 {

namespace {

// The future does not depend on a callback thread, so a callback can wait for it.
template <class T, class Start>
std::future<Result<T>> future_of(const Start& start) {
  std::promise<Result<T>> promise;
  auto future = promise.get_future();
  start(Completion<T>(internal::RunsOn::kFuture, [promise = std::move(promise)](Result<T> result) mutable {
    promise.set_value(std::move(result));
  }));
  return future;
}

}  // namespace

std::future<Result<std::optional<KeyValue>>> get_async(const Client& client, std::string_view key,
                                                       const GetOptions& options) {
  return future_of<std::optional<KeyValue>>(
      [&](auto done) { nonblocking::get(client, key, options, std::move(done)); });
}

std::future<Result<RangeResult>> range_async(const Client& client, const RangeOptions& options) {
  return future_of<RangeResult>([&](auto done) { nonblocking::range(client, options, std::move(done)); });
}

std::future<Result<PutResult>> put_async(const Client& client, std::string_view key, std::string_view value,
                                         const PutOptions& options) {
  return future_of<PutResult>([&](auto done) { nonblocking::put(client, key, value, options, std::move(done)); });
}

std::future<Result<DeleteResult>> remove_async(const Client& client, std::string_view key,
                                               const DeleteOptions& options) {
  return future_of<DeleteResult>([&](auto done) { nonblocking::del(client, key, options, std::move(done)); });
}

std::future<Result<TxnResult>> commit_async(const Client& client, const Txn& txn, const CallOptions& call) {
  return future_of<TxnResult>([&](auto done) { nonblocking::commit(client, txn, call, std::move(done)); });
}

std::future<Result<Lock>> lock_async(const Mutex& mutex, const LockOptions& options) {
  return future_of<Lock>([&](auto done) { nonblocking::lock(mutex, options, std::move(done)); });
}

std::future<Result<Lock>> lock_async(const SharedMutex& mutex, const LockOptions& options) {
  return future_of<Lock>([&](auto done) { nonblocking::lock(mutex, options, std::move(done)); });
}

std::future<Result<Lock>> lock_shared_async(const SharedMutex& mutex, const LockOptions& options) {
  return future_of<Lock>([&](auto done) { nonblocking::lock_shared(mutex, options, std::move(done)); });
}

std::future<Result<Lock>> acquire_async(const Semaphore& semaphore, const LockOptions& options) {
  return future_of<Lock>([&](auto done) { nonblocking::acquire(semaphore, options, std::move(done)); });
}

}  // namespace conclave::inline v1
