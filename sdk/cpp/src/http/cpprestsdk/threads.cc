#include "http/cpprestsdk/threads.h"

// Boost 1.74 uses std::exchange without including its header.
#include <utility>
// (This line keeps clang-format from reordering the includes.)
#include <pplx/threadpool.h>
#include <unistd.h>

#include <atomic>
#include <cstdio>
#include <cstdlib>
#include <iostream>

#include "http/transport.h"
#include "runtime/fork.h"
#include "runtime/thread.h"

namespace conclave::inline v1::internal {

namespace {

std::atomic<const Birthplace*> started{nullptr};

// The pool joins its threads when the process ends. A forked child has none of them, and would crash: so it ends here,
// just before that, when all that is younger than the pool has ended.
void end_child(int status, void*) {
  if (!transport_lost()) return;
  std::cout.flush();
  std::fflush(nullptr);
  ::_exit(status);
}

}  // namespace

void start_transport() {
  [[maybe_unused]] static const bool once = [] {
    SignalsBlocked blocked;
    crossplat::threadpool::shared_instance();  // the application shares the pool and chooses its size
    started = new Birthplace;
    return ::on_exit(&end_child, nullptr) == 0;
  }();
}

bool transport_lost() {
  const Birthplace* const birthplace = started;
  return birthplace != nullptr && birthplace->left();
}

}  // namespace conclave::inline v1::internal
