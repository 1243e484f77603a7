#include "ctl/doctor/checks.h"

#include <array>
#include <utility>

namespace ctl {
namespace {

constexpr std::pair<const char*, Findings (*)(const Survey&)> kDoctorChecks[] = {
    {"login", check_login},       {"quorum", check_quorum},
    {"alarms", check_alarms},     {"lag", check_lag},
    {"disk", check_disk_latency}, {"space", check_space},
    {"versions", check_versions}, {"certificates", check_certificates},
    {"access", check_access},     {"backups", check_backups},
    {"clients", check_clients}};
constexpr std::array kSeverityNames = {"ok", "unknown", "warning", "critical"};

}  // namespace

std::vector<CheckedFinding> run_checks(const Survey& survey) {
  std::vector<CheckedFinding> all;
  for (const auto& [check, run] : kDoctorChecks) {
    for (Finding& finding : run(survey)) all.push_back({check, std::move(finding)});
  }
  return all;
}

const char* severity_name(Severity severity) { return kSeverityNames.at(static_cast<std::size_t>(severity)); }

}  // namespace ctl
