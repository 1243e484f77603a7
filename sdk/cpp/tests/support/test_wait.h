// What the tests wait for and look at.
#pragma once

#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <mutex>
#include <optional>
#include <string>
#include <thread>
#include <vector>

#include "client/core.h"
#include "codec/codec.h"
#include "conclave/client.h"

namespace conclave::testing {

template <class Ready>
bool eventually(Ready ready, std::chrono::milliseconds limit = std::chrono::seconds(10)) {
  const auto until = std::chrono::steady_clock::now() + limit;
  while (std::chrono::steady_clock::now() < until) {
    if (ready()) return true;
    std::this_thread::sleep_for(std::chrono::milliseconds(5));
  }
  return ready();
}

template <class Ready>
bool soon(Ready ready) {
  return eventually(ready, std::chrono::seconds(30));
}

// The states that on_state reported, in order.
template <class State, int WaitSeconds>
class StateLog {
 public:
  auto listener() {
    return [this](State state, const std::string& why) {
      std::scoped_lock lock(mutex_);
      states_.push_back(state);
      why_ = why;
      wake_.notify_all();
    };
  }
  bool wait_for(State state, std::chrono::milliseconds limit = std::chrono::seconds(WaitSeconds)) {
    std::unique_lock lock(mutex_);
    return wake_.wait_for(lock, limit, [&] { return !states_.empty() && states_.back() == state; });
  }
  std::vector<State> states() {
    std::scoped_lock lock(mutex_);
    return states_;
  }
  std::string why() {
    std::scoped_lock lock(mutex_);
    return why_;
  }

 private:
  std::mutex mutex_;
  std::condition_variable wake_;
  std::vector<State> states_;
  std::string why_;
};

// When a token was stopped.
template <class Clock>
class StopTime {
 public:
  explicit StopTime(const std::stop_token& token) : callback_(token, Note{this}) {}
  std::optional<typename Clock::time_point> wait(std::chrono::nanoseconds limit) {
    std::unique_lock lock(mutex_);
    wake_.wait_for(lock, limit, [this] { return at_.has_value(); });
    return at_;
  }

 private:
  struct Note {
    StopTime* self;
    void operator()() const {
      std::scoped_lock lock(self->mutex_);
      self->at_ = Clock::now();
      self->wake_.notify_all();
    }
  };
  std::mutex mutex_;
  std::condition_variable wake_;
  std::optional<typename Clock::time_point> at_;
  std::stop_callback<Note> callback_;
};

inline std::int64_t keys_below(const Client& client, const std::string& prefix) {
  return client.range({.key = prefix, .prefix = true, .count_only = true}).or_throw().count;
}

// So many have arrived in the queue.
inline bool keys_become(const Client& client, const std::string& prefix, std::int64_t count) {
  return eventually([&] { return keys_below(client, prefix) == count; });
}

inline void revoke(const Client& client, LeaseId lease) {
  (void)internal::Access::core(client)
      .call(json_request(internal::method::kLeaseRevoke,
                         internal::Json::object().set("ID", internal::int64(number(lease))), internal::Effect::kOnce),
            {})
      .or_throw();
}

}  // namespace conclave::testing
