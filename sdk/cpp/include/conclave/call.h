// How long a call may take, and what ends it early.
#pragma once

#include <chrono>
#include <initializer_list>
#include <list>
#include <optional>
#include <stop_token>

#include "conclave/language.h"

namespace conclave {
inline namespace v1 {

// The options of a call that acquires a lock or a permit, or claims an item. A CallOptions converts to it.
struct LockOptions {
  std::optional<std::chrono::milliseconds> timeout = std::nullopt;  // of the call, as in CallOptions
  std::stop_token stop = {};                                        // ends the call, not the hold
  // Bounds the hold, so that a thread that hangs cannot keep it. This long after the grant, held() turns false, lost()
  // fires and the key is released; later commits return kAborted. It must be positive. Unset: no bound.
  std::optional<std::chrono::milliseconds> max_hold = std::nullopt;
};

struct CallOptions {
  // The total, retries on other members included. Unset: the client's `call_timeout`, or no limit for what waits by
  // nature (lock, next). Zero or less: kDeadlineExceeded, and nothing is sent.
  std::optional<std::chrono::milliseconds> timeout = std::nullopt;
  std::stop_token stop = {};  // a stop gives kCancelled

  operator LockOptions() const { return {.timeout = timeout, .stop = stop}; }
};

// One token that stops when any of several does: `AnyStop either{stop, lock->lost()}; either.token()`.
class AnyStop {
 public:
  AnyStop(std::initializer_list<std::stop_token> tokens) {
    for (const std::stop_token& token : tokens) callbacks_.emplace_back(token, Stop{source_});
  }
  AnyStop(const AnyStop&) = delete;
  AnyStop& operator=(const AnyStop&) = delete;

  std::stop_token token() const { return source_.get_token(); }

 private:
  struct Stop {
    std::stop_source source;
    void operator()() { source.request_stop(); }
  };
  std::stop_source source_;
  std::list<std::stop_callback<Stop>> callbacks_;  // a list: they cannot move
};

}  // namespace v1
}  // namespace conclave
