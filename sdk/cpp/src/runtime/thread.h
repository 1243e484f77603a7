// Threads of the SDK have names and leave all signals to the program.
#pragma once

#include <pthread.h>
#include <signal.h>

#include <functional>
#include <string>
#include <system_error>
#include <thread>

#include "runtime/signal_mask.h"

namespace conclave::inline v1::internal {

// The thread blocks signals, and runs application code with `mask` (signal_mask.h). Throws std::system_error.
inline std::thread start_thread(const std::string& name, std::function<void()> run,
                                const sigset_t& mask = application_mask()) {
  const SignalsBlocked blocked;
  try {
    return std::thread([name, mask, run = std::move(run)] {
      pthread_setname_np(pthread_self(), name.substr(0, 15).c_str());
      adopt_application_mask(mask);
      run();
    });
  } catch (const std::system_error& error) {
    throw std::system_error(error.code(), "cannot start the thread " + name);
  }
}

// Joins, or lets go when called on that very thread (an object destroyed from inside its own callback).
inline void join_or_detach(std::thread& thread) {
  if (!thread.joinable()) return;
  if (thread.get_id() == std::this_thread::get_id()) {
    thread.detach();
  } else {
    thread.join();
  }
}

}  // namespace conclave::inline v1::internal
