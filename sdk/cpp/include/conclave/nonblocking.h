// The SDK's calls for programs that must not block, such as event loops. conclave/asio.h builds on them.
//
//   nonblocking::lock(mutex, {.timeout = 5s}, [order = std::move(order)](Result<Lock> lock) mutable { ... });
//
// Each function starts the blocking call of the same name and returns at once. Options, results and errors are those of
// that call, and `call.stop` cancels it. These rules apply to all of them:
//
// - `done` runs exactly once: on a callback thread, one at a time for each client, and never inside the call. When the
//   client closes, pending calls complete with an error whose outcome says whether they may have had an effect.
// - A pending call does not keep the client running. When the client's last object is destroyed, that destructor runs
//   the remaining handlers. In a forked child, `done` runs inside the call.
// - Arguments are copied, and the object need not outlive the call. Destroying a Lock, MultiLock, Claim, Leadership or
//   Presence releases it after its pending calls. Destroying a Session, Watch, view or Candidate ends its waits, and
//   destroying a Registration ends the grace period of its drain.
// - An exception from `done` is logged, and its result is destroyed.
// - A client has at most 65,536 pending calls, and a session 32,768 pending acquisitions. Further calls complete
//   with kResourceExhausted.
// - Calls that are pending at the same time may be applied in any order. Those of one session for one Mutex or
//   Election keep their order.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "conclave/barrier.h"
#include "conclave/call.h"
#include "conclave/candidate.h"
#include "conclave/client.h"
#include "conclave/completion.h"
#include "conclave/counter.h"
#include "conclave/discovery.h"
#include "conclave/election.h"
#include "conclave/informer.h"
#include "conclave/leader_view.h"
#include "conclave/lease.h"
#include "conclave/multi_mutex.h"
#include "conclave/mutex.h"
#include "conclave/queue.h"
#include "conclave/registry.h"
#include "conclave/semaphore.h"
#include "conclave/service_catalog.h"
#include "conclave/session.h"
#include "conclave/shared_mutex.h"
#include "conclave/watch.h"

namespace conclave {
inline namespace v1 {
namespace nonblocking {

// For language bindings whose handlers only copy the result and wake an event loop. From now on, the client runs `done`
// on the thread that completes the call: the timer thread, a transport thread, or the caller's, inside the call, a stop
// request or close(). Handlers may then run concurrently, and with signals blocked.
//
// Such a handler must not block. It may read and destroy its result. If that is the client's last object, the client
// ends on another thread, so its `log`, `on_state` and `on_call` may still run afterwards. A drain with `idle` still
// completes on a callback thread.
void complete_inline(const Client& client);

// Reads one key. `done` gets nothing if it does not exist.
void get(const Client& client, std::string_view key, const GetOptions& options,
         Completion<std::optional<KeyValue>> done);
// Reads a range of keys.
void range(const Client& client, const RangeOptions& options, Completion<RangeResult> done);
// Stores a value.
void put(const Client& client, std::string_view key, std::string_view value, const PutOptions& options,
         Completion<PutResult> done);
// Deletes a key or a range.
void del(const Client& client, std::string_view key, const DeleteOptions& options, Completion<DeleteResult> done);
// Runs a transaction.
void commit(const Client& client, const Txn& txn, const CallOptions& call, Completion<TxnResult> done);

// Creates a lease that nothing keeps alive.
void grant_lease(const Client& client, std::chrono::seconds ttl, const CallOptions& call, Completion<Lease> done);
// Restarts the lease's TTL once. `done` gets that TTL, or kNotFound.
void keep_lease_alive(const Client& client, LeaseId lease, const CallOptions& call,
                      Completion<std::chrono::seconds> done);
// Reads the lease's remaining time. `done` gets kNotFound if the lease does not exist.
void lease_time_to_live(const Client& client, LeaseId lease, const LeaseInfoOptions& options,
                        Completion<LeaseInfo> done);
// Deletes the lease and its keys. `done` gets kNotFound if the lease does not exist.
void revoke_lease(const Client& client, LeaseId lease, const CallOptions& call, Completion<void> done);

// Obtains a lease, as Session::open does. `done` owns the session.
void open_session(const Client& client, SessionOptions options, Completion<Session> done);
// Ends the session at once, and completes when the cluster has revoked its lease.
void close(Session& session, const CallOptions& call, Completion<void> done);

// Waits for a lock or permit. `done` owns it, and releases it in the background by dropping it.
void lock(const Mutex& mutex, const LockOptions& options, Completion<Lock> done);
void lock(const SharedMutex& mutex, const LockOptions& options, Completion<Lock> done);
void lock(const MultiMutex& mutex, const LockOptions& options, Completion<MultiLock> done);
void lock_shared(const SharedMutex& mutex, const LockOptions& options, Completion<Lock> done);
void acquire(const Semaphore& semaphore, const LockOptions& options, Completion<Lock> done);

// Takes a lock or permit if that needs no waiting. `done` owns it, or gets nothing.
void try_lock(const Mutex& mutex, const LockOptions& options, Completion<std::optional<Lock>> done);
void try_lock(const SharedMutex& mutex, const LockOptions& options, Completion<std::optional<Lock>> done);
void try_lock(const MultiMutex& mutex, const LockOptions& options, Completion<std::optional<MultiLock>> done);
void try_lock_shared(const SharedMutex& mutex, const LockOptions& options, Completion<std::optional<Lock>> done);
void try_acquire(const Semaphore& semaphore, const LockOptions& options, Completion<std::optional<Lock>> done);

// Runs `txn` exactly once, and only while the lock or leadership is held. Otherwise `done` gets kAborted.
void commit(const Lock& lock, Txn txn, const CallOptions& call, Completion<TxnResult> done);
void commit(const MultiLock& lock, Txn txn, const CallOptions& call, Completion<TxnResult> done);
void commit(const Leadership& leadership, Txn txn, const CallOptions& call, Completion<TxnResult> done);

// Runs `txn` and releases the lock in one transaction.
void commit_and_unlock(Lock& lock, Txn txn, const CallOptions& call, Completion<TxnResult> done);
void commit_and_unlock(MultiLock& lock, Txn txn, const CallOptions& call, Completion<TxnResult> done);

// Releases the lock. `done` gets kAborted if it was lost before.
void unlock(Lock& lock, const CallOptions& call, Completion<void> done);
void unlock(MultiLock& lock, const CallOptions& call, Completion<void> done);

// Waits to be elected. `done` owns the leadership, and resigns in the background by dropping it.
void campaign(const Election& election, std::string value, const CallOptions& call, Completion<Leadership> done);
// Becomes the leader if the election has no leader or candidate. `done` owns the leadership, or gets nothing. It has no
// blocking form; timeouts and errors are those of Mutex::try_lock.
void try_campaign(const Election& election, std::string value, const CallOptions& call,
                  Completion<std::optional<Leadership>> done);
// Replaces the leader's value.
void proclaim(Leadership& leadership, std::string value, const CallOptions& call, Completion<void> done);
// Ends the term. `done` gets kAborted if it was lost before.
void resign(Leadership& leadership, const CallOptions& call, Completion<void> done);

// Waits for the next batch. A call that fails consumes none. Start the next call after this one has completed, or the
// batches may reach their handlers out of order.
void next(Watch& watch, const CallOptions& call, Completion<WatchBatch> done);

// Adds an item exactly once.
void push(const Queue& queue, std::string value, const CallOptions& call, Completion<void> done);
void push(const PriorityQueue& queue, std::string value, std::uint16_t priority, const CallOptions& call,
          Completion<void> done);
// Waits for an item and claims it. `done` owns the claim, and releases it in the background by dropping it.
void claim(const Queue& queue, const Session& session, const LockOptions& options, Completion<Claim> done);
void claim(const PriorityQueue& queue, const Session& session, const LockOptions& options, Completion<Claim> done);
// Claims the first unclaimed item. `done` gets nothing if there is none.
void try_claim(const Queue& queue, const Session& session, const LockOptions& options,
               Completion<std::optional<Claim>> done);
void try_claim(const PriorityQueue& queue, const Session& session, const LockOptions& options,
               Completion<std::optional<Claim>> done);
// Removes the item and runs `txn` in one transaction. `done` gets kAborted if the claim was lost before.
void complete(Claim& claim, Txn txn, const CallOptions& call, Completion<TxnResult> done);
// Runs `txn` exactly once, and only while the claim holds.
void commit(const Claim& claim, Txn txn, const CallOptions& call, Completion<TxnResult> done);
// Returns the item to its place. `done` gets kAborted if the claim was lost before.
void release(Claim& claim, const CallOptions& call, Completion<void> done);
// Waits for an item and removes it. No other consumer gets the item that `done` gets.
void pop(const Queue& queue, const CallOptions& call, Completion<std::string> done);
void pop(const PriorityQueue& queue, const CallOptions& call, Completion<std::string> done);
// Removes the first item. `done` gets nothing if the queue is empty.
void try_pop(const Queue& queue, const CallOptions& call, Completion<std::optional<std::string>> done);
void try_pop(const PriorityQueue& queue, const CallOptions& call, Completion<std::optional<std::string>> done);

// Adds `delta` exactly once. `done` gets the new value.
void add(const Counter& counter, std::int64_t delta, const CallOptions& call, Completion<std::int64_t> done);

// Holds the barrier. `done` gets kAlreadyExists if it is held.
void hold(const Barrier& barrier, const BarrierOptions& options, Completion<void> done);
// Releases the barrier, whichever client holds it.
void release(const Barrier& barrier, const CallOptions& call, Completion<void> done);
// Waits until the barrier is not held.
void wait(const Barrier& barrier, const CallOptions& call, Completion<void> done);
// Waits until all participants have arrived. `done` owns the place in the barrier.
void enter(const DoubleBarrier& barrier, const CallOptions& call, Completion<Presence> done);
// Leaves the barrier, and waits until all participants have.
void leave(Presence& presence, const CallOptions& call, Completion<void> done);

// Completes when the object's own wait_ready() would return.
void wait_ready(const Session& session, const CallOptions& call, Completion<void> done);
void wait_ready(const Watch& watch, const CallOptions& call, Completion<void> done);
void wait_ready(const Subscription& subscription, const CallOptions& call, Completion<void> done);
void wait_ready(const Registration& registration, const CallOptions& call, Completion<void> done);
void wait_ready(const Discovery& discovery, const CallOptions& call, Completion<void> done);
void wait_ready(const ServiceCatalog& catalog, const CallOptions& call, Completion<void> done);
void wait_ready(const LeaderView& view, const CallOptions& call, Completion<void> done);
void wait_ready(const Candidate& candidate, const CallOptions& call, Completion<void> done);
template <class T>
void wait_ready(const Informer<T>& informer, const CallOptions& call, Completion<void> done) {
  internal::InformerHandle::of(informer).wait_ready(call, std::move(done));
}

// Completes when the view's snapshot() includes every change that was committed before the call.
void sync(const ServiceCatalog& catalog, const CallOptions& call, Completion<void> done);
template <class T>
void sync(const Informer<T>& informer, const CallOptions& call, Completion<void> done) {
  internal::InformerHandle::of(informer).sync(call, std::move(done));
}

// Changes the instance's record, and completes when the cluster has stored the change.
void set_weight(Registration& registration, int weight, const CallOptions& call, Completion<void> done);
void set_metadata(Registration& registration, std::map<std::string, std::string> metadata, const CallOptions& call,
                  Completion<void> done);
// Marks the instance as draining, waits for `options.idle` or the grace period, and removes it. `options.idle` runs on
// a callback thread.
void drain(Registration& registration, DrainOptions options, Completion<void> done);

}  // namespace nonblocking
}  // namespace v1
}  // namespace conclave
