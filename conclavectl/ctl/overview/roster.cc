#include "ctl/overview/roster.h"

#include <algorithm>
#include <set>
#include <utility>

#include "serve/mutex_lock.h"

namespace ctl {

Roster::Roster(const std::vector<std::string>& endpoints) {
  for (const std::string& endpoint : endpoints) members_[endpoint].name = endpoint;
}

void Roster::set_members(const Survey& survey) {
  const serve::MutexLock lock(mutex_);
  auto before = std::exchange(members_, {});
  for (const MemberSurvey& found : survey.members) {
    if (found.endpoint.empty()) continue;
    Member& member = members_[found.endpoint] = before[found.endpoint];
    member.name = found.name();
  }
}

std::vector<std::string> Roster::endpoints() const {
  const serve::MutexLock lock(mutex_);
  std::vector<std::string> endpoints;
  endpoints.reserve(members_.size());
  for (const auto& [endpoint, member] : members_) endpoints.push_back(endpoint);
  return endpoints;
}

void Roster::record_metrics(const std::string& endpoint, const MetricsPage& page) {
  const serve::MutexLock lock(mutex_);
  const auto found = members_.find(endpoint);
  if (found == members_.end()) return;
  found->second.state = page.value("etcd_server_has_leader") == 0.0 ? State::kLeaderless : State::kMayServe;
  if (!page.stalled_parts().empty()) found->second.state = State::kStalled;
  found->second.cluster_size = page.samples("etcd_network_known_peers").size();
}

void Roster::record_no_response(const std::string& endpoint) {
  const serve::MutexLock lock(mutex_);
  if (const auto found = members_.find(endpoint); found != members_.end()) found->second.state = State::kDown;
}

Json Roster::outage() const {
  const serve::MutexLock lock(mutex_);
  std::map<State, std::multiset<std::string>> names;
  std::size_t cluster_size = members_.size();
  for (const auto& [endpoint, member] : members_) {
    if (member.state == State::kMayServe) return {};
    names[member.state].insert(member.name);
    cluster_size = std::max(cluster_size, member.cluster_size);
  }
  return {{"down", names[State::kDown]},
          {"leaderless", names[State::kLeaderless]},
          {"stalled", names[State::kStalled]},
          {"unchecked", cluster_size - members_.size()}};
}

}  // namespace ctl
