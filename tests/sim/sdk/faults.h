// Injects the faults of the plan that do not depend on a workload, and heals them.
#pragma once

#include <functional>
#include <vector>

#include "sim/sdk/app.h"

namespace sim::sdk {

class Faults {
 public:
  // `any_app` returns an application that is running. `replace_app` ends one and starts another.
  Faults(Simulation& sim, std::function<App&()> any_app, Work replace_app);

  void start();
  void heal();    // all but the doomed member; call it when the load has ended
  bool healed();  // the permission is back, and all delayed requests have arrived

 private:
  void repeat(Fault fault, Time interval_max, const Work& inject);
  void strike(std::size_t member, void (Members::*fault)(std::size_t));
  void break_member(void (Members::*fault)(std::size_t));
  void recover_member(std::size_t member);
  void doom_member(std::size_t member);
  void pause_client();
  void revoke_permission();
  void compact();
  void back_up_and_restore();

  Simulation& sim_;
  const std::function<App&()> any_app_;
  const Work replace_app_;
  std::vector<bool> broken_;
  std::vector<App*> paused_;
};

}  // namespace sim::sdk
