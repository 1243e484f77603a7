// Registry and Discovery: each application registers an instance, changes and drains it, and follows the service.
#include <algorithm>
#include <map>
#include <memory>
#include <set>
#include <utility>

#include "conclave/nonblocking.h"
#include "conclave/service_record.h"
#include "sim/sdk/call.h"
#include "sim/sdk/workloads/checked_registry.h"
#include "sim/sdk/workloads/workload.h"

namespace sim::sdk {

namespace {

namespace nonblocking = conclave::nonblocking;
using conclave::InstanceList;
using conclave::Registration;

constexpr const char* kService = "orders";
constexpr std::string_view kRecords = "/services/orders/";

class DiscoveryWorkload final : public Workload {
 public:
  explicit DiscoveryWorkload(Simulation& sim) : sim_(sim) {}

  void start(App& app) override {
    Service& service = services_.emplace_back(Service{.app = &app});
    conclave::DiscoveryOptions options{.service = kService, .protection = {.share = 1}};
    options.on_change = [this, &service](const std::shared_ptr<const InstanceList>& list) { on_change(service, list); };
    app.keep<conclave::Discovery>(conclave::Discovery::open(app.client(), std::move(options)).or_throw());
    service.registry = std::make_unique<CheckedRegistry>(app);
    ++app.leases_needed;
    app.spawn(serve(service));
    auto catalog = conclave::ServiceCatalog::open(app.client(), {.protection = {.share = 1}}).or_throw();
    app.spawn(read_consistently(app, *app.keep<conclave::ServiceCatalog>(std::move(catalog))));
  }

  void on_commit(const Commit& commit) override {
    for (const Service& service : services_) service.registry->on_commit(commit);
  }

  void tick() override {
    for (const Service& service : services_) service.registry->tick();
    const auto records = sim_.history().range(kRecords, sim_.history().revision());
    if (records.empty()) return;
    const Change& record = *records[sim_.dice.below(records.size())];
    if (sim_.injects(Fault::kDeleteKey, 15)) sim_.members->write({{record.key}});
    if (sim_.injects(Fault::kEndSession, 20)) sim_.members->revoke(record.lease);
  }

  std::string why_unsettled() override {
    std::map<std::string, const Service*> expected;
    std::set<std::string> ids;
    for (const Service& service : services_) {
      if (std::string why = service.registry->why_unsettled(); !why.empty()) return why;
      if (service.app->ending() || service.weights.empty()) continue;
      expected[service.app->name()] = &service;
      ids.insert(service.app->name());
    }
    if (ids_at(sim_.history(), sim_.history().revision()) != ids)
      return "the records are not those of the registrations";
    for (const Service& follower : services_) {
      if (follower.app->ending()) continue;
      std::string why = follower.app->name() + "'s view of the service does not converge";
      if (!follower.list || ids_of(*follower.list) != ids) return why;
      for (const conclave::Instance& instance : follower.list->instances) {
        if (instance.draining || !expected[instance.id]->weights.contains(instance.weight)) return why;
        if (instance.health.level != expected[instance.id]->registry->final_level()) return why;
      }
    }
    return {};
  }

 private:
  struct Service {
    App* app = nullptr;
    std::unique_ptr<CheckedRegistry> registry = nullptr;
    int first_weight = 0;        // of the current registration; those of earlier ones are lower
    std::set<int> weights = {};  // that its record may end up with; empty while it is not registered
    std::shared_ptr<const InstanceList> list = nullptr;
  };

  static std::set<std::string> ids_at(const History& history, std::int64_t revision) {
    std::set<std::string> ids;
    for (const Change* record : history.range(kRecords, revision)) ids.insert(record->key.substr(kRecords.size()));
    return ids;
  }

  static std::set<std::string> ids_of(const InstanceList& list) {
    std::set<std::string> ids;
    for (const conclave::Instance& instance : list.instances) ids.insert(instance.id);
    return ids;
  }

  void on_change(Service& service, const std::shared_ptr<const InstanceList>& list) {
    const auto before = std::exchange(service.list, list);
    const std::string view = service.app->name() + "'s instances at " + std::to_string(number(list->revision));
    sim_.journal.count("instance list checked");
    if (before && list->revision < before->revision && list->resets == before->resets)
      sim_.journal.violation(view + " are older than the previous ones");
    if (!sim_.in_any_history(
            [&](const History& history) { return ids_at(history, number(list->revision)) == ids_of(*list); }))
      sim_.journal.violation(view + " are wrong");
  }

  Task serve(Service& service) {
    App& app = *service.app;
    while (sim_.loading) {
      co_await app.sleep_up_to(4s);
      const int weight = ++weights_;
      Registration* const registration = service.registry->registration();
      if (registration == nullptr) {
        service.registry->add(
            {.service = kService, .id = app.name(), .address = "10.0.0.1", .port = 80, .weight = weight});
        service.first_weight = weight;
        service.weights = {weight};
        Call<void> call(app, "wait_registered");
        nonblocking::wait_ready(*service.registry->registration(), call.options(), call.done());
        (void)co_await call;
      } else if (sim_.dice.one_in(4)) {
        service.weights.clear();
        if (sim_.dice.one_in(2)) co_await drain(service, *registration);
        co_await app.sleep_up_to(1ms);  // the destructor may block
        service.registry->remove();
      } else {
        Call<void> call(app, "set_weight");
        nonblocking::set_weight(*registration, weight, call.options(), call.done());
        (void)co_await call;
        if (call.record().outcome != CallRecord::Outcome::kNoEffect) service.weights = {weight};
      }
    }
  }

  Task read_consistently(App& app, const conclave::ServiceCatalog& catalog) {
    while (sim_.loading) {
      co_await app.sleep_up_to(2s);
      Call<void> call(app, "sync");
      nonblocking::sync(catalog, call.options(), call.done());
      const auto synced = co_await call;
      if (!synced) continue;
      std::map<std::string, int> weights;
      const auto snapshot = catalog.snapshot();
      if (const auto list = snapshot->services.find(kService); list != snapshot->services.end())
        for (const conclave::Instance& instance : list->second->instances) weights[instance.id] = instance.weight;
      const auto matches = [&weights](const History& history, std::int64_t revision) {
        std::map<std::string, int> stored;
        for (const Change* record : history.range(kRecords, revision)) {
          const auto instance = conclave::decode_service_record(record->key, record->value).or_throw();
          stored[instance.id] = instance.weight;
        }
        return stored == weights;
      };
      sim_.journal.count("synced catalog checked");
      if (!sim_.sometime_during(call.record(), matches))
        sim_.journal.violation(call.record().describe() + " left the catalog stale");
    }
  }

  Task drain(const Service& service, Registration& registration) {
    App& app = *service.app;
    Call<void> call(app, "drain");
    nonblocking::drain(registration, {.grace = sim_.dice.pick({0ms, 200ms}), .call = call.options()}, call.done());
    const auto drained = co_await call;
    const auto is_gone = [&app](const History& history, std::int64_t revision) {
      return !ids_at(history, revision).contains(app.name());
    };
    if (drained && !sim_.sometime_during(call.record(), is_gone) && !has_restored_record(app, call.record()) &&
        !has_only_restored_predecessor(service))
      sim_.journal.violation(call.record().describe() + " left the record");
  }

  // Whether the registration never had a record, as before its first health check returns, and a restore has brought
  // back that of an earlier registration with its ID.
  bool has_only_restored_predecessor(const Service& service) const {
    const std::string key = std::string(kRecords) + service.app->name();
    const auto is_own = [&](const Change* record) {
      return record->key == key &&
             conclave::decode_service_record(key, record->value).or_throw().weight >= service.first_weight;
    };
    const Change* record = sim_.history().find(key, sim_.history().revision());
    return record != nullptr && record->revision <= sim_.history().restored_at &&
           !sim_.in_any_history(
               [&](const History& history) { return std::ranges::any_of(history.changes(key), is_own); });
  }

  // Whether a restore during the call brought back the record under an earlier lease. It ends with that lease, as it
  // does if the restore follows the call.
  bool has_restored_record(const App& app, const CallRecord& call) const {
    if (call.began.history == call.ended.history) return false;
    const std::string key = "/services/orders/" + app.name();
    const Change* before = sim_.members->histories()[call.began.history].find(key, call.began.revision);
    const Change* after = sim_.history().find(key, call.ended.revision);
    return before != nullptr && after != nullptr && after->revision <= sim_.history().restored_at &&
           after->lease != before->lease;
  }

  Simulation& sim_;
  std::deque<Service> services_;
  int weights_ = 0;
};

}  // namespace

std::unique_ptr<Workload> make_discovery(Simulation& sim) { return std::make_unique<DiscoveryWorkload>(sim); }

}  // namespace sim::sdk
