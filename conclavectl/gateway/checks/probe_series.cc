#include "gateway/checks/probe_series.h"

#include <algorithm>

namespace gateway {

ProbeResult ProbeSeries::add(const ActiveCheck& check, const probe::Outcome& outcome, const Connectivity& connectivity,
                             std::chrono::steady_clock::time_point now) {
  constexpr int kStreakMax = UINT16_MAX;
  constexpr int kWitnessesNeeded = 2;  // one failure may be the last of a network fault
  const bool failed = outcome.health.level == conclave::HealthLevel::kCritical;
  const auto witness = outcome.lookup_failed ? connectivity.resolved : connectivity.reached;
  witnessed_ = failed && streak_ < 0 ? std::min(witnessed_ + (witness > previous_ ? 1 : 0), kWitnessesNeeded) : 0;
  // As in Consul, the thresholds do not apply to the first probe. A takeover continues from the stored result.
  if (streak_ == 0 && (check.unprobed || check.awaits_result() || (check.failing_since_ms == 0 && !check.responds)))
    streak_ = failed ? -check.failures : check.successes;
  streak_ = std::clamp(failed ? std::min(streak_, 0) - 1 : std::max(streak_, 0) + 1, -kStreakMax, kStreakMax);
  previous_ = now;

  const bool certain = outcome.contact != probe::Outcome::Contact::kNone && !outcome.lookup_failed;
  ProbeResult result{.outcome = outcome, .may_deregister = certain || witnessed_ == kWitnessesNeeded};
  if (failed ? -streak_ >= check.failures : streak_ >= check.successes) {
    result.health = outcome.health;
  } else if (check.warning_failures != 0 && -streak_ >= check.warning_failures &&
             check.health.level != conclave::HealthLevel::kCritical) {
    result.health = conclave::Health::warning(outcome.health.reason);
  }
  return result;
}

}  // namespace gateway
