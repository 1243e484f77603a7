// An application's Registry, with health checks that pass, fail or never return, and their invariants.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "conclave/registry.h"
#include "sim/sdk/app.h"
#include "sim/sdk/workloads/blockable_thread.h"

namespace sim::sdk {

// Besides the workload's registration, the registry may have a second one, whose check never blocks. This object must
// outlive its application.
class CheckedRegistry {
 public:
  explicit CheckedRegistry(App& app);

  conclave::Registration* registration() { return registration_ ? &*registration_ : nullptr; }
  void add(conclave::ServiceOptions options);  // most get a check
  void remove();                               // blocks while the check runs

  void tick();  // changes the behaviour of the checks
  void on_commit(const Commit& commit) const;
  conclave::HealthLevel final_level() const { return first_->level(); }  // of registration(), after healing
  std::string why_unsettled() const;

 private:
  enum class Behaviour : std::uint8_t { kPasses, kFails, kHangs };
  struct Check {
    conclave::HealthLevel level() const {
      return behaviour == Behaviour::kPasses ? conclave::HealthLevel::kPassing : conclave::HealthLevel::kCritical;
    }

    std::string key = {};
    Behaviour behaviour = Behaviour::kPasses;
    bool exists = false;
    bool running = false;
    bool destroyed = false;  // the destructor of its registration has returned
  };

  conclave::Registration add(conclave::ServiceOptions options, const std::shared_ptr<Check>& check);
  conclave::Health run(Check& check);
  void change(Check& check, Behaviour behaviour);
  void destroy(std::optional<conclave::Registration>& registration, Check& check);
  void end();

  App& app_;
  Simulation& sim_;
  BlockableThread thread_;
  std::optional<conclave::Registry> registry_;
  std::optional<conclave::Registration> registration_;
  std::optional<conclave::Registration> second_registration_;
  std::shared_ptr<Check> first_ = std::make_shared<Check>();
  const std::shared_ptr<Check> second_ = std::make_shared<Check>();
  bool has_failed_ = false;  // any check, by a result or by hanging
};

}  // namespace sim::sdk
