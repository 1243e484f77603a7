// doctor: runs the checks and prints their findings.
#include <algorithm>

#include "ctl/cli/context.h"
#include "ctl/commands/usage.h"
#include "ctl/doctor/checks.h"
#include "ctl/output/failure.h"
#include "ctl/output/json.h"
#include "ctl/output/text.h"

namespace ctl {
namespace {

void print_finding(const char* severity, const char* check, const Finding& finding) {
  const std::string columns = pad_right(severity, 10) + pad_right(check, 14);
  print_line(columns + escape(finding.message));
  if (!finding.advice.empty()) print_line(std::string(columns.size(), ' ') + "-> " + escape(finding.advice));
}

void run_doctor(Context& context, const Arguments& arguments) {
  const Severity failing = arguments.flag("strict") ? Severity::kWarning : Severity::kCritical;
  MemberConnections connections(context.options());
  const Survey survey = survey_cluster_once(connections);
  Severity worst = Severity::kOk;
  Json list = Json::array();
  const auto add = [&](const char* check, const Finding& finding) {
    worst = std::max(worst, finding.severity);
    const char* severity = severity_name(finding.severity);
    if (!context.json()) print_finding(severity, check, finding);
    list.push_back({{"result", severity}, {"check", check}, {"finding", finding.message}, {"advice", finding.advice}});
  };
  for (const auto& [check, finding] : run_checks(survey)) add(check, finding);
  flush_output();  // the scan may take a while
  const auto serves_reads = [](const MemberSurvey& found) {
    return found.status && found.read_error.empty() && found.stall.empty() && !found.awaits_auth;
  };
  if (!survey.error && std::ranges::any_of(survey.members, serves_reads)) {
    for (const Finding& finding : check_releases(context.client())) add("releases", finding);
  }
  if (const auto finding = check_usage(context, survey)) add("usage", *finding);
  if (context.json()) print_json(list);
  flush_output();
  if (survey.error) throw conclave::Exception(*survey.error);
  if (worst >= failing) throw Failure(Exit::kError);
}

std::vector<Command> doctor_commands() {
  return {{.name = "doctor",
           .summary = "Check every member, and say what to do about problems",
           .details = "Checks the quorum, alarms, lag, disk latency, space, versions, certificate expiry, open access, "
                      "backups, heavy clients and rejected releases. If the quota is nearly full, it reads the keys "
                      "for up to 20 s to name the largest prefixes. It changes nothing. The exit code is 1 if a "
                      "finding is critical.",
           .example = "conclavectl doctor\nconclavectl doctor --strict -w json",
           .options = {{.name = "strict", .help = "Also exit with 1 for a warning"}},
           .output = Output::kJsonAndTable,
           .has_fields = false,
           .run = run_doctor}};
}

const Registrar doctor_registrar(doctor_commands);

}  // namespace
}  // namespace ctl
