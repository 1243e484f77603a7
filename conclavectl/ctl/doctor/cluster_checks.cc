#include <algorithm>
#include <cstdlib>
#include <set>

#include "ctl/doctor/checks.h"
#include "ctl/output/text.h"

namespace ctl {
namespace {

constexpr std::uint64_t kLagEntriesMax = 5000;  // the members are not sampled at the same instant

// All members that serve reads follow one leader, unless --force-new-cluster has split the cluster.
bool has_two_leaders(const Survey& survey) {
  std::set<std::uint64_t> leaders;
  std::uint64_t cluster_id = 0;
  for (const MemberSurvey& found : survey.members) {
    if (!found.status || !found.read_error.empty()) continue;
    leaders.insert(found.status->leader_id);
    cluster_id = found.status->header.cluster_id;
  }
  for (const MemberSurvey& other : survey.other_endpoints) {
    if (other.status && other.status->header.cluster_id == cluster_id) leaders.insert(other.status->leader_id);
  }
  leaders.erase(0);
  return leaders.size() > 1;
}

Finding quorum_summary(const Survey& survey) {
  std::size_t voters = 0;
  std::size_t healthy = 0;
  std::size_t stalled = 0;
  std::string leader;
  for (const MemberSurvey& found : survey.members) {
    if (found.member.learner) continue;
    ++voters;
    if (!found.stall.empty()) ++stalled;
    if (!found.status || !found.read_error.empty()) continue;
    ++healthy;
    for (const MemberSurvey& other : survey.members) {
      if (other.member.id == found.status->leader_id) leader = "; the leader is " + other.name();
    }
  }
  const std::size_t quorum = voters / 2 + 1;
  const std::string count = std::to_string(healthy) + " of " + std::to_string(voters) + " voting members serve reads";
  if (stalled > 0 && healthy < quorum) {  // stalled members still confirm reads
    return {Severity::kCritical, count + ", and " + std::to_string(stalled) + " stalled; writes may fail",
            "Repair the members below. Stalled members resume by themselves when their disks do."};
  }
  if (healthy == 0) {
    return {Severity::kCritical, count + "; a quorum needs " + std::to_string(quorum),
            "Start the missing members, or repair the network between them. If they are lost permanently, follow "
            "\"Quorum loss\" in docs/operate/backup.md."};
  }
  if (healthy > quorum) return {Severity::kOk, count + leader};
  if (healthy < quorum) return {Severity::kOk, "a linearizable read confirmed the quorum" + leader};
  return {Severity::kWarning, count + leader + "; the cluster cannot lose another member",
          healthy == voters ? "Run three members for fault tolerance; see docs/operate/cluster.md."
                            : "Repair the members below before you restart or upgrade another one."};
}

Finding unreachable_member(const MemberSurvey& found, bool has_quorum) {
  if (found.metrics) return {Severity::kWarning, found.name() + " returned only its metrics: " + found.error};
  const std::string otherwise =  // a removal needs a quorum
      has_quorum ? " If it is lost permanently, run: conclavectl member remove " + hex_id(found.member.id) : "";
  if (found.endpoint.empty()) {
    return {Severity::kWarning, found.name() + " was added, but has not joined",
            "Start it with --initial-cluster-state=existing and an empty data directory." + otherwise};
  }
  return {Severity::kWarning, found.name() + " was not checked: " + found.endpoint + ": " + found.error,
          "Start it. If it runs at another address, add that to --endpoints." + otherwise};
}

void add_stalls(const std::vector<MemberSurvey>& members, Findings& findings) {
  for (const MemberSurvey& found : members) {
    if (found.stall.empty()) continue;
    findings.push_back({Severity::kCritical,
                        (found.member.id == 0 ? found.endpoint : found.name()) + " is stalled: " + found.stall,
                        "Check that member's disks and its log. Repair any member that is down first, because the "
                        "quorum may need this one to "
                        "renew leases. Then restart or replace it, unless it is catching up or recovers."});
  }
}

Findings endpoint_health(const Survey& survey) {
  Findings findings = {{Severity::kUnknown, "the member list is unavailable, so only the given endpoints were checked",
                        "Members that --endpoints does not name were left out."}};
  add_stalls(survey.members, findings);
  for (const MemberSurvey& found : survey.members) {
    if (!found.stall.empty()) continue;
    if (!found.responded()) {
      findings.push_back({Severity::kWarning, found.name() + " was not checked: " + found.error});
    } else if (found.read_error.empty()) {
      findings.push_back({Severity::kOk, found.name() + " passes /health"});
    } else {
      findings.push_back({Severity::kCritical, found.name() + " fails /health: " + found.read_error,
                          "Check its log and its connections to the other members."});
    }
  }
  return findings;
}

// The counter never falls. Its member may lack writes until it is replaced, which gives it a new ID.
void add_duplicate_ids(const Survey& survey, const MemberSurvey& found, Findings& findings) {
  if (!found.metrics) return;
  for (const auto& sample : found.metrics->samples("conclave_peer_duplicate_id_total")) {
    const auto has_id = [&](const MemberSurvey& other) { return hex_id(other.member.id) == sample.label("From"); };
    if (sample.value == 0 || std::ranges::none_of(survey.members, has_id)) continue;
    findings.push_back(
        {Severity::kWarning,
         found.name() + " has seen two processes with the member ID " + sample.label("From") + " since it started",
         "Replace that member; see \"Copy or move a data directory\" in docs/operate/cluster.md."});
  }
}

Finding alarm_finding(const Survey& survey, const std::string& type, std::uint64_t id) {
  const auto owner = std::ranges::find(survey.members, id, [](const MemberSurvey& found) { return found.member.id; });
  const bool is_member = owner != survey.members.end();
  const std::string alarm = type + " on " + (is_member ? owner->name() : "ID " + hex_id(id));
  if (type == "NOSPACE") {
    return {Severity::kCritical, alarm + ": the cluster rejects writes",
            "Find the largest prefixes with conclavectl usage. "
            "Delete keys, then run conclavectl compaction with the revision from conclavectl endpoint status -w json; "
            "or raise --quota-backend-bytes. The alarm then clears itself; on etcd, run defrag and alarm disarm."};
  }
  if (id == 0) {
    return {Severity::kCritical, type + ": the members' data differs, and no majority decides; writes are rejected",
            "Start the missing voters, or remove the member that is wrong. See \"No majority\" in "
            "docs/operate/monitoring.md."};
  }
  if (!is_member && survey.error)
    return {Severity::kCritical, alarm, "See \"A diverged member\" in docs/operate/monitoring.md."};
  if (!is_member || (owner->metrics && owner->metrics->value("conclave_member_diverged") == 0.0)) {
    return {Severity::kCritical, alarm + ": the cluster rejects writes, but no member reports that it has diverged",
            "If the alarm was activated by hand and its cause is resolved, run: conclavectl alarm disarm"};
  }
  return {
      Severity::kCritical, alarm + ": its data differs from that of the majority",
      "Replace the member: run conclavectl member remove " + hex_id(id) +
          ", move its data directory away, and add it again. See \"A diverged member\" in docs/operate/monitoring.md."};
}

}  // namespace

Findings check_login(const Survey& survey) {
  Findings findings;
  for (const MemberSurvey& found : survey.members) {
    if (!found.login_failed || found.member.learner) continue;  // a learner accepts no logins
    findings.push_back({survey.error ? Severity::kCritical : Severity::kWarning,
                        "the login failed on " + found.name() + ": " + found.error,
                        "A login needs --user with its password, a quorum, and a member that is not stalled."});
  }
  return findings;
}

Findings check_quorum(const Survey& survey) {
  if (survey.error) return endpoint_health(survey);
  if (has_two_leaders(survey)) {
    return {{Severity::kCritical, "members with the same cluster ID follow different leaders",
             "Run doctor again. If this persists, the cluster is split: see \"Force a new cluster\" in "
             "docs/operate/backup.md."}};
  }
  Findings findings = {quorum_summary(survey)};
  const bool has_quorum = findings[0].severity != Severity::kCritical;
  add_stalls(survey.members, findings);
  add_stalls(survey.other_endpoints, findings);
  for (const MemberSurvey& found : survey.members) {
    add_duplicate_ids(survey, found, findings);
    if (!found.stall.empty()) continue;
    if (!found.status) {
      findings.push_back(unreachable_member(found, has_quorum));
    } else if (!found.read_error.empty() && has_quorum) {
      findings.push_back({Severity::kCritical, found.name() + " does not serve reads: " + found.read_error,
                          "Unless an alarm below explains it, check its log and its connections to the others."});
    } else if (found.member.learner) {
      findings.push_back({Severity::kWarning, found.name() + " is a learner, and does not vote",
                          "Once it has caught up, run: conclavectl member promote " + hex_id(found.member.id)});
    }
  }
  for (const MemberSurvey& other : survey.other_endpoints) {
    if (!other.status && !other.stall.empty()) continue;
    findings.push_back({other.status ? Severity::kCritical : Severity::kWarning,
                        "endpoint " + other.endpoint +
                            (other.status ? " is not a member of this cluster" : " was not checked: " + other.error),
                        "Correct the endpoint list, here and in your applications."});
  }
  return findings;
}

std::uint64_t lag_of(const conclave::MemberStatus& status, const Survey& survey) {
  std::uint64_t committed = 0;
  for (const MemberSurvey& found : survey.members) {
    if (found.status) committed = std::max(committed, found.status->raft_index);
  }
  return committed - std::min(committed, status.raft_applied_index);
}

Findings check_lag(const Survey& survey) {
  if (survey.error) return {{Severity::kUnknown, "the members could not be compared"}};
  Findings findings;
  std::uint64_t largest = 0;
  for (const MemberSurvey& found : survey.members) {
    if (!found.status) continue;
    const std::uint64_t lag = lag_of(*found.status, survey);
    largest = std::max(largest, lag);
    if (lag <= kLagEntriesMax) continue;
    findings.push_back({Severity::kWarning, found.name() + " is " + std::to_string(lag) + " entries behind",
                        "If the lag does not shrink, check that member's disk, CPU and network."});
  }
  if (findings.empty())
    return {{Severity::kOk, "the largest lag is " + std::to_string(largest) + (largest == 1 ? " entry" : " entries")}};
  return findings;
}

// Reads the alarms from the status, such as "memberID:123 alarm:NOSPACE", because the alarm call needs a quorum.
Findings check_alarms(const Survey& survey) {
  std::set<std::pair<std::string, std::uint64_t>> alarms;
  for (const MemberSurvey& found : survey.members) {
    if (!found.status) continue;
    for (const std::string& text : found.status->errors) {
      const std::size_t type = text.find("alarm:");
      if (type == std::string::npos) continue;
      const std::size_t begin = type + 6;
      alarms.emplace(text.substr(begin, text.find(' ', begin) - begin),
                     text.starts_with("memberID:") ? std::strtoull(text.c_str() + 9, nullptr, 10) : 0);
    }
  }
  Findings findings;
  findings.reserve(alarms.size());
  for (const auto& [type, id] : alarms) findings.push_back(alarm_finding(survey, type, id));
  if (findings.empty() && survey.error) return {{Severity::kUnknown, "the alarms could not be read"}};
  if (findings.empty()) return {{Severity::kOk, "no alarm is active"}};
  return findings;
}

Findings check_versions(const Survey& survey) {
  std::map<std::string, std::vector<std::string>> members_by_version;
  for (const MemberSurvey& found : survey.members) {
    std::string version;
    if (found.status)
      version = (!found.metrics || found.metrics->is_from_conclave() ? "API " : "etcd ") + found.status->version;
    if (found.metrics) {
      for (const auto& build : found.metrics->samples("conclave_build_info"))
        version = "Conclave " + build.label("version");
    }
    if (!version.empty()) members_by_version[version].push_back(found.name());
  }
  if (members_by_version.empty()) return {{Severity::kUnknown, "no member reported its version"}};
  if (members_by_version.size() == 1) return {{Severity::kOk, members_by_version.begin()->first}};
  std::vector<std::string> groups;
  groups.reserve(members_by_version.size());
  for (const auto& [version, names] : members_by_version) groups.push_back(version + " on " + join(names, ", "));
  return {{Severity::kWarning, "versions differ: " + join(groups, "; "), "Finish the upgrade, one member at a time."}};
}

}  // namespace ctl
