#include "ctl/doctor/survey.h"

#include <algorithm>
#include <future>
#include <thread>

#include "conclave/auth.h"
#include "ctl/output/json.h"
#include "ctl/output/text.h"
#include "serve/mutex_lock.h"

namespace ctl {
namespace {

constexpr std::string_view kStalledPrefix = "member is stalled: ";
constexpr std::chrono::seconds kSyncWatchTime{3};

struct EndpointProbe {
  MemberSurvey found = {};
  conclave::Result<std::vector<conclave::ClusterMember>> members = {};
  std::optional<bool> auth_enabled = std::nullopt;
};

conclave::Result<conclave::HttpPage> fetch_page(MemberConnections& connections, const std::string& endpoint,
                                                const char* path) {
  const auto member = connections.connect(endpoint);
  return member ? member->fetch(path) : conclave::fail(member.error());
}

MemberSurvey survey_metrics(MemberConnections& connections, const std::string& endpoint) {
  MemberSurvey found{.endpoint = endpoint};
  if (const auto page = fetch_page(connections, endpoint, "/metrics"); page && page->status == 200) {
    found.recent_syncs = connections.recent_syncs().read(endpoint, found.metrics.emplace(page->body));
    if (const auto parts = found.metrics->stalled_parts(); !parts.empty())
      found.stall = "no progress in the " + join(parts, " and the ");
  } else {
    found.error = page ? "HTTP status " + std::to_string(page->status) : page.error().message;
  }
  return found;
}

// Empty if the member is healthy.
std::string health_problem(MemberConnections& connections, const std::string& endpoint) {
  const auto page = fetch_page(connections, endpoint, "/health");
  if (!page) return page.error().message;
  if (page->status == 200) return {};
  const Json body = Json::parse(page->body, nullptr, false);
  const bool has_reason = body.contains("reason") && body["reason"].is_string();
  return "HTTP status " + std::to_string(page->status) + (has_reason ? ": " + body["reason"].get<std::string>() : "");
}

bool is_login_error(const conclave::Error& error) {
  return error.detail.cause == conclave::ErrorCause::kLoginFailed ||
         error.detail.cause == conclave::ErrorCause::kLoginRequired ||
         error.message.find("cannot log in") != std::string::npos;
}

EndpointProbe probe_endpoint(MemberConnections& connections, const std::string& endpoint) {
  // The metrics need no login. They are read in parallel, so that an unresponsive member costs one timeout.
  auto metrics = std::async(std::launch::async, survey_metrics, std::ref(connections), endpoint);
  const auto member = connections.connect(endpoint);
  const auto status = member ? member->status() : conclave::fail(member.error());
  EndpointProbe probe{.found = metrics.get()};
  if (!status) {
    const bool is_member = probe.found.metrics && probe.found.metrics->value("etcd_server_has_leader");
    if (!is_member) probe.found.metrics.reset();
    probe.found.login_failed = is_member && is_login_error(status.error());
    probe.found.error = status.error().message;
    probe.members = conclave::fail(status.error());
    return probe;
  }
  probe.found.status = *status;
  for (const std::string& text : status->errors) {
    if (text.starts_with(kStalledPrefix)) probe.found.stall = text.substr(kStalledPrefix.size());
  }
  probe.members = conclave::ClusterAdmin(member->client()).members({.serializable = true});
  probe.found.clients = member->heaviest_clients();
  if (!probe.found.clients && probe.found.clients.error().code == conclave::Code::kPermissionDenied)
    probe.found.clients.error().message += "; this needs the role root";
  if (!probe.found.stall.empty()) {
    probe.found.read_error = "it is stalled";
  } else if (status->leader_id == 0) {
    probe.found.read_error = "it has no leader";
  } else if (!status->learner) {  // a learner serves no linearizable reads
    // A refusal for lack of permission still shows that the member works.
    const auto read = member->client().get("health");
    probe.found.awaits_auth = !read && read.error().code == conclave::Code::kFailedPrecondition;
    if (!read && !probe.found.awaits_auth && read.error().outcome != conclave::Outcome::kNeverWorks)
      probe.found.read_error = read.error().message;
    if (probe.found.read_error.empty()) {
      if (const auto auth = conclave::AuthAdmin(member->client()).status()) probe.auth_enabled = auth->enabled;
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
// Null if no endpoint returned it.
const EndpointProbe* best_informed(const std::vector<EndpointProbe>& probes) {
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
  return best;
}

Survey survey_without_member_list(const std::vector<EndpointProbe>& probes) {
  Survey survey;
  survey.error.emplace(probes.front().members.error()).message.insert(0, "cannot inspect the cluster: ");
  for (const EndpointProbe& probe : probes) {
    MemberSurvey& found = survey.members.emplace_back(probe.found);
    if (found.status) found.member.id = found.status->header.member_id;
    found.member.name = found.endpoint;
    found.member.client_urls = {found.endpoint};
  }
  return survey;
}

bool has_other_id(const MemberSurvey& found, std::uint64_t id) {
  return found.metrics && std::ranges::any_of(found.metrics->samples("etcd_server_id"), [&](const auto& sample) {
           return sample.label("server_id") != hex_id(id);
         });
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
    found = probe.found;
    if (found.status || has_other_id(found, member.id))
      found = {.endpoint = probe.found.endpoint, .error = "another member responds at its URL"};
  }
  found.member = member;
  return found;
}

Survey survey_members(MemberConnections& connections) {
  std::vector<EndpointProbe> probes = probe_endpoints(connections, connections.given_endpoints());
  const EndpointProbe* best = best_informed(probes);
  if (best == nullptr) return survey_without_member_list(probes);
  const std::vector<conclave::ClusterMember> members = *best->members;
  const std::uint64_t cluster_id = best->found.status.value_or(conclave::MemberStatus{}).header.cluster_id;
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

}  // namespace

std::string MemberSurvey::name() const { return member.name.empty() ? hex_id(member.id) : member.name; }

conclave::Result<conclave::Maintenance> MemberConnections::connect(const std::string& endpoint) {
  constexpr std::size_t kConnectionsKept = 32;
  const serve::MutexLock lock(mutex_);
  if (const auto known = connections_.find(endpoint); known != connections_.end()) return known->second;
  if (connections_.size() == kConnectionsKept) connections_.clear();  // forgets removed members
  auto opened = conclave::Maintenance::open(options_, endpoint);
  if (opened) connections_.emplace(endpoint, *opened);
  return opened;
}

Survey survey_cluster(MemberConnections& connections) {
  Survey survey = survey_members(connections);
  if (survey.error) throw conclave::Exception(*survey.error);
  return survey;
}

Survey survey_cluster_once(MemberConnections& connections) {
  Survey survey = survey_members(connections);
  if (survey.error && std::ranges::none_of(survey.members, &MemberSurvey::responded))
    throw conclave::Exception(*survey.error);
  const auto complete = [&](MemberSurvey& found) {
    if (survey.error) found.read_error = health_problem(connections, found.endpoint);
    if (!found.metrics || found.recent_syncs) return;
    survey_metrics(connections, found.endpoint);  // the first reading may have expired while other members timed out
    std::this_thread::sleep_for(kSyncWatchTime);
    found.recent_syncs = survey_metrics(connections, found.endpoint).recent_syncs;
  };
  std::vector<std::future<void>> running;
  for (MemberSurvey& found : survey.members) {
    if (found.responded() && found.stall.empty())
      running.push_back(std::async(std::launch::async, complete, std::ref(found)));
  }
  for (auto& one : running) one.get();
  return survey;
}

}  // namespace ctl
