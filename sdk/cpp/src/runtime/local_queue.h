// The callers of one client that want the same thing, in the order of arrival. Only the first few send requests, so the
// cluster's work for each caller does not depend on how many wait behind it.
#pragma once

#include <cstddef>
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
  std::stop_token reached = {};  // fires once the caller may proceed, perhaps while another Turn is destroyed
  std::shared_ptr<void> place = nullptr;
};

// Leaving takes constant time and wakes only the next caller. Thread-safe.
class LocalQueue {
 public:
  LocalQueue() = default;
  explicit LocalQueue(std::size_t width) : width_(width) {}  // so many callers of each name proceed at a time

  Turn enter(const std::string& name) { return enter(name, false).value_or(Turn()); }
  std::optional<Turn> try_enter(const std::string& name) { return enter(name, true); }  // nothing if it would wait

 private:
  struct Caller {
    std::stop_source reached;
    bool admitted = false;
  };
  using Callers = std::list<Caller>;
  struct Line {
    Callers admitted;
    Callers waiting;  // empty unless `admitted` is full
  };
  using Names = std::map<std::string, Line>;

  struct State {
    AnnotatedMutex mutex;
    Names names CONCLAVE_GUARDED_BY(mutex);

    void leave(Names::iterator name, Callers::iterator caller) CONCLAVE_EXCLUDES(mutex) {
      std::stop_source next(std::nostopstate);
      {
        const MutexGuard lock(mutex);
        Line& line = name->second;
        const bool admitted = caller->admitted;
        (admitted ? line.admitted : line.waiting).erase(caller);
        if (admitted && !line.waiting.empty()) {
          line.admitted.splice(line.admitted.end(), line.waiting, line.waiting.begin());
          line.admitted.back().admitted = true;
          next = line.admitted.back().reached;
        }
        if (line.admitted.empty()) names.erase(name);
      }
      next.request_stop();
    }
  };

  std::optional<Turn> enter(const std::string& name, bool only_if_admitted) {
    const MutexGuard lock(state_->mutex);
    const auto line = state_->names.try_emplace(name).first;
    const bool admitted = line->second.admitted.size() < width_;
    if (!admitted && only_if_admitted) return std::nullopt;
    Callers& callers = admitted ? line->second.admitted : line->second.waiting;
    const auto caller = callers.emplace(callers.end());
    caller->admitted = admitted;
    if (admitted) caller->reached.request_stop();
    const auto leave = [state = state_, line, caller](std::nullptr_t) { state->leave(line, caller); };
    return Turn{.reached = caller->reached.get_token(), .place = {nullptr, leave}};
  }

  const std::size_t width_ = 1;
  const std::shared_ptr<State> state_ = std::make_shared<State>();
};

}  // namespace conclave::inline v1::internal
