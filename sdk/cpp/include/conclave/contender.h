// A holder or waiter of a Mutex, SharedMutex or Semaphore, as returned by their contenders().
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>

#include "conclave/types.h"

namespace conclave {
inline namespace v1 {

struct Contender {
  std::string key = {};  // without the client's key_prefix
  LeaseId lease{};
  Token token{};        // the fencing token that it has, or will have
  bool holds = false;   // false: it waits
  bool shared = false;  // a reader of a SharedMutex
  // Reported by the contender itself. Empty, zero and unset for clients that report nothing, such as etcd's.
  std::string host = {};
  std::int64_t pid = 0;
  std::optional<std::chrono::system_clock::time_point> since = std::nullopt;  // when it requested the lock
  friend bool operator==(const Contender&, const Contender&) = default;
};

// `host "web-1", pid 4711, since 2026-03-01T12:00:00Z (key "locks/a/5f2c")`, with control characters escaped.
std::string to_string(const Contender& contender);

}  // namespace v1
}  // namespace conclave
