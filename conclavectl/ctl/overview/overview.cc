#include "ctl/overview/overview.h"

#include <algorithm>
#include <chrono>

#include "ctl/doctor/checks.h"
#include "ctl/doctor/clients.h"
#include "ctl/output/text.h"
#include "serve/mutex_lock.h"

namespace ctl {
namespace {

constexpr std::chrono::milliseconds kSurveyTimeout{2000};
constexpr std::chrono::milliseconds kSurveyWait{200};
constexpr std::size_t kOverviewClients = 10;
constexpr absl::Duration kSurveyAgeMax = absl::Seconds(8);

conclave::ClientOptions with_survey_timeout(conclave::ClientOptions options) {
  options.call_timeout = std::min(options.call_timeout, kSurveyTimeout);
  return options;
}

const char* role_name(const MemberSurvey& found) {
  if (!found.status) return "unreachable";
  if (found.status->is_leader()) return "leader";
  return found.member.learner ? "learner" : "follower";
}

std::string member_problem(const MemberSurvey& found) {
  if (!found.stall.empty()) return "member is stalled: " + found.stall;
  return found.status ? found.read_error : found.error;
}

Json overview_status(const MemberSurvey& found, const Survey& survey) {
  if (!found.status) return {};
  const conclave::MemberStatus& status = *found.status;
  std::string version = status.version;
  Json quota = status.quota_bytes;
  if (found.metrics) {
    for (const auto& build : found.metrics->samples("conclave_build_info")) version = build.label("version");
    if (status.quota_bytes == 0) quota = found.metrics->value("etcd_server_quota_backend_bytes").value_or(0);
  }
  std::vector<std::string> alarms;  // from texts such as "memberID:123 alarm:NOSPACE"
  for (const std::string& text : status.errors) {
    for (const char* alarm : {"NOSPACE", "CORRUPT"}) {
      if (text.find(alarm) != std::string::npos && std::ranges::count(alarms, alarm) == 0) alarms.emplace_back(alarm);
    }
  }
  return {{"version", version},
          {"term", status.raft_term},
          {"revision", number(status.header.revision)},
          {"lag", lag_of(status, survey)},
          {"size_bytes", status.database_bytes},
          {"in_use_bytes", status.database_bytes_in_use},
          {"quota_bytes", quota},
          {"alarms", alarms}};
}

Json overview_json(const Survey& survey) {
  Json overview = {
      {"cluster_id", ""}, {"members", Json::array()}, {"findings", Json::array()}, {"clients", Json::array()}};
  for (const MemberSurvey& found : survey.members) {
    if (found.status) overview["cluster_id"] = hex_id(found.status->header.cluster_id);
    overview["members"].push_back({{"id", hex_id(found.member.id)},
                                   {"name", found.name()},
                                   {"endpoint", found.endpoint},
                                   {"role", role_name(found)},
                                   {"error", member_problem(found)},
                                   {"status", overview_status(found, survey)}});
  }
  for (const auto& [check, finding] : run_checks(survey)) {
    overview["findings"].push_back({{"check", check},
                                    {"severity", severity_name(finding.severity)},
                                    {"message", finding.message},
                                    {"advice", finding.advice}});
  }
  for (const ClusterClient& client : heaviest_clients(survey)) {
    if (overview["clients"].size() < kOverviewClients) overview["clients"].push_back(client_json(client));
  }
  return overview;
}

}  // namespace

Overview::Overview(const conclave::ClientOptions& options, Roster& roster, const TrafficSampler& traffic)
    : connections_(with_survey_timeout(options)), roster_(roster), traffic_(traffic) {}

Json Overview::read() {
  std::shared_future<Survey> newest;
  std::shared_future<Survey> fallback;
  {
    const serve::MutexLock lock(mutex_);
    if (!running_.valid() || running_.wait_for(std::chrono::seconds(0)) == std::future_status::ready) {
      finished_ = std::exchange(running_, std::async(std::launch::async, survey_cluster, std::ref(connections_)));
      finished_since_ = std::exchange(running_since_, absl::Now());
    }
    newest = running_;
    if (absl::Now() - finished_since_ < kSurveyAgeMax) fallback = finished_;
  }
  const bool is_late = fallback.valid() && newest.wait_for(kSurveyWait) != std::future_status::ready;
  const Survey& survey = (is_late ? fallback : newest).get();
  roster_.set_members(survey);
  Json overview = overview_json(survey);
  overview["traffic"] = traffic_.columns();
  return overview;
}

}  // namespace ctl
