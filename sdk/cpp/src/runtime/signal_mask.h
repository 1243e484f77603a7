// The signal masks of SDK threads.
//
// SDK code runs with signals blocked, so that they reach the application's own threads. Application code on an SDK
// thread runs with the application's mask, because the processes that it starts inherit that mask. Fault signals such
// as SIGSEGV are blocked in neither case: the kernel would end the process without running its crash handler.
#pragma once

#include <signal.h>

#include <optional>

namespace conclave::inline v1::internal {

// Returns the calling thread's mask without the fault signals. In SDK code on an SDK thread, returns the mask that was
// passed to adopt_application_mask().
sigset_t application_mask();

// Marks the calling thread as an SDK thread whose application code runs with `mask`.
void adopt_application_mask(const sigset_t& mask);

// While it exists, blocks all but the fault signals in this thread, and so in the threads that it starts.
class SignalsBlocked {
 public:
  SignalsBlocked();
  ~SignalsBlocked();
  SignalsBlocked(const SignalsBlocked&) = delete;
  SignalsBlocked& operator=(const SignalsBlocked&) = delete;

 private:
  sigset_t before_{};
};

// While it exists, an SDK thread has the application's mask. Create one around each call of application code. It has
// no effect on the application's own threads, or inside another one.
class ApplicationSignals {
 public:
  ApplicationSignals();
  ~ApplicationSignals();
  ApplicationSignals(const ApplicationSignals&) = delete;
  ApplicationSignals& operator=(const ApplicationSignals&) = delete;

 private:
  const std::optional<sigset_t> mask_;
  sigset_t before_{};
};

}  // namespace conclave::inline v1::internal
