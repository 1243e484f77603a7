#include "sim/sdk/workloads/checked_registry.h"

#include <utility>

#include "conclave/service_record.h"

namespace sim::sdk {

namespace {

constexpr Time kDestructorBlocks = 500ms;  // a healthy cluster removes a record sooner
constexpr std::uint64_t kChangeOneIn = 12;

conclave::Health health_in(const Change& record) {
  return conclave::decode_service_record(record.key, record.value).or_throw().health;
}

}  // namespace

CheckedRegistry::CheckedRegistry(App& app) : app_(app), sim_(app.sim), thread_(sim_.scheduler, app.process) {
  registry_.emplace(app.client(), conclave::RegistryOptions{sim_.dice.pick({2s, 5s})});
  app.keep<std::shared_ptr<void>>(nullptr, [this](std::nullptr_t) { end(); });
  second_->exists = sim_.dice.one_in(2);
  if (second_->exists)
    second_registration_ = add({.service = "audit", .id = app.name(), .address = "10.0.0.1", .port = 1}, second_);
}

void CheckedRegistry::add(conclave::ServiceOptions options) {
  first_ = std::make_shared<Check>(Check{.exists = !sim_.dice.one_in(4)});
  if (first_->exists && sim_.dice.one_in(4)) change(*first_, sim_.dice.pick({Behaviour::kFails, Behaviour::kHangs}));
  registration_ = add(std::move(options), first_);
}

conclave::Registration CheckedRegistry::add(conclave::ServiceOptions options, const std::shared_ptr<Check>& check) {
  check->key = "/services/" + options.service + "/" + options.id;
  if (check->exists) {
    options.health = {.check = [this, check] { return run(*check); },
                      .every = sim_.dice.pick({100ms, 500ms}),
                      .fall = sim_.dice.pick({1, 3}),
                      .rise = sim_.dice.pick({1, 2}),
                      .timeout = sim_.dice.pick({300ms, 2000ms})};
  }
  std::optional<conclave::Registration> added;
  thread_.offer_during([&] { added = registry_.value().add(std::move(options)).or_throw(); });
  return std::move(added).value();
}

conclave::Health CheckedRegistry::run(Check& check) {
  if (check.destroyed) sim_.journal.violation("the check of " + check.key + " starts after its destructor");
  if (std::exchange(check.running, true)) sim_.journal.violation("the check of " + check.key + " runs twice at once");
  if (&check == second_.get() && first_->running) sim_.journal.count("health check beside an overdue one");
  if (check.behaviour == Behaviour::kHangs) thread_.block();
  check.running = false;
  return {check.level()};
}

void CheckedRegistry::change(Check& check, Behaviour behaviour) {
  if (check.behaviour == Behaviour::kHangs) thread_.end_blocking();
  if (behaviour == Behaviour::kHangs) thread_.begin_blocking();
  check.behaviour = behaviour;
  has_failed_ = has_failed_ || behaviour != Behaviour::kPasses;
}

// A check that hangs when the load ends never returns before its application ends.
void CheckedRegistry::tick() {
  if (!sim_.loading || app_.ending()) return;
  if (registration_ && first_->exists && sim_.dice.one_in(kChangeOneIn))
    change(*first_, sim_.dice.pick({Behaviour::kPasses, Behaviour::kFails, Behaviour::kHangs}));
  if (second_->exists && sim_.dice.one_in(kChangeOneIn))
    change(*second_, sim_.dice.pick({Behaviour::kPasses, Behaviour::kFails}));
}

void CheckedRegistry::remove() { destroy(registration_, *first_); }

void CheckedRegistry::destroy(std::optional<conclave::Registration>& registration, Check& check) {
  std::optional<conclave::Registration> destroyed = std::exchange(registration, std::nullopt);
  if (check.running) {
    sim_.journal.count("destructor waits for a health check");
    check.behaviour = Behaviour::kHangs;
    thread_.begin_blocking();
    sim_.after(kDestructorBlocks, [this, key = check.key] {
      if (sim_.plan.faultless() && sim_.history().find(key, sim_.history().revision()) != nullptr)
        sim_.journal.violation(key + " stays registered while its destructor waits for the check");
      thread_.end_blocking();
    });
  }
  destroyed.reset();
  if (check.running) sim_.journal.violation("the check of " + check.key + " still runs after its destructor");
  check.destroyed = true;
  change(check, Behaviour::kPasses);
}

void CheckedRegistry::end() {
  remove();
  destroy(second_registration_, *second_);
  registry_.reset();
}

// A pause of the process can make any check overdue.
void CheckedRegistry::on_commit(const Commit& commit) const {
  for (const Change& record : commit.changes) {
    if (record.deleted || (record.key != first_->key && record.key != second_->key)) continue;
    const conclave::Health health = health_in(record);
    if (health.level == conclave::HealthLevel::kPassing) continue;
    const bool overdue = !health.reason.empty();
    sim_.journal.count(overdue ? "overdue health check published" : "failed health check published");
    if (app_.time_paused() == Time() && (!has_failed_ || (overdue && record.key == second_->key)))
      sim_.journal.violation(record.key + " is critical without a cause: " + health.reason);
  }
}

std::string CheckedRegistry::why_unsettled() const {
  for (const Check* check : {registration_ ? first_.get() : nullptr, second_->exists ? second_.get() : nullptr}) {
    if (check == nullptr || app_.ending()) continue;
    const Change* record = sim_.history().find(check->key, sim_.history().revision());
    if (record == nullptr || health_in(*record).level != check->level())
      return check->key + " does not have the health of its check";
  }
  return {};
}

}  // namespace sim::sdk
