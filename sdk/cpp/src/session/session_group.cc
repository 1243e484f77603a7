#include "session/session_group.h"

#include <mutex>
#include <utility>
#include <vector>

#include "runtime/fork.h"
#include "runtime/wait_for_stop.h"

namespace conclave::inline v1::internal {

namespace {
std::mutex groups_mutex;  // guards the map in of(); free_after_fork needs a std::mutex
[[maybe_unused]] const int groups_mutex_kept = free_after_fork<groups_mutex>();
}  // namespace

std::shared_ptr<SessionGroup> SessionGroup::of(const Core& core) {
  const std::scoped_lock lock(groups_mutex);
  static auto& groups = *new std::map<const Core*, std::weak_ptr<SessionGroup>>;  // outlives static destruction
  std::erase_if(groups, [](const auto& entry) { return entry.second.expired(); });
  std::weak_ptr<SessionGroup>& known = groups[&core];
  auto group = known.lock();
  if (!group) known = group = std::make_shared<SessionGroup>(core);
  return group;
}

SessionGroup::SessionGroup(const Core& core) : requests_(std::make_shared<AsyncCalls>(core, "lock")) {}

std::shared_ptr<void> SessionGroup::begin_release(std::optional<std::string> name) {
  const MutexGuard lock(mutex_);
  const auto release = releases_.emplace(std::move(name), std::stop_source());
  return {nullptr, [self = shared_from_this(), release](std::nullptr_t) { self->end_release(release); }};
}

void SessionGroup::end_release(Releases::iterator release) {
  std::stop_source ended = release->second;
  {
    const MutexGuard lock(mutex_);
    releases_.erase(release);
  }
  ended.request_stop();
}

Status SessionGroup::wait_for_releases(const std::string& name, TimePoint deadline, const std::stop_token& stop) {
  std::vector<std::stop_token> pending;
  {
    const MutexGuard lock(mutex_);
    for (const auto& [first, last] : {releases_.equal_range(name), releases_.equal_range(std::nullopt)})
      for (auto it = first; it != last; ++it) pending.push_back(it->second.get_token());
  }
  for (const std::stop_token& ended : pending) {
    wait_for_stop(AnyStop{ended, stop}.token(), deadline);
    if (ended.stop_requested()) continue;
    if (stop.stop_requested()) return fail(Code::kCancelled, "stopped by the caller");
    return fail(
        Code::kDeadlineExceeded,
        "the cluster has not confirmed the release of a lock or of a lost session; check that a member is reachable");
  }
  return {};
}

}  // namespace conclave::inline v1::internal
