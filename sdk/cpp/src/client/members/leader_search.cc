#include "client/members/leader_search.h"

#include <algorithm>

#include "client/core.h"
#include "client/probes.h"
#include "runtime/weak_call.h"

namespace conclave::inline v1::internal {

namespace {
constexpr int kBusyWritesPerSecond = 50;
constexpr std::chrono::seconds kSearchPauseMin{2};
constexpr std::chrono::seconds kSearchPauseMax{120};
}  // namespace

void LeaderSearch::wrote(std::size_t endpoint, std::uint64_t term) {
  Endpoints& endpoints = core_.endpoints();
  if (endpoints.size() == 1 || !is_due(endpoint, term)) return;
  for (const std::size_t i : endpoint_indexes(endpoints.active() & ~endpoints.failing())) {
    core_.probes().ask(i, core_.tuning().probe, weak_call(&core_, [i](Core& core, Probes::Finding finding) {
                         if (finding == Probes::Finding::kAnswers && core.probes().leads(i))
                           core.leader_search().found(i);
                       }));
  }
}

bool LeaderSearch::is_due(std::size_t endpoint, std::uint64_t term) {
  const MutexGuard lock(mutex_);
  if (term > term_ || (term != term_ && leader_ == endpoint)) {  // a restored cluster has a lower term
    term_ = term;
    leader_.reset();
    pause_ = {};
  }
  if (leader_ == endpoint) return false;
  const TimePoint now = BootClock::now();
  if (now - period_start_ > std::chrono::seconds(1)) {
    period_start_ = now;
    writes_ = 0;
  }
  if (++writes_ < kBusyWritesPerSecond || now < searched_at_ + pause_) return false;
  writes_ = 0;
  searched_at_ = now;
  pause_ = std::clamp(2 * pause_, kSearchPauseMin, kSearchPauseMax);
  return true;
}

void LeaderSearch::found(std::size_t endpoint) {
  {
    const MutexGuard lock(mutex_);
    leader_ = endpoint;
  }
  core_.endpoints().move_to(endpoint);
}

}  // namespace conclave::inline v1::internal
