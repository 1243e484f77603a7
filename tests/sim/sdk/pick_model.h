// Judges the snapshots and picks of one Discovery with default protection. It follows docs/reference/sdk-discovery.md,
// and takes the records from the history, not from the SDK.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <set>
#include <string>

#include "conclave/discovery.h"
#include "sim/sdk/simulation.h"

namespace sim::sdk {

class PickModel {
 public:
  static constexpr const char* kRecords = "/services/pay/";
  static bool is_draining(const Change& change);

  // Of the filters in `options` and in picks, only exact versions are modeled.
  PickModel(Simulation& sim, std::string name, conclave::DiscoveryOptions options);

  // Call after each step of the scheduler, so that the model knows when the view saw each revision.
  void observe(const conclave::Discovery& view);
  void check_list() const;
  // `picked` is null if the pick has failed.
  void check_pick(const conclave::PickOptions& options, const conclave::Instance* picked);
  void note_call(const std::string& id, bool failed);

  // The view will start from the cache file of `earlier`, which has no filter, and be cut off until `connects_at`.
  void inherit(const PickModel& earlier, Time connects_at);
  const conclave::InstanceList& list() const { return *list_; }
  Time changed_at() const { return changed_at_; }

 private:
  struct Entry {
    bool pickable = false;  // not critical, not draining, and with a weight
    bool draining = false;
    bool unknown = false;
    std::string version = {};
    std::string zone = {};
    Time seen_at{};
    bool expired = false;
    Time expired_at{};
    // An expired instance must be listed until the first time, and may be until the second.
    Time must_until{};
    Time may_until{};
    bool must_be_mass = false;  // it is kept for a mass expiry
    bool may_be_mass = false;
  };
  struct Calls {
    Time suspect_until{};            // it may be ejected
    Time ejected_until{};            // it must be
    std::deque<Time> failures = {};  // consecutive, and within the limit of half the list
  };
  struct Outage {
    Time begin{};
    Time end = -1h;
  };
  using Ids = std::set<std::string>;

  void note_staleness(Time staleness);
  void take_first_list(std::int64_t revision);
  void apply(const Change& change);
  void judge_mass_expiry(bool certain);
  void check_time_limits() const;
  Ids best(const conclave::PickOptions& options) const;
  void require(bool holds, const std::string& id, const char* otherwise) const;
  Time now() const { return sim_.scheduler.now(); }

  Simulation& sim_;
  const std::string name_;
  const conclave::DiscoveryOptions options_;
  std::shared_ptr<const conclave::InstanceList> list_ = std::make_shared<const conclave::InstanceList>();
  Time changed_at_{};
  std::map<std::string, Entry> entries_;  // by ID, whether or not the view's filter matches
  std::map<std::string, Calls> calls_;
  Time stale_since_ = Time::max();
  Outage outage_;
  Time connects_at_{};
};

}  // namespace sim::sdk
