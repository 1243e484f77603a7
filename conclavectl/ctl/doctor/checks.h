// Judges a survey. docs/reference/ctl.md lists the checks and their thresholds.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "ctl/doctor/survey.h"

namespace ctl {

enum class Severity : std::uint8_t { kOk, kUnknown, kWarning, kCritical };

struct Finding {
  Severity severity = Severity::kOk;
  std::string message = {};
  std::string advice = {};
};

// Every check but check_login() and check_releases() returns at least one finding.
using Findings = std::vector<Finding>;

struct CheckedFinding {
  const char* check;
  Finding finding;
};

// checks.cc
std::vector<CheckedFinding> run_checks(const Survey& survey);
const char* severity_name(Severity severity);

// cluster_checks.cc: from the members' status.
Findings check_login(const Survey& survey);
Findings check_quorum(const Survey& survey);
Findings check_lag(const Survey& survey);
std::uint64_t lag_of(const conclave::MemberStatus& status, const Survey& survey);  // in entries
Findings check_alarms(const Survey& survey);
Findings check_versions(const Survey& survey);

// clients.cc: from the warnings of the members.
Findings check_clients(const Survey& survey);

// release_checks.cc: from the reports of instances. It finds only problems, and skips what the user may not read.
Findings check_releases(const conclave::Client& client);

// member_checks.cc: mostly from the members' metrics.
Findings check_disk_latency(const Survey& survey);
Findings check_space(const Survey& survey);
Findings check_certificates(const Survey& survey);
Findings check_access(const Survey& survey);
Findings check_backups(const Survey& survey);

}  // namespace ctl
