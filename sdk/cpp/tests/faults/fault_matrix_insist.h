// Calls of the probes that must get through: a fault may end any single one of them.
#pragma once

#include <thread>

#include "faults/fault_matrix.h"

namespace conclave::matrix {

// `once(CallOptions)`, again and again until it works or the time is over; the last answer.
template <class Once>
auto insist(Once once, Clock::time_point until) {
  while (true) {
    auto result = once(rest(until));
    if (result || Clock::now() >= until) return result;
    std::this_thread::sleep_for(std::chrono::milliseconds(20));
  }
}

inline void write(const Client& client, const std::string& key, const std::string& value) {
  (void)insist([&](const CallOptions& call) { return client.put(key, value, {.call = call}); },
               Clock::now() + std::chrono::seconds(30))
      .or_throw();
}

}  // namespace conclave::matrix
