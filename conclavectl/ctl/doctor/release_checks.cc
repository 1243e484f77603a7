#include <chrono>
#include <string>

#include "conclave/config_releases.h"
#include "ctl/doctor/checks.h"
#include "ctl/output/failure.h"

namespace ctl {
namespace {

constexpr std::chrono::seconds kReleaseCheckTimeMax{10};

// Reports name only the newest rejection, so an instance that rejects a canary does not count.
void add_release_rejections(const conclave::ReleaseStatus& status, Findings& findings) {
  std::size_t count = 0;
  std::string example;
  for (const conclave::InstanceAdoption& instance : status.instances) {
    if (instance.state != conclave::AdoptionState::kRejected || instance.canary) continue;
    if (count++ == 0) example = instance.id + ": " + instance.reason;
  }
  if (count == 0) return;
  const std::string subject =
      status.live && status.drift.empty() ? "release " + std::to_string(status.live->number) : "the live keys";
  findings.push_back(
      {Severity::kWarning,
       std::to_string(count) + " of " + std::to_string(status.instances.size()) + " instances of " + status.prefix +
           " reject " + subject + " (" + example + ")",
       "They keep older values, and may fail to restart. Publish a correction, or use conclavectl config rollback."});
}

}  // namespace

Findings check_releases(const conclave::Client& client) {
  const auto deadline = std::chrono::steady_clock::now() + kReleaseCheckTimeMax;
  const auto rest = [deadline] {
    return conclave::CallOptions{
        .timeout = std::chrono::ceil<std::chrono::milliseconds>(deadline - std::chrono::steady_clock::now())};
  };
  Findings findings;
  const auto add_failure = [&findings](const std::string& subject, const conclave::Error& error) {
    if (error.code != conclave::Code::kPermissionDenied)
      findings.push_back({Severity::kUnknown, subject + " could not be checked: " + describe(error)});
  };
  const auto prefixes = conclave::ConfigReleases::list(client, rest());
  if (!prefixes) {
    add_failure("the releases", prefixes.error());
    return findings;
  }
  for (const conclave::ReleasePrefix& listed : *prefixes) {
    const auto releases = conclave::ConfigReleases::open(client, listed.prefix);
    const conclave::Result<conclave::ReleaseStatus> status =
        releases ? releases->status(rest()) : conclave::fail(releases.error());
    if (status) {
      add_release_rejections(*status, findings);
    } else if (std::chrono::steady_clock::now() < deadline) {
      add_failure(listed.prefix, status.error());
    } else {
      add_failure(listed.prefix + " and the later prefixes", status.error());
      break;
    }
  }
  return findings;
}

}  // namespace ctl
