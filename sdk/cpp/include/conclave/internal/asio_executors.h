// Part of conclave/asio.h: finds a handler's executor, also in a parallel group or behind type erasure.
#pragma once

#include <concepts>
#include <cstddef>
#include <memory>
#include <type_traits>
#include <utility>

#include "conclave/internal/asio_library.h"

namespace conclave::inline v1::internal::asio::inline CONCLAVE_ASIO_ABI {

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

}  // namespace conclave::inline v1::internal::asio::inline CONCLAVE_ASIO_ABI
