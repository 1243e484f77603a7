// Detects streams whose member has failed, moves their watches to another member, and logs both.
#include <algorithm>

#include "client/core.h"
#include "runtime/weak_call.h"
#include "watch/watch_hub.h"

namespace conclave::inline v1::internal {

void WatchHub::endpoints_changed() {
  if (core_.endpoints().size() == 1) return;
  core_.loop().post(weak_call(&core_, [](Core& core) { watch_hub(core).mark_suspects(); }));
}

void WatchHub::mark_suspects() {
  const std::scoped_lock lock(mutex_);
  const std::uint64_t failing = core_.endpoints().failing();
  for (const auto& [id, carrier] : carriers_)
    if ((failing >> carrier->endpoint & 1) != 0) carrier->suspect = true;
  check_later();
}

// The minimum age limits the rate of new streams when calls keep timing out.
TimePoint WatchHub::fail_over_at(const Carrier& carrier) const {
  if (!movable(carrier)) return kNever;
  return carrier.suspect ? carrier.opened_at + core_.tuning().call_quiet : carrier.heartbeat_by;
}

void WatchHub::fail_over(After& after, TimePoint now) {
  for (const auto& [id, carrier] : carriers_) {
    if (fail_over_at(*carrier) > now) continue;
    report(*carrier,
           {.cause = carrier->suspect ? "is being moved: a request to the member failed, or the member has no leader"
                                      : "is being reopened: its heartbeats stopped"});
    move(after, *carrier);
  }
  begin(after, false);
  if (!after.fresh) return;
  // Repeated moves must not postpone the next progress request.
  for (const Carrier* from : after.from)
    after.fresh->progress_at = std::min(after.fresh->progress_at, from->progress_at);
}

TimePoint WatchHub::probe_at(const Carrier& carrier) const {
  if (carrier.carried == 0 || carrier.suspect || core_.endpoints().size() == 1) return kNever;
  return std::max(carrier.heard_at, carrier.probed_at) + core_.tuning().watch_probe;
}

// One probe covers all streams of a member.
void WatchHub::plan_probes(After& after, TimePoint now) {
  for (const auto& [id, carrier] : carriers_) {
    if (probe_at(*carrier) > now) continue;
    after.probe.push_back(carrier->endpoint);
    for (const auto& [other_id, other] : carriers_)
      if (other->endpoint == carrier->endpoint) other->probed_at = now;
  }
}

void WatchHub::probe(std::size_t endpoint) {
  core_.probes().ask(endpoint, core_.tuning().probe,
                     [weak = core_.weak_from_this(), endpoint](Probes::Finding finding) {
                       // A proxy may pass watches and block status requests.
                       if (finding == Probes::Finding::kAnswers || finding == Probes::Finding::kProxyReply) return;
                       const auto core = weak.lock();
                       if (!core) return;
                       core->endpoints().bad(endpoint, Probes::describe(finding));
                       watch_hub(*core).mark_suspects();  // no change is signalled if the member was failing already
                     });
}

void WatchHub::report(const Carrier& carrier, const Failure& failure) {
  last_failure_ = "watch stream to " + core_.endpoints().url(carrier.endpoint) + ' ';
  last_failure_ += failure.cause;
  if (!failure.detail.empty()) last_failure_ += ": " + failure.detail;
  last_failure_ = core_.endpoints().with_dns_problem(carrier.endpoint, std::move(last_failure_));
  if (reported_.emplace(carrier.endpoint, failure.cause).second) core_.log(LogLevel::kWarning, last_failure_);
}

std::string WatchHub::last_failure() const {
  std::scoped_lock lock(mutex_);
  return last_failure_;
}

void WatchHub::report_recovery(const Carrier& carrier) {
  if (reported_.empty()) return;
  reported_.clear();
  last_failure_.clear();
  core_.log(LogLevel::kInfo, "watch stream to " + core_.endpoints().url(carrier.endpoint) + " is established");
}

}  // namespace conclave::inline v1::internal
