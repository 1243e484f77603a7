#include "client/pending_releases.h"

#include <vector>

#include "client/calls/waits.h"
#include "client/core.h"

namespace conclave::inline v1::internal {

std::shared_ptr<void> PendingReleases::begin(std::optional<std::string> name) {
  const MutexGuard lock(mutex_);
  const auto release = releases_.emplace(std::move(name), std::stop_source());
  return {nullptr, [core = core_.shared_from_this(), release](std::nullptr_t) { core->releases().end(release); }};
}

void PendingReleases::end(Releases::iterator release) {
  std::stop_source ended = release->second;
  {
    const MutexGuard lock(mutex_);
    releases_.erase(release);
  }
  ended.request_stop();
}

std::vector<std::stop_token> PendingReleases::affecting(const std::string& name) {
  std::vector<std::stop_token> pending;
  const MutexGuard lock(mutex_);
  for (const auto& [first, last] : {releases_.equal_range(name), releases_.equal_range(std::nullopt)})
    for (auto it = first; it != last; ++it) pending.push_back(it->second.get_token());
  return pending;
}

Task<Status> PendingReleases::wait(const std::string& name, Limit limit) {
  const std::vector<std::stop_token> pending = affecting(name);
  for (const std::stop_token& ended : pending) {
    Status waited = co_await wait_for(core_, ended, limit);
    if (!waited)
      co_return fail(explain_timeout(std::move(waited.error()),
                                     "the cluster has not confirmed the release of a lock or of a lost session; check "
                                     "that a member is reachable"));
  }
  co_return Status();
}

}  // namespace conclave::inline v1::internal
