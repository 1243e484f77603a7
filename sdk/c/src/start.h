// Starts calls that do not block, and passes their results to C callbacks.
#pragma once

#include <initializer_list>
#include <optional>
#include <type_traits>
#include <utility>

#include "binding.h"
#include "conclave/nonblocking.h"
#include "conclave_c/nonblocking.h"

namespace conclave::c {

// Returns a handler that passes a Status to `done`.
inline auto handler(conclave_done done, void* user) {
  return [done, user](const Status& status) {
    conclave_error error;
    status ? succeeded(&error) : failed(status.error(), &error);
    done(&error, user);
  };
}

template <class Wrap, class T>
auto wrapped(const Wrap& wrap, T value) {
  return wrap(std::move(value));
}
template <class Wrap, class T>
auto wrapped(const Wrap& wrap, std::optional<T> value) {
  return value ? wrap(std::move(*value)) : nullptr;
}

// Returns a handler that passes `wrap(value)` to `done`, which then owns it. An error or an empty optional gives NULL.
template <class Handle, class Wrap>
auto handler(void (*done)(Handle, const conclave_error*, void*), void* user, Wrap wrap) {
  return [done, user, wrap = std::move(wrap)](auto result) -> void {
    conclave_error error;
    result ? succeeded(&error) : failed(result.error(), &error);
    done(result ? wrapped(wrap, std::move(*result)) : Handle(), &error, user);
  };
}

// Checks the pointers and the callback, and runs `body`. That starts the call, or returns an error without starting it.
template <class Done, class Body>
conclave_code start(std::initializer_list<Needed> needed, Done done, conclave_error* error, Body body) {
  return guarded(needed, error, [&]() -> Status {
    if (done == nullptr) return fail(Code::kInvalidArgument, "done: must not be NULL");
    if constexpr (std::is_void_v<decltype(body())>) {
      body();
      return {};
    } else {
      return body();
    }
  });
}

}  // namespace conclave::c
