// The callers of one session that want the same name, in the order of arrival. The server cannot tell them apart, since
// their key is named after the lease.
#pragma once

#include <list>
#include <map>
#include <memory>
#include <optional>
#include <stop_token>
#include <string>

#include "runtime/guarded.h"

namespace conclave::inline v1::internal {

// A place in a LocalQueue. It is given up when its last copy is destroyed, which may be after the queue.
struct Turn {
  std::stop_token reached = {};  // fires once it is first, perhaps while another Turn is destroyed
  std::shared_ptr<void> place = nullptr;
};

// Leaving takes constant time and wakes only the next caller. Thread-safe.
class LocalQueue {
 public:
  Turn enter(const std::string& name) { return enter(name, false).value_or(Turn()); }
  std::optional<Turn> try_enter(const std::string& name) { return enter(name, true); }  // nothing unless it is first

 private:
  using Waiters = std::list<std::stop_source>;
  using Names = std::map<std::string, Waiters>;

  struct State {
    AnnotatedMutex mutex;
    Names names CONCLAVE_GUARDED_BY(mutex);

    void leave(Names::iterator name, Waiters::iterator waiter) CONCLAVE_EXCLUDES(mutex) {
      std::stop_source first(std::nostopstate);
      {
        const MutexGuard lock(mutex);
        name->second.erase(waiter);
        if (name->second.empty()) {
          names.erase(name);
        } else {
          first = name->second.front();
        }
      }
      first.request_stop();
    }
  };

  std::optional<Turn> enter(const std::string& name, bool only_if_first) {
    const MutexGuard lock(state_->mutex);
    const auto [queue, first] = state_->names.try_emplace(name);
    if (!first && only_if_first) return std::nullopt;
    const auto waiter = queue->second.emplace(queue->second.end());
    if (first) waiter->request_stop();
    const auto leave = [state = state_, queue = queue, waiter](std::nullptr_t) { state->leave(queue, waiter); };
    return Turn{.reached = waiter->get_token(), .place = {nullptr, leave}};
  }

  const std::shared_ptr<State> state_ = std::make_shared<State>();
};

}  // namespace conclave::inline v1::internal
