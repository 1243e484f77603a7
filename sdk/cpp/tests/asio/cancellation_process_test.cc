// conclave/asio.h with what Boost 1.74 lacks: cancellation, deferred operations and parallel groups. It needs
// standalone Asio 1.21 or later.
#include "asio_fixture.h"

// The fixture has included the basic headers.
#include <asio/bind_cancellation_slot.hpp>
#include <asio/cancellation_signal.hpp>
#include <asio/experimental/parallel_group.hpp>
#include <asio/steady_timer.hpp>
#if __has_include(<asio/deferred.hpp>)
#include <asio/deferred.hpp>
using asio::deferred;
#else
#include <asio/experimental/deferred.hpp>
using asio::experimental::deferred;
#endif

#if defined(CONCLAVE_TEST_CURRENT_ASIO)
#include <asio/any_completion_handler.hpp>
#include <asio/as_tuple.hpp>
#include <asio/cancel_after.hpp>
#include <asio/cancel_at.hpp>
#endif

namespace asio_test {
namespace {

using conclave::Code;

TEST_F(Asio, CancellationSlotAndStopTokenBothEndAWait) {
  const Lock held = rival_.lock().or_throw();
  for (const bool through_slot : {true, false}) {
    asio::cancellation_signal signal;
    std::stop_source stop;
    std::optional<Result<Lock>> lock;
    ops::lock(mutex_, {.stop = stop.get_token()}, asio::bind_cancellation_slot(signal.slot(), store(lock)));
    ASSERT_TRUE(keys_become(client_, "m/", 2));
    if (through_slot) {
      signal.emit(asio::cancellation_type::terminal);
    } else {
      stop.request_stop();
    }
    run_context();
    EXPECT_EQ(lock.value().error().code, Code::kCancelled);
    EXPECT_EQ(stop.stop_requested(), !through_slot);
    EXPECT_FALSE(signal.slot().has_handler());
    ASSERT_TRUE(keys_become(client_, "m/", 1));
  }
}

TEST_F(Asio, TotalCancellationIsIgnored) {
  auto held = std::make_optional(rival_.lock().or_throw());
  asio::cancellation_signal signal;
  std::optional<Result<Lock>> lock;
  ops::lock(mutex_, asio::bind_cancellation_slot(signal.slot(), store(lock)));
  signal.emit(asio::cancellation_type::total);
  held.reset();
  run_context();
  EXPECT_TRUE(lock.value());
}

TEST_F(Asio, DeferredOperationStartsEachTimeItIsLaunched) {
  auto add = ops::add(conclave::Counter(client_, "c"), 1, deferred);
  EXPECT_FALSE(client_.get("c").or_throw());
  std::optional<Result<std::int64_t>> value;
  auto again = add;
  std::move(add)(store(value));
  run_context();
  std::move(again)(store(value));
  run_context();
  EXPECT_EQ(*value.value(), 2);
}

// Runs `operation` in a parallel group with `timer`, until one of them completes.
template <class Operation, class Token>
auto race(Operation operation, asio::steady_timer& timer, Token&& token) {
  return asio::experimental::make_parallel_group(std::move(operation), timer.async_wait(deferred))
      .async_wait(asio::experimental::wait_for_one(), std::forward<Token>(token));
}

TEST_F(Asio, EitherMemberOfAParallelGroupCancelsTheOther) {
  int calls = 0;
  Result<Lock> first = conclave::fail(Code::kUnknown, "no result");
  for (const bool is_free : {true, false}) {
    asio::steady_timer timer(io_, is_free ? 1h : 20ms);
    race(ops::lock(is_free ? mutex_ : rival_, deferred), timer,
         asio::bind_executor(io_, [&](auto /*order*/, Result<Lock> lock, asio::error_code waited) {
           EXPECT_EQ(waited == asio::error::operation_aborted, is_free);
           EXPECT_TRUE(is_free ? lock.has_value() : lock.error().code == Code::kCancelled);
           if (is_free) first = std::move(lock);
           ++calls;
         }));
    run_context();
  }
  EXPECT_EQ(calls, 2);
}

TEST_F(Asio, DestroyingTheContextCancelsAMemberOfAParallelGroup) {
  expect_canceled_with_context([&](asio::io_context& io, const std::shared_ptr<int>& captured) {
    const auto timer = std::make_shared<asio::steady_timer>(io, 1h);
    race(ops::lock(mutex_, deferred), *timer,
         asio::bind_executor(io, [timer, never = NeverRuns{captured}](auto&&...) { never(); }));
  });
}

asio::awaitable<void> race_for(conclave::Mutex mutex) {
  asio::steady_timer timer(co_await asio::this_coro::executor, 1h);
  (void)co_await race(ops::lock(mutex, deferred), timer, asio::use_awaitable);
  ADD_FAILURE() << "the coroutine was resumed";
}

TEST_F(Asio, DestroyingTheContextCancelsAParallelGroupThatACoroutineAwaits) {
  expect_canceled_with_context([&](asio::io_context& io, const std::shared_ptr<int>& captured) {
    asio::co_spawn(io, race_for(mutex_), NeverRuns{captured});
  });
}

TEST_F(Asio, DestroyingTheContextCancelsAChainInNestedParallelGroups) {
  expect_canceled_with_context([&](asio::io_context& io, const std::shared_ptr<int>& captured) {
    const auto timer = std::make_shared<asio::steady_timer>(io, 1h);
    auto chain = ops::lock(mutex_, deferred([](const Result<Lock>& lock) { return deferred.values(bool(lock)); }));
    race(race(std::move(chain), *timer, deferred), *timer,
         asio::bind_executor(io, [timer, never = NeverRuns{captured}](auto&&...) { never(); }));
  });
}

TEST_F(Asio, ParallelGroupWithoutAnExecutorIsDroppedAfterTheContextOfAnotherMember) {
  auto held = std::make_optional(rival_.lock().or_throw());
  const auto captured = std::make_shared<int>();
  {
    const auto io = std::make_unique<asio::io_context>();
    const auto timer = std::make_unique<asio::steady_timer>(*io, 1h);
    race(ops::lock(mutex_, deferred), *timer, NeverRuns{captured});
    ASSERT_TRUE(keys_become(client_, "m/", 2));
  }
  held.reset();
  EXPECT_TRUE(keys_become(client_, "m/", 0));
  EXPECT_TRUE(conclave::testing::eventually([&] { return captured.use_count() == 1; }));
}

TEST_F(Asio, ParallelGroupWithoutAnExecutorCompletes) {
  const conclave::Counter counter{client_, "c"};
  const auto [order, first, second] =
      asio::experimental::make_parallel_group(ops::add(counter, 1, deferred), ops::add(counter, 1, deferred))
          .async_wait(asio::experimental::wait_for_all(), asio::use_future)
          .get();
  EXPECT_EQ(first.value() + second.value(), 3);
}

#if defined(CONCLAVE_TEST_CURRENT_ASIO)

asio::awaitable<void> give_up_on(conclave::Mutex mutex) {
  const auto soon = std::chrono::system_clock::now() + 20ms;
  EXPECT_EQ((co_await ops::lock(mutex, asio::cancel_after(20ms, asio::use_awaitable))).error().code, Code::kCancelled);
  EXPECT_EQ((co_await ops::lock(mutex, 1h, asio::cancel_after(20ms))).error().code, Code::kCancelled);
  EXPECT_EQ((co_await ops::lock(mutex, asio::cancel_at(soon, asio::use_awaitable))).error().code, Code::kCancelled);
  EXPECT_EQ((co_await ops::lock(mutex, asio::cancel_at(soon))).error().code, Code::kCancelled);
  asio::steady_timer timer(co_await asio::this_coro::executor);
  EXPECT_EQ((co_await ops::lock(mutex, asio::deferred)(asio::cancel_after(timer, 20ms))).error().code,
            Code::kCancelled);
}

TEST_F(Asio, CancelAfterAndCancelAtEndAWait) {
  const Lock held = rival_.lock().or_throw();
  auto done = asio::co_spawn(io_, give_up_on(mutex_), asio::use_future);
  io_.run();
  done.get();
  EXPECT_EQ(ops::lock(mutex_, asio::cancel_after(20ms, asio::use_future)).get().error().code, Code::kCancelled);
  EXPECT_TRUE(keys_become(client_, "m/", 1));
}

TEST_F(Asio, TimerOfCancelAfterStartsAndEndsWithTheCall) {
  auto operation = ops::lock(mutex_, asio::cancel_after(1h, asio::deferred));
  std::optional<Result<Lock>> lock;
  std::move(operation)(store(lock));
  io_.run();
  EXPECT_TRUE(lock.value());
}

TEST_F(Asio, CancelAfterKeepsTheCancellationSlotOfItsHandler) {
  const Lock held = rival_.lock().or_throw();
  asio::cancellation_signal signal;
  std::optional<Result<Lock>> lock;
  ops::lock(mutex_, asio::cancel_after(1h, asio::bind_cancellation_slot(signal.slot(), store(lock))));
  signal.emit(asio::cancellation_type::terminal);
  io_.run();
  EXPECT_EQ(lock.value().error().code, Code::kCancelled);
}

TEST_F(Asio, DestroyingTheContextCancelsACallWithCancelAfter) {
  expect_canceled_with_context([&](asio::io_context& io, const std::shared_ptr<int>& captured) {
    ops::lock(mutex_, asio::cancel_after(1h, asio::bind_executor(io, NeverRuns{captured})));
  });
}

using AnyHandler = asio::any_completion_handler<void(Result<Lock>)>;

void lock_erased(const conclave::Mutex& mutex, const conclave::CallOptions& call, AnyHandler handler) {
  ops::lock(mutex, call, std::move(handler));
}

TEST_F(Asio, AnyCompletionHandlerIsPostedToItsExecutor) {
  std::stop_source stopped;
  stopped.request_stop();
  const auto strand = asio::make_strand(io_);
  const auto unknown = asio::make_strand(strand);
  int calls = 0;
  const auto count = [&](const Result<Lock>& lock) {
    EXPECT_TRUE(strand.running_in_this_thread());
    EXPECT_EQ(lock.error().code, Code::kCancelled);
    ++calls;
  };
  asio::post(strand, [&] {
    lock_erased(mutex_, {.stop = stopped.get_token()}, asio::bind_executor(strand, count));
    lock_erased(mutex_, {.stop = stopped.get_token()}, asio::bind_executor(unknown, count));
    EXPECT_EQ(calls, 0);
  });
  io_.run();
  EXPECT_EQ(calls, 2);
}

TEST_F(Asio, AnyCompletionHandlerWithoutAnExecutorMayBlock) {
  std::promise<Status> unlocked;
  lock_erased(mutex_, {}, [&](Result<Lock> lock) { unlocked.set_value(lock->unlock()); });
  EXPECT_TRUE(unlocked.get_future().get());
}

TEST_F(Asio, AnyCompletionHandlerCanBeCanceled) {
  const Lock held = rival_.lock().or_throw();
  asio::cancellation_signal signal;
  std::optional<Result<Lock>> through_slot;
  std::optional<Result<Lock>> through_timer;
  lock_erased(mutex_, {}, asio::bind_cancellation_slot(signal.slot(), store(through_slot)));
  ops::lock(mutex_, asio::cancel_after(20ms, AnyHandler(store(through_timer))));
  signal.emit(asio::cancellation_type::terminal);
  io_.run();
  EXPECT_EQ(through_slot.value().error().code, Code::kCancelled);
  EXPECT_EQ(through_timer.value().error().code, Code::kCancelled);
}

asio::awaitable<void> await_erased(conclave::Mutex mutex) {
  const auto start = [&](AnyHandler handler) { lock_erased(mutex, {}, std::move(handler)); };
  (void)co_await asio::async_initiate<const asio::use_awaitable_t<>&, void(Result<Lock>)>(start, asio::use_awaitable);
  ADD_FAILURE() << "the coroutine was resumed";
}

TEST_F(Asio, DestroyingTheContextCancelsACallWithAnyCompletionHandler) {
  expect_canceled_with_context([&](asio::io_context& io, const std::shared_ptr<int>& captured) {
    lock_erased(mutex_, {}, asio::bind_executor(io, NeverRuns{captured}));
  });
  expect_canceled_with_context([&](asio::io_context& io, const std::shared_ptr<int>& captured) {
    asio::co_spawn(io, await_erased(mutex_), NeverRuns{captured});
  });
  expect_canceled_with_context([&](asio::io_context& io, const std::shared_ptr<int>& captured) {
    asio::co_spawn(asio::make_strand(io), await_erased(mutex_), NeverRuns{captured});
  });
}

TEST_F(Asio, DestroyingTheContextCancelsARangedParallelGroup) {
  expect_canceled_with_context([&](asio::io_context& io, const std::shared_ptr<int>& captured) {
    std::vector operations{ops::lock(mutex_, asio::as_tuple(deferred))};
    asio::experimental::make_parallel_group(std::move(operations))
        .async_wait(asio::experimental::wait_for_all(), asio::bind_executor(io, NeverRuns{captured}));
  });
}

#endif

}  // namespace
}  // namespace asio_test
