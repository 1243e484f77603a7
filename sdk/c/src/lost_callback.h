// Connects a C callback to the lost() token of a lock or leadership.
#pragma once

#include <optional>
#include <stop_token>

namespace conclave::c {

class LostCallback {
 public:
  // Replaces the previous callback. `function` may be null, and may destroy this object.
  void set(const std::stop_token& lost, void (*function)(void* user), void* user) {
    callback_.reset();
    if (function == nullptr) return;
    bool lost_already = false;
    deferred = &lost_already;
    callback_.emplace(lost, Invoker{function, user});
    deferred = nullptr;
    if (lost_already) function(user);
  }

 private:
  struct Invoker {
    void (*function)(void* user);
    void* user;
    void operator()() const {
      if (deferred != nullptr) {
        *deferred = true;
        return;
      }
      const Invoker copy = *this;  // the function may destroy this object
      copy.function(copy.user);
    }
  };

  // Set during emplace(), which invokes the callback if the token has fired. The object must outlive emplace().
  static inline thread_local bool* deferred = nullptr;
  std::optional<std::stop_callback<Invoker>> callback_;
};

}  // namespace conclave::c
