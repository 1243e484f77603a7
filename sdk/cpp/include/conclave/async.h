// The client's calls without waiting, and without a thread for each.
//
//   auto answer = put_async(client, "k", "v");   // std::future<Result<PutResult>>
//   get_async(client, "k", {}, [](const Result<std::optional<KeyValue>>& found) { ... });
//
// 64 calls of a client are under way at once, the others wait their turn while their time runs. They may happen in any
// order. Options, errors and outcomes are those of client.h.
#pragma once

#include <functional>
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

// Always answered; when the client is closed or ends, with its error.
std::future<Result<std::optional<KeyValue>>> get_async(const Client& client, std::string_view key,
                                                       GetOptions options = {});
std::future<Result<RangeResult>> range_async(const Client& client, RangeOptions options);
std::future<Result<PutResult>> put_async(const Client& client, std::string_view key, std::string_view value,
                                         PutOptions options = {});
std::future<Result<DeleteResult>> remove_async(const Client& client, std::string_view key, DeleteOptions options = {});
std::future<Result<TxnResult>> commit_async(const Client& client, const Txn& txn, CallOptions call = {});

// `done` runs on a callback thread, one at a time for each client, never inside the call, and not once the client is
// closed or has ended.
template <class T>
using Callback = std::function<void(Result<T> result)>;
void get_async(const Client& client, std::string_view key, GetOptions options, Callback<std::optional<KeyValue>> done);
void range_async(const Client& client, RangeOptions options, Callback<RangeResult> done);
void put_async(const Client& client, std::string_view key, std::string_view value, PutOptions options,
               Callback<PutResult> done);
void remove_async(const Client& client, std::string_view key, DeleteOptions options, Callback<DeleteResult> done);
void commit_async(const Client& client, const Txn& txn, CallOptions call, Callback<TxnResult> done);

// Locks, with the order, options and errors of the blocking calls. `call.stop` cancels the wait; discarding the future
// does not, but the lock is then released as soon as it is granted. The Mutex, SharedMutex or Semaphore need not
// outlive the call. A session has at most 32,768 pending acquisitions; more fail with kResourceExhausted.
std::future<Result<Lock>> lock_async(const Mutex& mutex, CallOptions call = {});
std::future<Result<Lock>> lock_async(const SharedMutex& mutex, CallOptions call = {});
std::future<Result<Lock>> lock_shared_async(const SharedMutex& mutex, CallOptions call = {});
std::future<Result<Lock>> acquire_async(const Semaphore& semaphore, CallOptions call = {});

// `done` runs like the callbacks above, so move the Lock to another thread for long work.
void lock_async(const Mutex& mutex, CallOptions call, Callback<Lock> done);
void lock_async(const SharedMutex& mutex, CallOptions call, Callback<Lock> done);
void lock_shared_async(const SharedMutex& mutex, CallOptions call, Callback<Lock> done);
void acquire_async(const Semaphore& semaphore, CallOptions call, Callback<Lock> done);

}  // namespace v1
}  // namespace conclave
