// Part of conclave/asio.h: owns each handler until it is posted, or its execution context is destroyed.
#pragma once

#include <concepts>
#include <condition_variable>
#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <stop_token>
#include <utility>

#include "conclave/internal/asio_cancellation.h"
#include "conclave/internal/asio_executors.h"
#include "conclave/result.h"

#if defined(__clang__)
#define CONCLAVE_ASIO_THREAD_SAFETY(annotation) __attribute__((annotation))
#else
#define CONCLAVE_ASIO_THREAD_SAFETY(annotation)
#endif

namespace conclave::inline v1::internal::asio::inline CONCLAVE_ASIO_ABI {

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

}  // namespace conclave::inline v1::internal::asio::inline CONCLAVE_ASIO_ABI

#undef CONCLAVE_ASIO_THREAD_SAFETY
