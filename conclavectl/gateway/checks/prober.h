// Runs this gateway's share of the active checks, and marks the instances whose results do not count.
#pragma once

#include <absl/random/random.h>
#include <absl/synchronization/mutex.h>

#include <array>
#include <atomic>
#include <map>
#include <memory>
#include <thread>

#include "base/worker_pool.h"
#include "gateway/checks/results.h"
#include "gateway/checks/roster.h"
#include "gateway/view/views.h"
#include "probe/runner.h"

namespace gateway {

inline constexpr std::size_t kProbesInFlightMax = 1000;

// Without networks, it refuses active checks and runs none. `has_users` reports whether authentication is enabled.
class Prober {
 public:
  Prober(conclave::Client client, const ServiceView& services, ProberSite site, const std::string& ca_file,
         std::function<bool()> has_users, Log log);

  // Throws unless this gateway may run the checks of an instance at `address`, and fills in the gateway's site. Blocks.
  void accept(const std::string& address, Checks& checks) const;

  std::size_t probed() const { return probed_; }      // instances, by this gateway
  std::size_t unprobed() const { return unprobed_; }  // instances without a prober, or overdue at this one

 private:
  using TimePoint = std::chrono::steady_clock::time_point;
  // The schedule of one check. mutex_ guards all fields.
  struct Job {
    std::shared_ptr<const StoredDefinition> definition = nullptr;
    const ActiveCheck* check = nullptr;  // in `definition`
    std::string prober = {};
    TimePoint due = {};
    TimePoint concluded = {};  // when the stored result was last confirmed
    ProbeSeries series = {};
    bool reached = false;  // a probe found an allowed address
    bool busy = false;     // a probe or the write of its result is in flight

    bool overdue(TimePoint now) const;
  };
  using SharedJob = std::shared_ptr<Job>;

  void run(const std::stop_token& stop);
  void assign(const DefinitionTable& table, const Roster& roster, bool roster_changed);
  void start_due(const std::string& own_key);
  void conclude(const SharedJob& job, const probe::Outcome& outcome, TimePoint started);
  // Every gateway reviews all instances, and the first write wins.
  void review(const std::shared_ptr<const Catalog>& catalog, const std::string& own_key);
  void review_ports(const std::shared_ptr<const Catalog>& catalog, TimePoint now);
  void review_overrides(const std::shared_ptr<const Catalog>& catalog);
  void review_unprobed(const std::string& own_key, TimePoint now);
  void revise(std::shared_ptr<const StoredDefinition> seen, Edit edit);
  bool store(const std::string& own_key, const Definition& definition, const Edit& edit, TimePoint deadline);
  void report(const std::string& problem);

  const conclave::Client client_;
  const ServiceView& services_;
  const ProberSite site_;
  const std::function<bool()> has_users_;
  const Log log_;
  std::atomic<std::size_t> probed_ = 0;
  std::atomic<std::size_t> unprobed_ = 0;
  std::atomic<bool> denied_ = false;  // a result could not be stored, so other gateways should take over
  std::atomic<TimePoint> next_report_{};
  std::atomic<TimePoint> next_review_{};
  std::atomic<std::size_t> revising_ = 0;                // writes of the last review
  std::array<std::weak_ptr<const Catalog>, 2> settled_;  // its ports need no change; by has_users_(), for thread_
  std::shared_ptr<const Catalog> reviewed_;              // for thread_
  absl::Mutex mutex_;
  std::map<std::pair<std::string, std::string>, SharedJob> jobs_ ABSL_GUARDED_BY(mutex_);  // by key and CheckID
  std::size_t in_flight_ ABSL_GUARDED_BY(mutex_) = 0;
  Connectivity connectivity_ ABSL_GUARDED_BY(mutex_);
  absl::InsecureBitGen random_ ABSL_GUARDED_BY(mutex_);
  WorkerPool writes_;  // holds at most one review, and one result for each check
  probe::Runner runner_;
  std::jthread thread_;
};

}  // namespace gateway
