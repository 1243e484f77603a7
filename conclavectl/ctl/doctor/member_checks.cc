#include <algorithm>
#include <chrono>
#include <cmath>
#include <functional>

#include "ctl/doctor/checks.h"
#include "ctl/output/text.h"

namespace ctl {
namespace {

constexpr double kSlowSyncSeconds = 0.010;
constexpr double kSyncsForVerdict = 3;  // one or two slow syncs do not show a slow disk
constexpr double kQuotaWarningShare = 0.8;
constexpr double kFreeDiskBytesMin = 256e6;
constexpr double kReclaimableBytesMin = 100e6;
constexpr const char* kJobSuccessMetric = "conclave_backup_job_last_success_timestamp_seconds";
constexpr double kDaySeconds = 86400;
constexpr double kExpiryWarningSeconds = 30 * kDaySeconds;

double unix_seconds() {
  return std::chrono::duration<double>(std::chrono::system_clock::now().time_since_epoch()).count();
}

std::string rounded(double value) { return std::to_string(std::llround(value)); }
std::string size_text(double bytes) { return human_bytes(static_cast<std::uint64_t>(std::max(bytes, 0.0))); }
std::string millis_text(double seconds) { return rounded(std::ceil(seconds * 1000)) + " ms"; }

std::string age_text(double seconds) {
  if (seconds < 120) return rounded(std::max(seconds, 0.0)) + " s";
  if (seconds < 7200) return rounded(seconds / 60) + " min";
  return seconds < 2 * kDaySeconds ? rounded(seconds / 3600) + " h" : rounded(seconds / kDaySeconds) + " days";
}

// Calls `check` for each member that returned its metrics, and reports the others that responded.
Findings check_metrics(const Survey& survey,
                       const std::function<void(const std::string&, const MetricsPage&, Findings&)>& check) {
  Findings findings;
  for (const MemberSurvey& found : survey.members) {
    if (found.metrics) {
      check(found.name(), *found.metrics, findings);
    } else if (found.status) {
      findings.push_back({Severity::kUnknown, found.name() + " did not return /metrics: " + found.error});
    }
  }
  return findings;
}

Findings or_summary(Findings findings, Finding summary) {
  if (findings.empty()) findings.push_back(std::move(summary));
  return findings;
}

bool is_plain_remote_url(const std::string& url) {
  return url.starts_with("http://") && !url.starts_with("http://127.") && !url.starts_with("http://localhost:") &&
         !url.starts_with("http://[::1]");
}

// Conclave reports its listeners. For other servers, only the advertised URLs are known.
std::vector<std::string> open_listener_reasons(const Survey& survey, const MemberSurvey& found) {
  std::vector<std::string> reasons;
  if (found.metrics && found.metrics->value("conclave_open_listeners")) {
    for (const auto& listeners : found.metrics->samples("conclave_open_listeners")) {
      if (listeners.value > 0) reasons.push_back(listeners.label("reason"));
    }
    return reasons;
  }
  if (std::ranges::any_of(found.member.client_urls, is_plain_remote_url))
    reasons.emplace_back(survey.auth_enabled == false ? "client_without_authentication" : "client_without_tls");
  if (std::ranges::any_of(found.member.peer_urls, is_plain_remote_url))
    reasons.emplace_back("peer_without_authentication");
  return reasons;
}

// Allows for the time that a backup takes, and for clock skew.
bool is_overdue(double age, double interval) { return age > 2 * interval + 10; }

void check_other_history(const std::string& name, const MetricsPage& metrics, Findings& out) {
  const double files = metrics.value("conclave_backup_other_history_files").value_or(0);
  if (files <= 0) return;
  const std::string backups = rounded(files) + (files == 1 ? " backup" : " backups") + " of another history";
  const double saved = metrics.value("conclave_backup_other_history_revision").value_or(0);
  const double current = metrics.value("etcd_debugging_mvcc_current_revision").value_or(saved);
  if (metrics.value("conclave_backup_store_is_empty") > 0) {
    out.push_back({Severity::kCritical, name + " has an empty store, but its backup directory holds " + backups,
                   "Check --data-dir, or restore a backup; see docs/operate/backup.md."});
  } else if (saved > current || metrics.value("conclave_backup_other_history_skipped") > 0) {
    out.push_back({Severity::kCritical,
                   name + (saved > current ? " is at revision " : " has jumped to revision ") + rounded(current) +
                       ", but its backup of another history has revision " + rounded(saved),
                   "Writes are missing. Check --data-dir, or restore that backup. If this is intended, move it away."});
  } else {
    out.push_back(
        {Severity::kWarning, name + ": " + backups + (files == 1 ? " is" : " are") + " never pruned",
         "If data is missing, restore a backup; see docs/operate/backup.md. Otherwise move or delete these files."});
  }
}

// The jobs of "conclavectl backup run". Their records are replicated, so the most up-to-date member has them all.
Findings check_backup_jobs(const Survey& survey) {
  const auto best = std::ranges::max_element(survey.members, {}, [&](const MemberSurvey& found) {
    return std::pair(found.metrics && found.metrics->value(kJobSuccessMetric),
                     found.status ? found.status->raft_applied_index : 0);
  });
  if (best == survey.members.end()) return {};
  const std::optional<MetricsPage>& metrics = best->metrics;
  if (!metrics) return {};
  std::map<std::string, double> intervals;
  for (const auto& sample : metrics->samples("conclave_backup_job_interval_seconds"))
    intervals[sample.label("name")] = sample.value;
  Findings findings;
  for (const auto& last : metrics->samples(kJobSuccessMetric)) {
    const std::string job = last.label("name");
    const double age = unix_seconds() - last.value;
    const std::string state = "job " + job + ": the last backup is " + age_text(age) + " old";
    const std::string advice =
        "Check that conclavectl backup run is scheduled, and read its log. If the job is retired, run: conclavectl del "
        "__backups/" +
        job;
    if (last.value == 0) {
      findings.push_back({Severity::kWarning, "job " + job + " has completed no backup", advice});
    } else if (is_overdue(-age, intervals[job])) {
      findings.push_back({Severity::kWarning,
                          "job " + job + ": the last backup is dated " + age_text(-age) + " in the future",
                          "Correct the clock of the job's machine, and run the job again."});
    } else if (is_overdue(age, intervals[job])) {
      findings.push_back({Severity::kWarning, state + "; one is due every " + age_text(intervals[job]), advice});
    } else {
      findings.push_back({Severity::kOk, state});
    }
  }
  for (const auto& failures : metrics->samples("conclave_backup_job_retention_failures")) {
    if (failures.value <= 0) continue;
    findings.push_back(
        {Severity::kWarning,
         "job " + failures.label("name") + ": retention did not complete in the last " +
             (failures.value == 1 ? "run" : rounded(failures.value) + " runs"),
         "Old backups accumulate. The job's log gives the cause; check the permission to delete, and --keep-for."});
  }
  return findings;
}

// Reports nothing once a job, or a member with a separate backup disk, has completed a backup.
std::optional<Finding> check_backup_disks(const Survey& survey) {
  std::vector<std::string> on_data_disk;
  std::vector<std::string> unknown;
  for (const MemberSurvey& found : survey.members) {
    if (!found.metrics) continue;
    for (const auto& job : found.metrics->samples(kJobSuccessMetric)) {
      if (job.value > 0) return std::nullopt;
    }
    if (found.metrics->value("conclave_backup_last_success_timestamp_seconds").value_or(0) == 0) continue;
    const auto shares_disk = found.metrics->value("conclave_backup_on_data_disk");
    if (shares_disk == 0) return std::nullopt;
    (shares_disk ? on_data_disk : unknown).push_back(found.name());
  }
  if (!unknown.empty())
    return Finding{Severity::kUnknown,
                   join(unknown, ", ") + ": this release does not report which disk holds the backups"};
  if (on_data_disk.empty()) return std::nullopt;
  return Finding{Severity::kWarning,
                 join(on_data_disk, ", ") + ": the only backups are on the data disk, so losing that disk loses both",
                 "Schedule conclavectl backup run to another machine or S3, or move --backup-dir to another disk."};
}

}  // namespace

Findings check_disk_latency(const Survey& survey) {
  const auto syncs_of = [](const MemberSurvey& found) { return found.recent_syncs.value_or(Buckets{}); };
  const auto count_of = [](const Buckets& syncs) { return syncs.empty() ? 0 : syncs.rbegin()->second; };
  const bool cluster_writes = std::ranges::any_of(
      survey.members, [&](const MemberSurvey& found) { return count_of(syncs_of(found)) >= kSyncsForVerdict; });
  double slowest = -1;
  Findings findings = check_metrics(survey, [](const auto&...) {});
  for (const MemberSurvey& found : survey.members) {
    if (!found.stall.empty()) {  // a sync that hangs is in no histogram
      findings.push_back({Severity::kUnknown, found.name() + " is stalled, so its disk cannot be measured"});
      continue;
    }
    const Buckets syncs = syncs_of(found);
    const double count = count_of(syncs);
    if (count == 0 && cluster_writes && found.metrics) {
      findings.push_back({Severity::kUnknown, found.name() + " reported no recent WAL sync, although others did",
                          "Check whether its disk hangs."});
    }
    if (count == 0) continue;
    const double latency = bucket_quantile(syncs, 0.99).value_or(0);
    if (latency <= kSlowSyncSeconds) {
      if (count >= kSyncsForVerdict) slowest = std::max(slowest, latency);
    } else if (count >= kSyncsForVerdict &&
               bucket_quantile(syncs, 1 - (kSyncsForVerdict - 0.5) / count) > kSlowSyncSeconds) {
      findings.push_back({Severity::kWarning,
                          found.name() + ": the 99th percentile of WAL syncs is " + millis_text(latency),
                          "Every write waits for a sync. Use an SSD, or give the log its own disk with --wal-dir."});
    } else {
      findings.push_back({Severity::kUnknown, found.name() + ": a WAL sync took about " + millis_text(latency) +
                                                  ", but too few were slow to judge the disk"});
    }
  }
  return or_summary(std::move(findings),
                    slowest < 0 ? Finding{Severity::kUnknown, "too few recent writes to judge the disks"}
                                : Finding{Severity::kOk, "99% of WAL syncs take at most " + millis_text(slowest)});
}

Findings check_space(const Survey& survey) {
  std::string summary = "no member reports its size";
  double largest = -1;
  std::vector<std::string> unprotected;
  Findings findings = check_metrics(survey, [&](const std::string& name, const MetricsPage& metrics, Findings& out) {
    const double size = metrics.value("etcd_mvcc_db_total_size_in_bytes").value_or(0);
    const double in_use = metrics.value("etcd_mvcc_db_total_size_in_use_in_bytes").value_or(size);
    const double quota = metrics.value("etcd_server_quota_backend_bytes").value_or(0);
    // etcd also counts free pages against its quota.
    const double used = metrics.is_from_conclave() ? in_use : size;
    const std::string usage = size_text(used) + (quota > 0 ? " of the " + size_text(quota) + " quota" : "") + " in use";
    if (used > largest) summary = usage;
    largest = std::max(largest, used);
    const auto compacts = metrics.value("conclave_auto_compaction_before_quota");
    if (compacts == 0 && quota > 0) unprotected.push_back(name);
    if (quota > 0 && used > kQuotaWarningShare * quota) {
      out.push_back(
          {Severity::kWarning, name + ": " + usage,
           compacts == 1
               ? "Delete unneeded keys, or raise --quota-backend-bytes."
               : "Run conclavectl compaction and set --auto-compaction-retention, or raise --quota-backend-bytes."});
    }
    if (size - in_use > std::max(in_use, kReclaimableBytesMin)) {
      out.push_back({Severity::kWarning,
                     name + ": " + size_text(size - in_use) + " of the database file are free pages",
                     "To return them to the file system, run: conclavectl defrag --cluster"});
    }
    double available = INFINITY;
    for (const auto& disk : metrics.samples("conclave_disk_available_bytes"))
      available = std::min(available, disk.value);
    if (available < std::max(kFreeDiskBytesMin, 2 * in_use)) {
      out.push_back({Severity::kWarning, name + ": only " + size_text(available) + " are free on its disk",
                     "Free disk space. Installing a snapshot needs twice the size of the database."});
    }
  });
  findings = or_summary(std::move(findings), {largest < 0 ? Severity::kUnknown : Severity::kOk, summary});
  if (!unprotected.empty()) {
    findings.push_back(
        {Severity::kWarning, join(unprotected, ", ") + ": history can fill the quota and stop all writes",
         "Remove --auto-compaction-before-quota=false, or upgrade the member; see docs/operate/maintenance.md."});
  }
  return findings;
}

Findings check_certificates(const Survey& survey) {
  double earliest = INFINITY;
  Findings findings = check_metrics(survey, [&](const std::string& name, const MetricsPage& metrics, Findings& out) {
    for (const auto& expiry : metrics.samples("conclave_tls_expiry_timestamp_seconds")) {
      const double left = expiry.value - unix_seconds();
      earliest = std::min(earliest, left);
      if (left > kExpiryWarningSeconds) continue;
      out.push_back({left > 0 ? Severity::kWarning : Severity::kCritical,
                     name + ": the " + expiry.label("file") + " file of the " + expiry.label("port") + " port " +
                         (left > 0 ? "expires in " + age_text(left) : "expired " + age_text(-left) + " ago"),
                     "Replace the file; the member reloads it. See \"Rotation\" in docs/operate/tls.md."});
    }
    for (const auto& reload : metrics.samples("conclave_tls_reload_failing")) {
      if (reload.value == 0) continue;
      out.push_back({Severity::kWarning, name + ": a TLS file of the " + reload.label("port") + " port is unusable",
                     "Correct the file that the member's log names. Until then, the member cannot restart."});
    }
  });
  if (std::isfinite(earliest))
    return or_summary(std::move(findings), {Severity::kOk, "the first TLS file expires in " + age_text(earliest)});
  const bool uses_tls = std::ranges::any_of(survey.members, [](const MemberSurvey& found) {
    return (join(found.member.client_urls, ",") + join(found.member.peer_urls, ",")).find("s://") != std::string::npos;
  });
  return or_summary(std::move(findings), uses_tls || survey.error
                                             ? Finding{Severity::kUnknown, "no member reports expiry dates"}
                                             : Finding{Severity::kOk, "TLS is not in use"});
}

Findings check_access(const Survey& survey) {
  static const std::map<std::string, std::pair<std::string, std::string>> problems = {
      {"client_without_authentication",
       {"any host that reaches the client port can read and change all data",
        "Enable authentication or --client-cert-auth; see docs/operate/security.md."}},
      {"client_without_tls",
       {"the client port has no TLS, so data and passwords cross the network in plain text",
        "Use https client URLs; see docs/operate/tls.md."}},
      {"peer_without_authentication",
       {"any host that reaches the peer port can act as a member",
        "Use https peer URLs with --peer-client-cert-auth; see docs/operate/tls.md."}}};
  std::map<std::string, std::vector<std::string>> members_by_reason;
  bool all_reported = true;
  for (const MemberSurvey& found : survey.members) {
    if (found.responded() && !(found.metrics && found.metrics->value("conclave_open_listeners"))) all_reported = false;
    for (const std::string& reason : open_listener_reasons(survey, found))
      members_by_reason[reason].push_back(found.name());
  }
  Findings findings;
  for (const MemberSurvey& found : survey.members) {
    if (!found.awaits_auth) continue;
    findings.push_back({Severity::kCritical,
                        found.name() + " refuses data requests: it has --require-auth, and authentication is off",
                        "Add the user root, then run: conclavectl auth enable"});
  }
  for (const auto& [reason, names] : members_by_reason) {
    const auto problem = problems.contains(reason) ? problems.at(reason) : std::pair{reason, std::string()};
    findings.push_back({Severity::kWarning, join(names, ", ") + ": " + problem.first, problem.second});
  }
  return or_summary(std::move(findings),
                    all_reported ? Finding{Severity::kOk, "every listener is local or requires authentication"}
                                 : Finding{Severity::kUnknown,
                                           "the advertised URLs are local or use TLS, but the "
                                           "members do not report their listeners"});
}

Findings check_backups(const Survey& survey) {
  Finding summary{Severity::kWarning, "no checked member makes scheduled backups",
                  "Set --backup-dir on at least one member, or schedule conclavectl backup run."};
  if (std::ranges::none_of(survey.members,
                           [](const auto& found) { return found.metrics && found.metrics->is_from_conclave(); }))
    summary = {Severity::kUnknown, "etcd does not report backups"};
  double newest = 0;
  Findings findings = check_metrics(survey, [&](const std::string& name, const MetricsPage& metrics, Findings& out) {
    check_other_history(name, metrics, out);
    const auto last = metrics.value("conclave_backup_last_success_timestamp_seconds");
    if (!last) return;
    const double interval = metrics.value("conclave_backup_interval_seconds").value_or(0);
    const double age = unix_seconds() - *last;
    const char* advice = "The member's log gives the cause. Check the space and permissions of --backup-dir.";
    if (*last == 0) {
      const bool failing = metrics.value("conclave_backup_failures_total") > 0;
      out.push_back({Severity::kWarning, name + (failing ? ": every backup has failed" : " has made no backup yet"),
                     failing ? advice : "The first backup follows the start. Run doctor again."});
    } else if (is_overdue(age, interval)) {
      out.push_back({Severity::kWarning,
                     name + ": the last backup is " + age_text(age) + " old; one is due every " + age_text(interval),
                     advice});
    } else if (*last > newest) {
      newest = *last;
      summary = {Severity::kOk, "the last backup is " + age_text(age) + " old, on " + name};
    }
  });
  const Findings jobs = check_backup_jobs(survey);
  if (jobs.empty() || newest > 0) findings = or_summary(std::move(findings), summary);
  findings.insert(findings.end(), jobs.begin(), jobs.end());
  if (const auto disks = check_backup_disks(survey)) findings.push_back(*disks);
  return findings;
}

}  // namespace ctl
