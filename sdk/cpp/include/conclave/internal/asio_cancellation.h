// Part of conclave/asio.h: turns cancellation signals, cancel_after and cancel_at into stop requests.
#pragma once

#include <concepts>
#include <memory>
#include <stop_token>
#include <type_traits>
#include <utility>

#include "conclave/internal/asio_library.h"

namespace conclave::inline v1::internal::asio::inline CONCLAVE_ASIO_ABI {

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

}  // namespace conclave::inline v1::internal::asio::inline CONCLAVE_ASIO_ABI
