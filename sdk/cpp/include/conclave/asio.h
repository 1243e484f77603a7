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
//
// GCC 12 miscompiles braced options and capturing lambdas that are temporaries in a `co_await` expression. Pass a
// duration there, or declare the options as a variable first.
#pragma once

#include "conclave/language.h"

#if defined(CONCLAVE_USE_BOOST_ASIO) && defined(CONCLAVE_USE_STANDALONE_ASIO)
#error "conclave/asio.h: define only one of CONCLAVE_USE_BOOST_ASIO and CONCLAVE_USE_STANDALONE_ASIO"
#elif !defined(CONCLAVE_USE_BOOST_ASIO) && !defined(CONCLAVE_USE_STANDALONE_ASIO)
#if defined(BOOST_ASIO_DETAIL_CONFIG_HPP) && !defined(ASIO_DETAIL_CONFIG_HPP)
#define CONCLAVE_USE_BOOST_ASIO
#elif defined(ASIO_DETAIL_CONFIG_HPP) && !defined(BOOST_ASIO_DETAIL_CONFIG_HPP)
#define CONCLAVE_USE_STANDALONE_ASIO
#else
#error \
    "conclave/asio.h: include exactly one Asio first, or define CONCLAVE_USE_BOOST_ASIO or CONCLAVE_USE_STANDALONE_ASIO"
#endif
#endif

#include <chrono>
#include <concepts>
#include <condition_variable>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <stop_token>
#include <string>
#include <string_view>
#include <tuple>
#include <type_traits>
#include <utility>

#include "conclave/nonblocking.h"

#if defined(CONCLAVE_USE_BOOST_ASIO)
#include <boost/asio/associated_executor.hpp>
#include <boost/asio/async_result.hpp>
#include <boost/asio/execution/context.hpp>
#include <boost/asio/execution_context.hpp>
#include <boost/asio/executor_work_guard.hpp>
#include <boost/asio/post.hpp>
#include <boost/asio/query.hpp>
#include <boost/asio/system_executor.hpp>
#include <boost/asio/version.hpp>
#define CONCLAVE_ASIO_LIBRARY ::boost::asio
#define CONCLAVE_ASIO_ABI for_boost_asio
#define CONCLAVE_ASIO_HAS_CANCELLATION (BOOST_ASIO_VERSION >= 101900)
#define CONCLAVE_ASIO_HAS_CANCEL_AFTER (BOOST_ASIO_VERSION >= 103100)
#if CONCLAVE_ASIO_HAS_CANCELLATION
#include <boost/asio/associated_cancellation_slot.hpp>
#include <boost/asio/associator.hpp>
#endif
#if CONCLAVE_ASIO_HAS_CANCEL_AFTER
#include <boost/asio/any_completion_executor.hpp>
#include <boost/asio/any_io_executor.hpp>
#include <boost/asio/basic_waitable_timer.hpp>
#include <boost/asio/cancel_after.hpp>
#include <boost/asio/cancel_at.hpp>
#include <boost/asio/deferred.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/strand.hpp>
#include <boost/asio/thread_pool.hpp>
#endif
#elif defined(CONCLAVE_USE_STANDALONE_ASIO)
#include <asio/associated_executor.hpp>
#include <asio/async_result.hpp>
#include <asio/execution/context.hpp>
#include <asio/execution_context.hpp>
#include <asio/executor_work_guard.hpp>
#include <asio/post.hpp>
#include <asio/query.hpp>
#include <asio/system_executor.hpp>
#include <asio/version.hpp>
#define CONCLAVE_ASIO_LIBRARY ::asio
#define CONCLAVE_ASIO_ABI for_standalone_asio
#define CONCLAVE_ASIO_HAS_CANCELLATION (ASIO_VERSION >= 101900)
#define CONCLAVE_ASIO_HAS_CANCEL_AFTER (ASIO_VERSION >= 103100)
#if CONCLAVE_ASIO_HAS_CANCELLATION
#include <asio/associated_cancellation_slot.hpp>
#include <asio/associator.hpp>
#endif
#if CONCLAVE_ASIO_HAS_CANCEL_AFTER
#include <asio/any_completion_executor.hpp>
#include <asio/any_io_executor.hpp>
#include <asio/basic_waitable_timer.hpp>
#include <asio/cancel_after.hpp>
#include <asio/cancel_at.hpp>
#include <asio/deferred.hpp>
#include <asio/io_context.hpp>
#include <asio/strand.hpp>
#include <asio/thread_pool.hpp>
#endif
#endif

#if defined(CONCLAVE_ASIO_LIBRARY)

#if defined(__clang__)
#define CONCLAVE_ASIO_THREAD_SAFETY(annotation) __attribute__((annotation))
#else
#define CONCLAVE_ASIO_THREAD_SAFETY(annotation)
#endif

namespace conclave {
inline namespace v1 {

namespace internal::asio {
// The namespace depends on the library, so that different files of one program can use different ones.
inline namespace CONCLAVE_ASIO_ABI {

namespace net = CONCLAVE_ASIO_LIBRARY;

// A parallel group gives each member a handler without an executor, although that handler uses the group's execution
// context. Asio has no public way to find the context, so this reads the state that the members share.
template <class Handler>
concept GroupMember = requires(const Handler& handler) {
  handler.state_->handler_.handler_;
  handler.state_->outstanding_;
  handler.state_->cancellations_requested_;
};

// An associator that finds the state of a handler's parallel group, also through adapters and composed operations.
template <class Handler, class None>
struct GroupOf {
  using type = None;
  static type get(const Handler& /*handler*/, const None& /*none*/ = {}) noexcept { return {}; }
};

template <GroupMember Handler, class None>
struct GroupOf<Handler, None> {
  using type = const decltype(Handler::state_)*;
  static type get(const Handler& handler, const None& /*none*/ = {}) noexcept { return &handler.state_; }
};

#if CONCLAVE_ASIO_HAS_CANCELLATION
template <class Handler, class None>
concept WrapsHandler = !GroupMember<Handler> && requires {
  typename net::associator<GroupOf, Handler, None>::type;
};

template <class Handler, class None>
requires WrapsHandler<Handler, None>
struct GroupOf<Handler, None> : net::associator<GroupOf, Handler, None> {
};
#endif

template <class Handler>
concept InGroup = std::is_pointer_v<typename GroupOf<Handler, std::nullptr_t>::type>;

template <InGroup Handler>
const auto& group_of(const Handler& handler) {
  return *GroupOf<Handler, std::nullptr_t>::get(handler, nullptr);
}

// Whether another member's handler was destroyed without running, as happens with its execution context. The group
// then never completes, and running `handler` would send a cancellation to that context.
template <class Handler>
bool group_is_broken(const Handler& handler) {
  if constexpr (InGroup<Handler>) {
    const auto& group = group_of(handler);
    if (group->cancellations_requested_ == 0) {  // all members have started, and each outstanding one owns the state
      const auto owners = std::shared_ptr(group).use_count() - 1;  // the copy orders this read before the next
      if (std::cmp_less(owners, group->outstanding_.load())) return true;
    }
    return group_is_broken(group->handler_.handler_);
  } else {
    return false;
  }
}

// The latest versions default to an executor that cannot post, so the system executor takes its place.
template <class Handler>
auto executor_of(const Handler& handler) {
  using Own = net::associated_executor_t<Handler, net::system_executor>;
  if constexpr (!std::same_as<Own, net::system_executor> &&
                !std::same_as<Own, net::associated_executor_t<void (*)()>>) {
    return net::get_associated_executor(handler, net::system_executor());
  } else if constexpr (InGroup<Handler>) {
    return executor_of(group_of(handler)->handler_.handler_);
  } else {
    return net::system_executor();
  }
}

// Returns the executor through which a function is posted to `executor`.
template <class Executor>
Executor posting_executor(const Executor& executor) {
  return executor;
}

#if CONCLAVE_ASIO_HAS_CANCEL_AFTER
template <class... Targets>
net::any_io_executor target_among(const net::any_completion_executor& executor) {
  net::any_io_executor found = net::system_executor();
  const auto take = [&found](const auto* target) {
    if (target != nullptr) found = *target;
  };
  (take(executor.target<Targets>()), ...);
  (take(executor.target<net::strand<Targets>>()), ...);
  return found;
}

// The executor of an any_completion_handler can neither post nor name its context. Unless it wraps one of Asio's usual
// executors, the system thread pool dispatches to it.
inline net::any_io_executor posting_executor(const net::any_completion_executor& executor) {
  return target_among<net::io_context::executor_type, net::thread_pool::executor_type, net::any_io_executor>(
      net::prefer(executor, net::execution::outstanding_work_t::untracked));
}
#endif

// Stops a call. It is both a stop callback and a handler for a cancellation slot.
struct RequestStop {
  std::stop_source source;

  void operator()() const { std::stop_source(source).request_stop(); }  // a copy, as the stop may destroy this object
#if CONCLAVE_ASIO_HAS_CANCELLATION
  // Total cancellation promises that nothing happened, which a request in flight cannot.
  void operator()(net::cancellation_type type) const {
    if (!!(type & (net::cancellation_type::terminal | net::cancellation_type::partial))) (*this)();
  }
#endif
};

// The alarm of a token that is neither cancel_after nor cancel_at.
struct NoAlarm {
  template <class Executor>
  std::shared_ptr<void> start(const Executor& /*executor*/, const RequestStop& /*stop*/) const {
    return nullptr;
  }
};

template <class Token>
NoAlarm alarm_of(const Token& /*token*/) {
  return {};
}

#if CONCLAVE_ASIO_HAS_CANCEL_AFTER
// Takes the place of cancel_after and cancel_at. Asio would start their timer on the executor of an I/O object, which
// these operations lack, and a timer of another context would outlive the handler's.
template <class Clock, class Traits, class Expiry>
struct Alarm {
  Expiry expiry;
  net::cancellation_type type;

  // Returns the timer. Destroying it ends the wait.
  template <class Executor>
  std::shared_ptr<void> start(const Executor& executor, const RequestStop& stop) const {
    net::any_io_executor timers = net::system_executor();
    if constexpr (std::is_constructible_v<net::any_io_executor, Executor>) timers = net::any_io_executor(executor);
    auto timer = std::make_shared<net::basic_waitable_timer<Clock, Traits>>(timers, expiry);
    timer->async_wait([stop, type = type](const auto& error) {
      if (!error) stop(type);
    });
    return timer;
  }
};

template <class Token, class Clock, class Traits>
Alarm<Clock, Traits, typename Clock::duration> alarm_of(const net::cancel_after_t<Token, Clock, Traits>& token) {
  return {token.timeout_, token.cancel_type_};
}
template <class Clock, class Traits>
Alarm<Clock, Traits, typename Clock::duration> alarm_of(const net::partial_cancel_after<Clock, Traits>& token) {
  return {token.timeout_, token.cancel_type_};
}
template <class Token, class Clock, class Traits>
Alarm<Clock, Traits, typename Clock::time_point> alarm_of(const net::cancel_at_t<Token, Clock, Traits>& token) {
  return {token.expiry_, token.cancel_type_};
}
template <class Clock, class Traits>
Alarm<Clock, Traits, typename Clock::time_point> alarm_of(const net::partial_cancel_at<Clock, Traits>& token) {
  return {token.expiry_, token.cancel_type_};
}
#endif

// Returns the token that remains once the alarm has been taken out.
template <class Token>
decltype(auto) without_alarm(Token&& token) {
  if constexpr (std::same_as<decltype(asio::alarm_of(token)), NoAlarm>) {
    return std::forward<Token>(token);
  } else if constexpr (requires { token.token_; }) {
    return (std::forward<Token>(token).token_);
  } else {
#if CONCLAVE_ASIO_HAS_CANCEL_AFTER
    return net::deferred_t();
#endif
  }
}

// A call that has started, and whose handler has not been posted yet.
class PendingCall {
 public:
  explicit PendingCall(const std::stop_token& callers) : link_(callers, RequestStop{source_}) {}
  virtual ~PendingCall() = default;

  std::stop_source stop_source() const { return source_; }

 private:
  std::stop_source source_;
  std::stop_callback<RequestStop> link_;
};

template <class T, class Handler>
class PendingHandler final : public PendingCall {
 public:
  template <class Alarm>
  PendingHandler(Handler handler, const std::stop_token& callers, const Alarm& alarm)
      : PendingCall(callers),
        work_(executor_of(handler)),
        handler_(std::move(handler)),
        timer_(alarm.start(posting_executor(work_.get_executor()), RequestStop{stop_source()})) {
#if CONCLAVE_ASIO_HAS_CANCELLATION
    auto slot = net::get_associated_cancellation_slot(handler_);
    if (slot.is_connected()) slot.assign(RequestStop{stop_source()});
#endif
  }

  // Posts the whole object, because the calling thread may be the SDK's timer thread, which must neither move nor
  // destroy the application's handler.
  static void post(std::unique_ptr<PendingCall> call, Result<T> result) {
    auto& self = static_cast<PendingHandler&>(*call);
    auto run = [&self, owned = std::move(call), result = std::move(result)]() mutable { self.run(std::move(result)); };
    if constexpr (std::same_as<decltype(posting_executor(self.work_.get_executor())), Executor>) {
      net::post(self.work_.get_executor(), std::move(run));
    } else {
      // Each copy of the executor on another thread counts as work, so the context's `run` returns only after it.
      auto tracked = net::prefer(self.work_.get_executor(), net::execution::outstanding_work_t::tracked);
      const auto through = posting_executor(tracked);
      net::post(through,
                [tracked = std::move(tracked), run = std::move(run)]() mutable { tracked.execute(std::move(run)); });
    }
  }

 private:
  using Executor = decltype(executor_of(std::declval<const Handler&>()));

  void run(Result<T> result) {
    timer_ = nullptr;
    if (group_is_broken(handler_)) return;
#if CONCLAVE_ASIO_HAS_CANCELLATION
    // Slots are not thread-safe, so only the executor may clear one. A group's members signal theirs from any thread.
    if constexpr (!InGroup<Handler>) net::get_associated_cancellation_slot(handler_).clear();
#endif
    std::move(handler_)(std::move(result));
  }

  net::executor_work_guard<Executor> work_;
  Handler handler_;
  std::shared_ptr<void> timer_;
};

// Owns the pending calls of one execution context. It outlives the context until the SDK has completed them all.
class PendingCalls {
 public:
  using Id = std::uint64_t;

  // Returns nothing, and drops the call, if the context has shut down.
  std::optional<Id> add(std::unique_ptr<PendingCall> call) {
    const Guard guard(mutex_);
    if (shut_down_) return std::nullopt;
    calls_.emplace(++last_id_, std::move(call));
    return last_id_;
  }

  // Posts the call's handler, unless the context has shut down.
  template <class Pending, class T>
  void complete(Id id, Result<T> result) noexcept {
    std::unique_ptr<PendingCall> call;
    {
      const Guard guard(mutex_);
      auto node = calls_.extract(id);
      if (node.empty()) return;
      call = std::move(node.mapped());
      ++posting_;
    }
    Pending::post(std::move(call), std::move(result));
    const Guard guard(mutex_);
    if (--posting_ == 0) posted_.notify_all();
  }

  // Cancels all calls and destroys their handlers. Afterwards, no thread of the SDK uses the context.
  void shut_down() {
    std::map<Id, std::unique_ptr<PendingCall>> abandoned;
    {
      const Guard guard(mutex_);
      shut_down_ = true;
      abandoned.swap(calls_);
      while (posting_ != 0) posted_.wait(mutex_);
    }
    for (const auto& entry : abandoned) entry.second->stop_source().request_stop();
  }

 private:
  struct CONCLAVE_ASIO_THREAD_SAFETY(capability("mutex")) AnnotatedMutex : std::mutex {};
  struct CONCLAVE_ASIO_THREAD_SAFETY(scoped_lockable) Guard {
    explicit Guard(AnnotatedMutex& mutex) CONCLAVE_ASIO_THREAD_SAFETY(acquire_capability(mutex)) : held(mutex) {}
    ~Guard() CONCLAVE_ASIO_THREAD_SAFETY(release_capability()) = default;
    std::lock_guard<std::mutex> held;
  };

  AnnotatedMutex mutex_;
  std::condition_variable_any posted_;
  std::map<Id, std::unique_ptr<PendingCall>> calls_ CONCLAVE_ASIO_THREAD_SAFETY(guarded_by(mutex_));
  Id last_id_ CONCLAVE_ASIO_THREAD_SAFETY(guarded_by(mutex_)) = 0;
  int posting_ CONCLAVE_ASIO_THREAD_SAFETY(guarded_by(mutex_)) = 0;
  bool shut_down_ CONCLAVE_ASIO_THREAD_SAFETY(guarded_by(mutex_)) = false;
};

// Notifies the pending calls when their execution context is destroyed.
class Service final : public net::execution_context::service {
 public:
  static inline net::execution_context::id id;

  explicit Service(net::execution_context& context) : service(context) {}

  template <class Executor>
  static std::shared_ptr<PendingCalls> calls_of(const Executor& executor) {
    if constexpr (requires { of(net::query(executor, net::execution::context)); }) {
      return of(net::query(executor, net::execution::context));
    } else if constexpr (requires { of(executor.context()); }) {
      return of(executor.context());
    } else {
      return std::make_shared<PendingCalls>();
    }
  }

 private:
  static std::shared_ptr<PendingCalls> of(net::execution_context& context) {
    return net::use_service<Service>(context).calls_;
  }
  void shutdown() override { calls_->shut_down(); }

  const std::shared_ptr<PendingCalls> calls_ = std::make_shared<PendingCalls>();
};

template <class Options>
CallOptions& call_of(Options& options) {
  if constexpr (std::same_as<Options, CallOptions>) {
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
    return (*this)(object, std::move(arguments)..., Options(), std::forward<Token>(token));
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
    options.call = call;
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
// Runs a transaction. Under a lock or leadership, it runs exactly once, or completes with kAborted if that was lost.
inline constexpr auto commit = Overloads{Form<TxnResult(const Client&, const Txn&)>(nonblocking::commit),
                                         Form<TxnResult(const Lock&, Txn)>(nonblocking::commit),
                                         Form<TxnResult(const MultiLock&, Txn)>(nonblocking::commit),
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
    Overloads{Form<Lock(const Mutex&)>(nonblocking::lock), Form<Lock(const SharedMutex&)>(nonblocking::lock),
              Form<MultiLock(const MultiMutex&)>(nonblocking::lock)};
// Waits for a read lock. The handler owns it.
inline constexpr auto lock_shared = Form<Lock(const SharedMutex&)>(nonblocking::lock_shared);
// Waits for a permit. The handler owns it.
inline constexpr auto acquire = Form<Lock(const Semaphore&)>(nonblocking::acquire);
// Takes an exclusive lock if that needs no waiting. The handler owns it, or gets nothing.
inline constexpr auto try_lock = Overloads{Form<std::optional<Lock>(const Mutex&)>(nonblocking::try_lock),
                                           Form<std::optional<Lock>(const SharedMutex&)>(nonblocking::try_lock),
                                           Form<std::optional<MultiLock>(const MultiMutex&)>(nonblocking::try_lock)};
// Takes a read lock if that needs no waiting. The handler owns it, or gets nothing.
inline constexpr auto try_lock_shared = Form<std::optional<Lock>(const SharedMutex&)>(nonblocking::try_lock_shared);
// Takes a permit if that needs no waiting. The handler owns it, or gets nothing.
inline constexpr auto try_acquire = Form<std::optional<Lock>(const Semaphore&)>(nonblocking::try_acquire);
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
// Releases a barrier, whichever client holds it.
inline constexpr auto release = Form<void(const Barrier&)>(nonblocking::release);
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

#undef CONCLAVE_ASIO_THREAD_SAFETY
#undef CONCLAVE_ASIO_ABI
#undef CONCLAVE_ASIO_LIBRARY

#endif
