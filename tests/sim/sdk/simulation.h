// The state that all parts of one run share.
#pragma once

#include <deque>
#include <functional>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "sim/sdk/clients/client_network.h"
#include "sim/sdk/plan.h"

namespace sim::sdk {

// How far the cluster had committed at some time.
struct Moment {
  Time time{};
  std::size_t history = 0;
  std::int64_t revision = 0;
};

// A revision of one history.
struct Position {
  std::size_t history = 0;
  std::int64_t revision = 0;
};

// One call of the SDK, and what it reported.
struct CallRecord {
  enum class Outcome : std::uint8_t { kPending, kSucceeded, kNoEffect, kUnknown };

  std::string id;    // unique; workloads write it as a value, to find the call in the history
  std::string name;  // for messages
  const Process* process = nullptr;
  bool identified = false;  // its writes carry the client's identity
  bool settles = false;     // if it succeeds, its client's earlier writes have been applied or barred
  Moment began;
  Moment ended = {};
  std::size_t next_call = 0;  // the index of the first call that began after its end
  Outcome outcome = Outcome::kPending;
  std::string error = {};
  bool aborted = false;                // the error has the code kAborted
  bool unanswered = false;             // its process had a request without a successful response meanwhile
  std::vector<Position> applied = {};  // set by Simulation::check_outcome
  Work cancel = nullptr;
  // Once the load has ended, the call is canceled while this returns true. Otherwise it must complete by itself.
  std::function<bool()> has_reason_to_wait = nullptr;

  bool succeeded() const { return outcome == Outcome::kSucceeded; }
  std::string describe() const;
};

class Simulation {
 public:
  explicit Simulation(Plan chosen);

  const History& history() const { return members->histories().back(); }
  Moment moment() const { return {members->now(), members->histories().size() - 1, history().revision()}; }

  // Returns true if `fault` is enabled, the load is running and a chance of one in `cases` occurs. Counts it.
  bool injects(Fault fault, std::uint64_t cases);
  void after(Time delay, Work work) { operator_thread_->after(delay, std::move(work)); }

  // Whether `holds` is true at some revision between the beginning and the end of the call.
  bool sometime_during(const CallRecord& call, const std::function<bool(const History&, std::int64_t)>& holds) const;
  bool in_any_history(const std::function<bool(const History&)>& holds) const;
  // Checks the reported outcome of a write against the changes by which each history has applied it.
  using FindChanges = std::function<std::vector<const Change*>(const History&)>;
  void check_outcome(const CallRecord& call, const FindChanges& applications);
  void check_late_writes();  // of those calls, once all are checked

  // Whether the call can have written that revision. With an identity, it cannot after its end. If its outcome is
  // unknown, it can until a later call of its client has settled it.
  bool may_have_written(const CallRecord& call, const Position& position) const;
  // Removes and returns the call that can have written that revision and has the least time left, or returns null.
  const CallRecord* take_author(std::vector<const CallRecord*>& candidates, const Position& position) const;

  const Plan plan;
  const std::unique_ptr<Members> members;
  const Time started_at = members->now();
  Journal journal;
  Dice dice;
  Scheduler scheduler;
  ClientNetwork network;
  std::deque<CallRecord> calls;
  std::set<std::int64_t> revoked_leases;  // of sessions, by the operator
  int blocked_callbacks = 0;
  bool loading = true;  // false once the faults are healed and the workloads wind down

 private:
  Position last_chance(const CallRecord& call) const;

  ThreadGroup operator_;
  const std::shared_ptr<Thread> operator_thread_;
};

}  // namespace sim::sdk
