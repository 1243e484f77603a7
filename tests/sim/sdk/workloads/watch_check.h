// Compares what one watch has delivered with the histories.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "conclave/watch.h"
#include "sim/sdk/simulation.h"

namespace sim::sdk {

class WatchCheck {
 public:
  WatchCheck(Simulation& sim, std::string name, conclave::WatchOptions options);

  const conclave::WatchOptions& options() const { return options_; }
  // For a watch without a start revision, before its first batch is taken. It must also deliver `own_write`.
  void on_ready(const std::optional<Position>& own_write);
  void on_batch(const conclave::WatchBatch& batch);
  bool caught_up() const;  // it has delivered all events of the current history

 private:
  // Returns why the batch cannot follow `position` in `history`, or nothing.
  std::string check_events(const History& history, std::int64_t position, const conclave::WatchBatch& batch) const;
  std::string check_gap(const History& history, std::int64_t position, const conclave::WatchBatch& batch) const;
  bool relists(const History& before, const History& after, const conclave::WatchBatch& batch) const;
  std::vector<const Change*> events_at(const History& history, std::int64_t revision) const;
  std::int64_t next_event(const History& history, std::int64_t position) const;  // zero if there is none

  Simulation& sim_;
  const std::string name_;
  const conclave::WatchOptions options_;
  // A client cannot always tell which history it follows, so the check keeps each reading that is still possible.
  std::vector<std::optional<std::int64_t>> positions_;  // by history: the last revision delivered
  bool delivered_ = false;
  bool reset_ = false;
};

}  // namespace sim::sdk
