// The calls of nonblocking.h as asynchronous operations of the application's Asio.
//
//   auto lock = co_await conclave::asio::lock(mutex, 5s, asio::use_awaitable);
//   if (!lock) co_return conclave::fail(lock.error());
//
// Include Boost.Asio (1.74 or later) or standalone Asio (1.18 or later) before this header. To choose explicitly,
// define CONCLAVE_USE_BOOST_ASIO or CONCLAVE_USE_STANDALONE_ASIO. conclave.h does not include this header.
//
// An operation takes the arguments of its function in nonblocking.h. Then comes optionally a timeout, a CallOptions or
// the function's own options, and last any completion token. The completion signature is `void(Result<T>)`.
//
// - The handler is posted to its associated executor, so it never runs inside the call. A handler without one runs on
//   Asio's system thread pool. That executor has outstanding work until then, so its `run` does not return. A member
//   of a parallel group uses the executor of the group's handler.
// - The SDK's threads post the handlers, so an io_context must not have the concurrency hint UNSAFE.
// - From Boost 1.77 and Asio 1.19, terminal and partial cancellation stop the call, as `call.stop` does. The handler
//   still runs, with kCancelled or with the result if the call had already finished.
// - From Boost 1.86 and Asio 1.31, the token may be `cancel_after`, `cancel_at` or an `any_completion_handler`.
// - `||` between awaitables discards the result of the one that loses. Give pop, try_pop, next and writes a timeout
//   instead of racing them with a timer, which can lose an item, a batch of events or the outcome.
// - While an io_context is stopped, results wait in its queue. Destroying it cancels its pending calls, and destroys
//   their handlers without running them. An executor that has no execution context must outlive its calls.
// - Arguments are copied. An object that cannot be copied, such as a Lock or Watch, must exist until the operation
//   starts. With `use_awaitable` and `deferred`, that is when the operation is awaited or launched.
#pragma once

#include <chrono>
#include <concepts>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <stop_token>
#include <string>
#include <string_view>
#include <tuple>
#include <type_traits>
#include <utility>

#include "conclave/internal/asio_library.h"
#include "conclave/language.h"
#include "conclave/nonblocking.h"

#if defined(CONCLAVE_ASIO_LIBRARY)

#include "conclave/internal/asio_pending_calls.h"

namespace conclave {
inline namespace v1 {

namespace internal::asio {
inline namespace CONCLAVE_ASIO_ABI {

template <class Options>
auto& call_of(Options& options) {
  if constexpr (std::same_as<Options, CallOptions> || std::same_as<Options, LockOptions>) {
    return options;
  } else {
    return options.call;
  }
}

// How an operation keeps a parameter until it starts: as a copy if possible, and otherwise as a reference.
template <class Parameter, class Value = std::remove_cvref_t<Parameter>>
using Kept = std::conditional_t<std::same_as<Value, std::string_view>, std::string,
                                std::conditional_t<std::is_copy_constructible_v<Value>, Value,
                                                   std::reference_wrapper<std::remove_reference_t<Parameter>>>>;

// One function of nonblocking.h, with its ways of passing options. `T` is its result.
template <class Signature, class OptionsParameter = const CallOptions&>
class Form;

template <class T, class Object, class... Parameters, class OptionsParameter>
class Form<T(Object, Parameters...), OptionsParameter> {
  using Function = void (*)(Object, Parameters..., OptionsParameter, Completion<T>);
  using Options = std::remove_cvref_t<OptionsParameter>;
  static constexpr bool kOptional = !std::same_as<Options, RangeOptions>;  // those contain the key

 public:
  constexpr explicit Form(Function function) : function_(function) {}

  template <class Token>
  auto operator()(Object object, Parameters... arguments, const Options& options, Token&& token) const {
    auto alarm = asio::alarm_of(token);
    return initiate(Initiation<decltype(alarm)>{function_, object, Arguments(std::move(arguments)...), options, alarm},
                    asio::without_alarm(std::forward<Token>(token)));
  }

  template <class Token>
  requires kOptional auto operator()(Object object, Parameters... arguments, Token&& token) const {
    return (*this)(object, std::move(arguments)..., Options{}, std::forward<Token>(token));
  }

  template <class Rep, class Period, class Token>
  requires kOptional auto operator()(Object object, Parameters... arguments, std::chrono::duration<Rep, Period> timeout,
                                     Token&& token) const {
    CallOptions call;
    call.timeout = milliseconds_of(timeout);
    return (*this)(object, std::move(arguments)..., call, std::forward<Token>(token));
  }

  // `Call` is deduced so that a braced list always means the function's own options.
  template <std::same_as<CallOptions> Call, class Token>
  requires(kOptional && !std::same_as<Options, Call>) auto operator()(Object object, Parameters... arguments,
                                                                      const Call& call, Token&& token) const {
    Options options;
    call_of(options).timeout = call.timeout;
    call_of(options).stop = call.stop;
    return (*this)(object, std::move(arguments)..., options, std::forward<Token>(token));
  }

 private:
  using Arguments = std::tuple<Kept<Parameters>...>;

  template <class Alarm>
  struct Initiation {
    Function function;
    Kept<Object> object;
    Arguments arguments;
    Options options;
    Alarm alarm;

    template <class Handler>
    void operator()(Handler handler) && {
      start(std::move(*this), std::move(handler));
    }
    template <class Handler>
    void operator()(Handler handler) const& {
      start(*this, std::move(handler));
    }
  };

  template <class Alarm, class Token>
  static auto initiate(Initiation<Alarm> call, Token&& token) {
    return net::async_initiate<Token, void(Result<T>)>(std::move(call), token);
  }

  // Takes `call` by value: a coroutine frame that holds the original can be gone before the function returns, and a
  // copy of a Client or Session that stayed there would keep it running.
  template <class Alarm, class Handler>
  static void start(Initiation<Alarm> call, Handler handler) {
    using Pending = PendingHandler<T, Handler>;
    auto calls = Service::calls_of(posting_executor(executor_of(handler)));
    std::stop_token& stop = call_of(call.options).stop;
    auto pending = std::make_unique<Pending>(std::move(handler), stop, call.alarm);
    stop = pending->stop_source().get_token();
    const auto id = calls->add(std::move(pending));
    if (!id) return;
    Completion<T> done(RunsOn::kCompletingThread, [calls, id = *id](Result<T> result) {
      calls->template complete<Pending>(id, std::move(result));
    });
    std::apply(
        [&](auto&... arguments) {
          call.function(call.object, std::move(arguments)..., std::move(call.options), std::move(done));
        },
        call.arguments);
  }

  // Rounds up, and saturates where the conversion would overflow, as for `std::chrono::hours::max()`.
  template <class Rep, class Period>
  static std::chrono::milliseconds milliseconds_of(std::chrono::duration<Rep, Period> timeout) {
    using Milliseconds = std::chrono::milliseconds;
    const std::chrono::duration<double, std::milli> inexact = timeout;
    if (inexact >= Milliseconds::max()) return Milliseconds::max();
    return inexact.count() > 0 ? std::chrono::ceil<Milliseconds>(timeout) : Milliseconds::zero();
  }

  Function function_;
};

template <class Signature>
using LockForm = Form<Signature, const LockOptions&>;

template <class... Forms>
struct Overloads : Forms... {
  using Forms::operator()...;
};
template <class... Forms>
Overloads(Forms...) -> Overloads<Forms...>;

// Refers to an Informer of any type, so that one Form covers them all.
class AnyInformer {
 public:
  template <class T>
  AnyInformer(const Informer<T>& informer) : handle_(&InformerHandle::of(informer)) {}

  static void wait_ready(AnyInformer informer, const CallOptions& call, Completion<void> done) {
    informer.handle_->wait_ready(call, std::move(done));
  }
  static void sync(AnyInformer informer, const CallOptions& call, Completion<void> done) {
    informer.handle_->sync(call, std::move(done));
  }

 private:
  const InformerHandle* handle_;
};

}  // namespace CONCLAVE_ASIO_ABI
}  // namespace internal::asio

namespace asio {

using internal::asio::Form;
using internal::asio::LockForm;
using internal::asio::Overloads;

// NOLINTBEGIN(readability-identifier-naming): these objects are called like functions.

// Reads one key. Completes with nothing if it does not exist.
inline constexpr auto get =
    Form<std::optional<KeyValue>(const Client&, std::string_view), const GetOptions&>(nonblocking::get);
// Reads a range of keys. The options are required, and `options.call` has the timeout.
inline constexpr auto range = Form<RangeResult(const Client&), const RangeOptions&>(nonblocking::range);
// Stores a value under a key.
inline constexpr auto put =
    Form<PutResult(const Client&, std::string_view, std::string_view), const PutOptions&>(nonblocking::put);
// Deletes a key or a range.
inline constexpr auto del = Form<DeleteResult(const Client&, std::string_view), const DeleteOptions&>(nonblocking::del);
// Runs a transaction. Under a lock, claim or leadership, it runs exactly once, or completes with kAborted if that was
// lost.
inline constexpr auto commit = Overloads{Form<TxnResult(const Client&, const Txn&)>(nonblocking::commit),
                                         Form<TxnResult(const Lock&, Txn)>(nonblocking::commit),
                                         Form<TxnResult(const MultiLock&, Txn)>(nonblocking::commit),
                                         Form<TxnResult(const Claim&, Txn)>(nonblocking::commit),
                                         Form<TxnResult(const Leadership&, Txn)>(nonblocking::commit)};

// Creates a lease that nothing keeps alive. The first duration is its TTL.
inline constexpr auto grant_lease = Form<Lease(const Client&, std::chrono::seconds)>(nonblocking::grant_lease);
// Restarts the lease's TTL once. Completes with that TTL, or with kNotFound.
inline constexpr auto keep_lease_alive =
    Form<std::chrono::seconds(const Client&, LeaseId)>(nonblocking::keep_lease_alive);
// Reads the lease's remaining time. Completes with kNotFound if the lease does not exist.
inline constexpr auto lease_time_to_live =
    Form<LeaseInfo(const Client&, LeaseId), const LeaseInfoOptions&>(nonblocking::lease_time_to_live);
// Deletes the lease and its keys. Completes with kNotFound if the lease does not exist.
inline constexpr auto revoke_lease = Form<void(const Client&, LeaseId)>(nonblocking::revoke_lease);

// Obtains a lease. The handler owns the session. A duration is the timeout of this call, not the TTL.
inline constexpr auto open_session = Form<Session(const Client&), SessionOptions>(nonblocking::open_session);
// Ends a session at once, and completes when the cluster has revoked its lease.
inline constexpr auto close = Form<void(Session&)>(nonblocking::close);

// Waits for an exclusive lock. The handler owns it, and releases it in the background by dropping it.
inline constexpr auto lock =
    Overloads{LockForm<Lock(const Mutex&)>(nonblocking::lock), LockForm<Lock(const SharedMutex&)>(nonblocking::lock),
              LockForm<MultiLock(const MultiMutex&)>(nonblocking::lock)};
// Waits for a read lock. The handler owns it.
inline constexpr auto lock_shared = LockForm<Lock(const SharedMutex&)>(nonblocking::lock_shared);
// Waits for a permit. The handler owns it.
inline constexpr auto acquire = LockForm<Lock(const Semaphore&)>(nonblocking::acquire);
// Takes an exclusive lock if that needs no waiting. The handler owns it, or gets nothing.
inline constexpr auto try_lock =
    Overloads{LockForm<std::optional<Lock>(const Mutex&)>(nonblocking::try_lock),
              LockForm<std::optional<Lock>(const SharedMutex&)>(nonblocking::try_lock),
              LockForm<std::optional<MultiLock>(const MultiMutex&)>(nonblocking::try_lock)};
// Takes a read lock if that needs no waiting. The handler owns it, or gets nothing.
inline constexpr auto try_lock_shared = LockForm<std::optional<Lock>(const SharedMutex&)>(nonblocking::try_lock_shared);
// Takes a permit if that needs no waiting. The handler owns it, or gets nothing.
inline constexpr auto try_acquire = LockForm<std::optional<Lock>(const Semaphore&)>(nonblocking::try_acquire);
// Runs a transaction and releases the lock in one step.
inline constexpr auto commit_and_unlock = Overloads{Form<TxnResult(Lock&, Txn)>(nonblocking::commit_and_unlock),
                                                    Form<TxnResult(MultiLock&, Txn)>(nonblocking::commit_and_unlock)};
// Releases a lock. Completes with kAborted if it was lost before.
inline constexpr auto unlock =
    Overloads{Form<void(Lock&)>(nonblocking::unlock), Form<void(MultiLock&)>(nonblocking::unlock)};

// Waits to be elected with a value. The handler owns the leadership, and resigns in the background by dropping it.
inline constexpr auto campaign = Form<Leadership(const Election&, std::string)>(nonblocking::campaign);
// Becomes the leader if the election has no leader or candidate. The handler owns the leadership, or gets nothing.
inline constexpr auto try_campaign =
    Form<std::optional<Leadership>(const Election&, std::string)>(nonblocking::try_campaign);
// Replaces the leader's value.
inline constexpr auto proclaim = Form<void(Leadership&, std::string)>(nonblocking::proclaim);
// Ends the term. Completes with kAborted if it was lost before.
inline constexpr auto resign = Form<void(Leadership&)>(nonblocking::resign);

// Waits for the next batch of a watch. A call that fails consumes none. Run one call at a time for each watch.
inline constexpr auto next = Form<WatchBatch(Watch&)>(nonblocking::next);

// Adds an item to a queue exactly once. A PriorityQueue also takes its priority.
inline constexpr auto push = Overloads{Form<void(const Queue&, std::string)>(nonblocking::push),
                                       Form<void(const PriorityQueue&, std::string, std::uint16_t)>(nonblocking::push)};
// Waits for an item and claims it. The handler owns the claim, and releases it in the background by dropping it.
inline constexpr auto claim = Overloads{LockForm<Claim(const Queue&, const Session&)>(nonblocking::claim),
                                        LockForm<Claim(const PriorityQueue&, const Session&)>(nonblocking::claim)};
// Claims the first unclaimed item. Completes with nothing if there is none.
inline constexpr auto try_claim =
    Overloads{LockForm<std::optional<Claim>(const Queue&, const Session&)>(nonblocking::try_claim),
              LockForm<std::optional<Claim>(const PriorityQueue&, const Session&)>(nonblocking::try_claim)};
// Removes a claimed item and runs a transaction in one step.
inline constexpr auto complete = Form<TxnResult(Claim&, Txn)>(nonblocking::complete);
// Waits for an item and removes it. The item is lost if the execution context is destroyed before the handler runs.
inline constexpr auto pop = Overloads{Form<std::string(const Queue&)>(nonblocking::pop),
                                      Form<std::string(const PriorityQueue&)>(nonblocking::pop)};
// Removes the first item. Completes with nothing if the queue is empty.
inline constexpr auto try_pop = Overloads{Form<std::optional<std::string>(const Queue&)>(nonblocking::try_pop),
                                          Form<std::optional<std::string>(const PriorityQueue&)>(nonblocking::try_pop)};
// Adds to a counter exactly once. Completes with the new value.
inline constexpr auto add = Form<std::int64_t(const Counter&, std::int64_t)>(nonblocking::add);

// Holds a barrier. Completes with kAlreadyExists if it is held.
inline constexpr auto hold = Form<void(const Barrier&), const BarrierOptions&>(nonblocking::hold);
// Releases a barrier, whichever client holds it, or returns a claimed item to its queue.
inline constexpr auto release =
    Overloads{Form<void(const Barrier&)>(nonblocking::release), Form<void(Claim&)>(nonblocking::release)};
// Waits until a barrier is not held.
inline constexpr auto wait = Form<void(const Barrier&)>(nonblocking::wait);
// Waits until all participants have arrived. The handler owns the place in the barrier.
inline constexpr auto enter = Form<Presence(const DoubleBarrier&)>(nonblocking::enter);
// Leaves a double barrier, and waits until all participants have.
inline constexpr auto leave = Form<void(Presence&)>(nonblocking::leave);

// Completes when the object's own wait_ready() would return.
inline constexpr auto wait_ready =
    Overloads{Form<void(const Session&)>(nonblocking::wait_ready),
              Form<void(const Watch&)>(nonblocking::wait_ready),
              Form<void(const Subscription&)>(nonblocking::wait_ready),
              Form<void(const Registration&)>(nonblocking::wait_ready),
              Form<void(const Discovery&)>(nonblocking::wait_ready),
              Form<void(const ServiceCatalog&)>(nonblocking::wait_ready),
              Form<void(const LeaderView&)>(nonblocking::wait_ready),
              Form<void(const Candidate&)>(nonblocking::wait_ready),
              Form<void(internal::asio::AnyInformer)>(internal::asio::AnyInformer::wait_ready)};

// Completes when the view's snapshot() includes every change that was committed before the call.
inline constexpr auto sync = Overloads{Form<void(const ServiceCatalog&)>(nonblocking::sync),
                                       Form<void(internal::asio::AnyInformer)>(internal::asio::AnyInformer::sync)};

// Changes an instance's weight, and completes when the cluster has stored it.
inline constexpr auto set_weight = Form<void(Registration&, int)>(nonblocking::set_weight);
// Replaces an instance's metadata, and completes when the cluster has stored it.
inline constexpr auto set_metadata =
    Form<void(Registration&, std::map<std::string, std::string>)>(nonblocking::set_metadata);
// Drains an instance and removes it. A duration is the timeout of its requests, not the grace period. `options.idle`
// runs on a callback thread of the SDK, not on the handler's executor.
inline constexpr auto drain = Form<void(Registration&), DrainOptions>(nonblocking::drain);

// NOLINTEND(readability-identifier-naming)

}  // namespace asio
}  // namespace v1
}  // namespace conclave

#undef CONCLAVE_ASIO_ABI
#undef CONCLAVE_ASIO_LIBRARY

#endif
