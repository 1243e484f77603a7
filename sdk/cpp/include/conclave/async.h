// The most common calls of conclave/nonblocking.h, with a future instead of a handler.
//
//   auto stored = put_async(client, "k", "v");  // std::future<Result<PutResult>>
//
// The rules of that header apply, but futures do not count towards the client's limit of pending calls. A future always
// becomes ready, also when the client closes, and a callback may wait for one.
#pragma once

#include <future>
#include <optional>
#include <string_view>

#include "conclave/client.h"
#include "conclave/kv.h"
#include "conclave/mutex.h"
#include "conclave/result.h"
#include "conclave/semaphore.h"
#include "conclave/shared_mutex.h"
#include "conclave/txn.h"
#include "conclave/types.h"

namespace conclave {
inline namespace v1 {

// The key-value calls of Client. 64 of them are in flight at a time; the timeouts of the others run while they wait.
std::future<Result<std::optional<KeyValue>>> get_async(const Client& client, std::string_view key,
                                                       const GetOptions& options = {});
std::future<Result<RangeResult>> range_async(const Client& client, const RangeOptions& options);
std::future<Result<PutResult>> put_async(const Client& client, std::string_view key, std::string_view value,
                                         const PutOptions& options = {});
std::future<Result<DeleteResult>> remove_async(const Client& client, std::string_view key,
                                               const DeleteOptions& options = {});
std::future<Result<TxnResult>> commit_async(const Client& client, const Txn& txn, const CallOptions& call = {});

// Locks, with the order, options and errors of the blocking calls. `options.stop` cancels the wait; discarding the
// future does not, but the lock is then released as soon as it is granted. The Mutex, SharedMutex or Semaphore need not
// outlive the call. A session has at most 32,768 pending acquisitions; more fail with kResourceExhausted.
std::future<Result<Lock>> lock_async(const Mutex& mutex, const LockOptions& options = {});
std::future<Result<Lock>> lock_async(const SharedMutex& mutex, const LockOptions& options = {});
std::future<Result<Lock>> lock_shared_async(const SharedMutex& mutex, const LockOptions& options = {});
std::future<Result<Lock>> acquire_async(const Semaphore& semaphore, const LockOptions& options = {});

}  // namespace v1
}  // namespace conclave
