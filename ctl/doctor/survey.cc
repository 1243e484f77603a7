#include "ctl/doctor/survey.h"

#include <algorithm>
#include <future>

#include "conclave/auth.h"
#include "ctl/output/text.h"

namespace ctl {
namespace {

struct EndpointProbe {
  MemberSurvey found = {};
  conclave::Result<std::vector<conclave::ClusterMember>> members = {};
  std::optional<bool> auth_enabled = std::nullopt;
};

bool can_enable_exactly_once(const conclave::Maintenance& member, const std::optional<MetricsPage>& metrics) {
  if (!metrics || metrics->value("conclave_once_enabled") != 0.0) return false;  // etcd and earlier releases lack it
  const auto status = conclave::ClusterAdmin(member.client()).exactly_once_status();
  return status && !status->enabled && status->obstacle.empty();
}

EndpointProbe probe_endpoint(MemberConnections& connections, const std::string& endpoint) {
  EndpointProbe probe{.found = {.endpoint = endpoint}};
  const auto member = connections.connect(endpoint);
  const auto status = member ? member->status() : conclave::fail(member.error());
  if (!status) {
    probe.found.error = status.error().message;
    probe.members = conclave::fail(status.error());
    return probe;
  }
  probe.found.status = *status;
  probe.members = conclave::ClusterAdmin(member->client()).members({.serializable = true});
  if (const auto page = member->fetch("/metrics"); page && page->status == 200) {
    probe.found.metrics.emplace(page->body);
  } else {
    probe.found.error = page ? "HTTP status " + std::to_string(page->status) : page.error().message;
  }
  if (status->leader_id == 0) {
    probe.found.read_error = "it has no leader";
  } else if (!status->learner) {  // a learner serves no linearizable reads
    // A refusal for lack of permission still shows that the member works.
    const auto read = member->client().get("health");
    probe.found.awaits_auth = !read && read.error().code == conclave::Code::kFailedPrecondition;
    if (!read && !probe.found.awaits_auth && read.error().outcome != conclave::Outcome::kNeverWorks)
      probe.found.read_error = read.error().message;
    if (probe.found.read_error.empty()) {
      if (const auto auth = conclave::AuthAdmin(member->client()).status()) probe.auth_enabled = auth->enabled;
      probe.found.can_enable_exactly_once = can_enable_exactly_once(*member, probe.found.metrics);
    }
  }
  return probe;
}

std::vector<EndpointProbe> probe_endpoints(MemberConnections& connections, const std::vector<std::string>& endpoints) {
  constexpr std::size_t kProbesAtOnce = 16;
  std::vector<std::future<EndpointProbe>> running;
  std::vector<EndpointProbe> probes;
  for (const std::string& endpoint : endpoints) {
    running.push_back(std::async(std::launch::async, probe_endpoint, std::ref(connections), endpoint));
    if (running.size() - probes.size() == kProbesAtOnce) probes.push_back(running[probes.size()].get());
  }
  while (probes.size() < running.size()) probes.push_back(running[probes.size()].get());
  return probes;
}

bool has_responded(const EndpointProbe& probe, std::uint64_t cluster_id, std::uint64_t member_id) {
  const auto& status = probe.found.status;
  return status && status->header.cluster_id == cluster_id && status->header.member_id == member_id;
}

bool advertises(const conclave::ClusterMember& member, const std::string& endpoint) {
  return std::ranges::any_of(member.client_urls,
                             [&](const std::string& url) { return url == endpoint || url.ends_with("//" + endpoint); });
}

// The member list of the first endpoint's cluster, from the member that has applied the most entries.
const EndpointProbe& best_informed(const std::vector<EndpointProbe>& probes) {
  const EndpointProbe* best = nullptr;
  conclave::MemberStatus best_status;
  for (const EndpointProbe& probe : probes) {
    if (!probe.members) continue;
    const conclave::MemberStatus status = probe.found.status.value_or(conclave::MemberStatus{});
    if (best != nullptr && (status.header.cluster_id != best_status.header.cluster_id ||
                            status.raft_applied_index <= best_status.raft_applied_index))
      continue;
    best = &probe;
    best_status = status;
  }
  if (best != nullptr) return *best;
  conclave::Error error = probes.front().members.error();
  error.message = "cannot inspect the cluster: " + error.message;
  throw conclave::Exception(std::move(error));
}

MemberSurvey survey_of(const conclave::ClusterMember& member, std::uint64_t cluster_id,
                       const std::vector<EndpointProbe>& probes) {
  MemberSurvey found{.error = "it has not started yet"};
  for (const EndpointProbe& probe : probes) {
    if (has_responded(probe, cluster_id, member.id)) {
      found = probe.found;
      break;
    }
    if (!advertises(member, probe.found.endpoint)) continue;
    found = {.endpoint = probe.found.endpoint,
             .error = probe.found.status ? "another member responds at its URL" : probe.found.error};
  }
  found.member = member;
  return found;
}

}  // namespace

std::string MemberSurvey::name() const { return member.name.empty() ? hex_id(member.id) : member.name; }

conclave::Result<conclave::Maintenance> MemberConnections::connect(const std::string& endpoint) {
  constexpr std::size_t kConnectionsKept = 32;
  const absl::MutexLock lock(&mutex_);
  if (const auto known = connections_.find(endpoint); known != connections_.end()) return known->second;
  if (connections_.size() == kConnectionsKept) connections_.clear();  // forgets removed members
  auto opened = conclave::Maintenance::open(options_, endpoint);
  if (opened) connections_.emplace(endpoint, *opened);
  return opened;
}

Survey survey_cluster(MemberConnections& connections) {
  std::vector<EndpointProbe> probes = probe_endpoints(connections, connections.given_endpoints());
  const std::vector<conclave::ClusterMember> members = *best_informed(probes).members;
  const std::uint64_t cluster_id =
      best_informed(probes).found.status.value_or(conclave::MemberStatus{}).header.cluster_id;
  Survey survey;
  for (const EndpointProbe& probe : probes) {
    const auto owns = [&](const conclave::ClusterMember& member) {
      return probe.found.status ? has_responded(probe, cluster_id, member.id)
                                : advertises(member, probe.found.endpoint);
    };
    if (std::ranges::none_of(members, owns)) survey.other_endpoints.push_back(probe.found);
  }

  std::vector<std::string> remaining;
  for (const conclave::ClusterMember& member : members) {
    if (const MemberSurvey known = survey_of(member, cluster_id, probes); known.endpoint.empty())
      remaining.insert(remaining.end(), member.client_urls.begin(), member.client_urls.end());
  }
  std::ranges::move(probe_endpoints(connections, remaining), std::back_inserter(probes));

  for (const conclave::ClusterMember& member : members) {
    survey.members.push_back(survey_of(member, cluster_id, probes));
    for (const EndpointProbe& probe : probes) {
      if (probe.auth_enabled && has_responded(probe, cluster_id, member.id)) survey.auth_enabled = probe.auth_enabled;
    }
  }
  std::ranges::sort(survey.members, {}, &MemberSurvey::name);
  return survey;
}

}  // namespace ctl
