// The invariants of a session: it is held no longer than its TTL allows, and is not lost needlessly. They rest on the
// TTL and on what the network and the members show, not on the SDK's retry timers.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "conclave/session.h"
#include "sim/sdk/app.h"

namespace sim::sdk {

class SessionLedger : public std::enable_shared_from_this<SessionLedger> {
 public:
  // Follows whichever session is in `session`, which must outlive this object.
  SessionLedger(App& app, const std::optional<conclave::Session>& session)
      : app_(app), sim_(app.sim), session_(session) {}

  void sample();  // call it once; it repeats until this object is destroyed
  void opened(const CallRecord& call) { next_grant_from_ = call.began.time; }
  // Call it before a lost session is removed, and after a session is removed to be closed.
  void check();

 private:
  struct Lease {
    std::int64_t id = 0;
    Time ttl{};
    Time renewed_at{};   // as of the last sample
    Time counts_from{};  // the SDK must count the TTL from this time or a later one
    Time unhindered_since{};
    Time longest_chance{};  // the longest time for which the keepalive was due and nothing hindered it
  };

  void after(Time delay, void (SessionLedger::*step)());
  Time held_until(const Lease& lease) const;
  void measure_chance(Lease& lease);
  void check_loss(const Lease& lease);
  void violation(const Lease& lease, const std::string& text);

  App& app_;
  Simulation& sim_;
  const std::optional<conclave::Session>& session_;
  std::optional<Lease> lease_;                     // empty unless it was held at the last check
  Time next_grant_from_{};                         // the next lease was not requested before this time
  std::shared_ptr<bool> probe_applied_ = nullptr;  // null unless the last sample has sent probes
};

}  // namespace sim::sdk
