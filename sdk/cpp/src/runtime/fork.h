// What came with the memory of another process.
//
// A forked child has no thread of its parent but one; mutexes that the others held stay locked for ever, and its
// connections are the parent's, too. So it touches nothing that was made before the fork: calls are refused at the
// door, and what would be destroyed is left as it is.
#pragma once

#include <pthread.h>

#include <memory>
#include <mutex>
#include <utility>

#include "runtime/guarded.h"

namespace conclave::inline v1::internal {

// The process in which it was made.
class Birthplace {
 public:
  Birthplace();
  bool left() const;  // this is a forked child of it

 private:
  unsigned forks_;
};

// For a mutex of all clients: it is free in a forked child, whatever thread of the parent had it. Called
// before main(): another thread may fork in the middle of it.
template <std::mutex& mutex>
int free_after_fork() {
  const auto lock = []() CONCLAVE_ANNOTATE(no_thread_safety_analysis) { mutex.lock(); };
  const auto unlock = []() CONCLAVE_ANNOTATE(no_thread_safety_analysis) { mutex.unlock(); };
  return ::pthread_atfork(lock, unlock, unlock);
}

// As std::make_shared, for what has threads or talks to the cluster in its destructor: in a forked child that does not
// run.
template <class T, class... Args>
std::shared_ptr<T> make_homebound(Args&&... args) {
  return std::shared_ptr<T>(new T(std::forward<Args>(args)...), [birthplace = Birthplace()](T* object) {
    if (!birthplace.left()) delete object;
  });
}

}  // namespace conclave::inline v1::internal
