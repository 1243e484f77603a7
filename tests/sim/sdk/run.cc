#include "sim/sdk/run.h"

#include <algorithm>
#include <array>
#include <deque>
#include <memory>
#include <vector>

#include "sim/sdk/faults.h"
#include "sim/sdk/workloads/workload.h"

namespace sim::sdk {

namespace {

constexpr Time kTickInterval = 100ms;

// A waiter takes one minute to notice a restore that kept the cluster ID. Other runs must settle sooner, so that
// reading the keys again cannot hide a missed event.
Time settle_time_max(const Plan& plan) {
  return plan.has(Fault::kRestore) && plan.restore_keeps_cluster_id ? 200s : 50s;
}

// A marker, witness or receipt. Both protocols write the guards of a priority queue, one for each priority, and the
// markers with which the holders of shared mutexes and permits prove their turn.
bool is_fallback_key(const std::string& key) {
  const bool shared = std::ranges::any_of(std::array{"/read/", "/write/", "/holders/"},
                                          [&key](const char* part) { return key.find(part) != std::string::npos; });
  const bool guard_or_claim = key.contains("priorities/0") || key.contains("/claims/");
  return (key.ends_with("--0") && !shared) || (key.starts_with("__") && !guard_or_claim);
}

class Run {
 public:
  explicit Run(const Plan& plan)
      : sim_(plan),
        faults_(
            sim_, [this]() -> App& { return *running_[sim_.dice.below(running_.size())]; }, [this] { replace_app(); }) {
    for (const WorkloadType& type : workload_types()) {
      if (std::ranges::count(plan.workloads, type.name) > 0) workloads_.push_back(type.make(sim_));
    }
    sim_.members->on_commit = [this](const Commit& commit) { on_commit(commit); };
  }

  Report run() {
    sim_.journal.note(sim_.plan.describe());
    while (running_.size() < sim_.plan.clients) running_.push_back(&start_app());
    faults_.start();
    tick();
    wait([this] { return sim_.journal.failed(); }, sim_.plan.load_time);

    sim_.journal.note("healing");
    sim_.loading = false;
    faults_.heal();
    std::string unsettled;
    if (!wait([&] { return sim_.journal.failed() || (unsettled = why_unsettled()).empty(); },
              settle_time_max(sim_.plan)))
      sim_.journal.violation("after healing, " + unsettled);

    end_apps();
    for (const auto& workload : workloads_) workload->check();
    sim_.check_late_writes();
    if (const std::string failure = sim_.members->failure(); !failure.empty()) sim_.journal.violation(failure);
    sim_.members->on_commit = [](const Commit&) {};
    sim_.scheduler.stop_all();
    return report();
  }

 private:
  bool wait(const std::function<bool()>& done, Time limit) { return sim_.scheduler.run_until(done, limit); }

  App& start_app() {
    App& app = apps_.emplace_back(sim_, apps_.size());
    app.process.run_inside([&] {
      for (const auto& workload : workloads_) workload->start(app);
    });
    return app;
  }

  void replace_app() {
    App*& place = running_[sim_.dice.below(running_.size())];
    place->end();
    place = &start_app();
  }

  void tick() {
    for (const auto& workload : workloads_) workload->tick();
    sim_.after(sim_.dice.between({}, 2 * kTickInterval), [this] { tick(); });
  }

  void on_commit(const Commit& commit) {
    for (const Change& change : commit.changes) {
      if (!sim_.journal.tracing()) break;
      sim_.journal.note("revision " + std::to_string(commit.revision) + (change.deleted ? " deletes " : " puts ") +
                        change.key + " = " + change.value.substr(0, 200));
    }
    for (const Change& change : commit.changes) {
      if (sim_.plan.all_identified() && is_fallback_key(change.key))
        sim_.journal.violation("a client with an identity wrote " + change.key);
    }
    for (const auto& workload : workloads_) workload->on_commit(commit);
  }

  std::string why_unsettled() {
    if (!faults_.healed()) return "the cluster does not recover";
    std::string why;
    for (CallRecord& call : sim_.calls) {
      if (call.outcome != CallRecord::Outcome::kPending) continue;
      if (call.has_reason_to_wait && call.has_reason_to_wait()) call.cancel();
      if (why.empty()) why = call.name + " does not complete";
    }
    std::size_t leases_needed = 0;
    for (const App* app : running_) {
      leases_needed += app->leases_needed;
      if (why.empty() && !app->tasks_done()) why = app->name() + " does not finish its work";
    }
    for (const App& app : apps_) {  // a replaced one may still be inside a blocking call
      if (why.empty() && !app.ending() && std::ranges::count(running_, &app) == 0) why = app.name() + " does not end";
    }
    for (const auto& workload : workloads_) {
      if (why.empty()) why = workload->why_unsettled();
    }
    if (why.empty() && sim_.members->leases().value_or(SIZE_MAX) > leases_needed) return "an unused lease stays alive";
    return why;
  }

  void end_apps() {
    for (App* app : running_) app->end();
    while (!std::ranges::all_of(apps_, &App::ended)) sim_.scheduler.step();
    for (const CallRecord& call : sim_.calls) {
      if (call.outcome == CallRecord::Outcome::kPending)
        sim_.journal.violation(call.name + " was not completed when its client ended");
    }
  }

  Report report() {
    for (const std::string& workload : sim_.plan.workloads) sim_.journal.count("workload: " + workload);
    if (sim_.plan.faultless()) sim_.journal.count("run without faults");
    if (sim_.plan.cluster.etcd_features) sim_.journal.count("run with etcd's features");
    Report report = std::move(sim_.journal.report);
    report.plan = sim_.plan.describe();
    report.trace = sim_.scheduler.trace();
    return report;
  }

  Simulation sim_;
  std::vector<std::unique_ptr<Workload>> workloads_;
  std::deque<App> apps_;
  std::vector<App*> running_;
  Faults faults_;
};

}  // namespace

Report run(const Plan& plan) { return Run(plan).run(); }

}  // namespace sim::sdk
