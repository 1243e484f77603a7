// The callers of one client that want the same thing, in the order of arrival. Only the first few send requests, so the
// cluster's work for each caller does not depend on how many wait behind it.
#pragma once

#include <any>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <list>
#include <map>
#include <memory>
#include <optional>
#include <stop_token>
#include <string>

#include "runtime/guarded.h"

namespace conclave::inline v1::internal {

// What the callers of one name share while there are any.
struct TurnNotes {
  std::atomic<std::uint64_t> arrivals{0};  // the number of the latest caller
  std::atomic<std::uint64_t> turns_ended{0};
  std::atomic<std::uint64_t> refused{0};  // a read that began after this caller's arrival found nothing to take
  std::atomic<bool> overloaded{false};    // the last turn ended at its caller's deadline
  std::any left;                          // by one caller for the next, if only one proceeds at a time
};

// A place in a LocalQueue. It is given up when its last copy is destroyed, which may be after the queue.
struct Turn {
  std::stop_token reached = {};  // fires once the caller may proceed, perhaps while another Turn is destroyed
  std::shared_ptr<TurnNotes> notes = nullptr;  // also keeps the place
  std::uint64_t number = 0;

  bool is_refused() const { return number <= notes->refused; }
};

// Leaving takes constant time and wakes only the next caller. Thread-safe.
class LocalQueue {
 public:
  // A caller proceeds once fewer than `width` others do.
  Turn enter(const std::string& name, std::size_t width = 1) { return join(name, width, false).value_or(Turn()); }
  std::optional<Turn> try_enter(const std::string& name) { return join(name, 1, true); }  // nothing if it would wait

 private:
  struct Caller {
    std::stop_source reached;
    bool admitted = false;
  };
  using Callers = std::list<Caller>;
  struct Line {
    Callers admitted;
    Callers waiting;  // empty if `admitted` is
    TurnNotes notes;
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
        if (admitted) ++line.notes.turns_ended;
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

  std::optional<Turn> join(const std::string& name, std::size_t width, bool only_if_admitted) {
    const MutexGuard lock(state_->mutex);
    const auto entry = state_->names.try_emplace(name).first;
    Line& line = entry->second;
    const bool admitted = line.waiting.empty() && line.admitted.size() < width;
    if (!admitted && only_if_admitted) return std::nullopt;
    Callers& callers = admitted ? line.admitted : line.waiting;
    const auto caller = callers.emplace(callers.end());
    caller->admitted = admitted;
    if (admitted) caller->reached.request_stop();
    const auto leave = [state = state_, entry, caller](TurnNotes* /*notes*/) { state->leave(entry, caller); };
    return Turn{.reached = caller->reached.get_token(), .notes = {&line.notes, leave}, .number = ++line.notes.arrivals};
  }

  const std::shared_ptr<State> state_ = std::make_shared<State>();
};

}  // namespace conclave::inline v1::internal
