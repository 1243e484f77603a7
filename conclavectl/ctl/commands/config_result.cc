#include "ctl/commands/config_result.h"

#include <algorithm>

#include "ctl/commands/config_output.h"
#include "ctl/output/failure.h"
#include "ctl/output/text.h"

namespace ctl {
namespace {

constexpr std::size_t kFailedInstancesShownMax = 50;

std::string canary_advice(const std::string& prefix, const conclave::Release& release) {
  const std::string number = std::to_string(release.number);
  return "run \"" + config_command_line("promote", prefix, number) + "\" or \"" +
         config_command_line("abort", prefix, number) + "\"";
}

std::string rollout_failure(const std::string& prefix, const conclave::Release& release,
                            const conclave::Rollout& rollout) {
  if (rollout.aborted || rollout.outcome == conclave::RolloutOutcome::kSuperseded) return rollout.summary;
  if (release.state == conclave::ReleaseState::kCanary)
    return rollout.summary + "; to end the canary, " + canary_advice(prefix, release);
  return rollout.summary + (rollout.outcome == conclave::RolloutOutcome::kFailed ? "" : "; the release stays live");
}

void print_failed_instances(const std::vector<conclave::InstanceAdoption>& instances) {
  std::size_t count = 0;
  for (const conclave::InstanceAdoption& instance : instances) {
    if (instance.state != conclave::AdoptionState::kApplied && ++count <= kFailedInstancesShownMax)
      print_diagnostic(adoption_text(instance));
  }
  if (count > kFailedInstancesShownMax)
    print_diagnostic("and " + std::to_string(count - kFailedInstancesShownMax) + " more; -w json lists all");
}

void print_release_warnings(const std::string& prefix, const conclave::Released& released) {
  for (const conclave::ConfigProblem& warning : released.warnings) warn(to_string(warning));
  const std::string number = std::to_string(released.release.number);
  if (!released.overwritten.empty()) {
    warn((released.release.state == conclave::ReleaseState::kCanary ? "promoting release " : "release ") + number +
         " overwrites direct changes to these keys: " + join(released.overwritten, ", ") +
         (released.release.has_overwritten
              ? "; to print their values, run: " + config_command_line("get", prefix, "--overwritten-by " + number)
              : ""));
  }
}

// Prints the result of a step, and waits for its adoption if there is a timeout.
void finish_release(Context& context, const conclave::ConfigReleases& releases, const conclave::Released& released,
                    const std::string& headline, std::optional<std::chrono::milliseconds> timeout) {
  print_release_warnings(releases.prefix(), released);
  Json json = {{"prefix", releases.prefix()},
               {"release", release_json(released.release)},
               {"created", released.created},
               {"changes", config_changes_json(released.changes)},
               {"overwritten", released.overwritten}};
  if (!timeout) return context.json() ? print_json(json) : print_line(escape(headline));
  const std::stop_token stop = context.stop();
  if (!context.json()) print_line(escape(headline));
  flush_output();
  const auto rollout = releases.wait(released, {.timeout = *timeout, .stop = stop});
  if (rollout) {
    json["rollout"] = {{"outcome", to_string(rollout->outcome)},
                       {"summary", rollout->summary},
                       {"aborted", rollout->aborted},
                       {"adoption", adoption_json(rollout->counts)},
                       {"instances", adoption_json(rollout->instances)}};
  }
  if (context.json()) print_json(json);
  flush_output();
  if (!rollout) {
    throw Failure(stop.stop_requested() ? Exit::kInterrupted : Exit::kError,
                  "release " + std::to_string(released.release.number) +
                      " is stored, but waiting for its adoption failed: " + describe(rollout.error()) + "; see \"" +
                      config_command_line("status", releases.prefix()) + "\"");
  }
  if (rollout->outcome != conclave::RolloutOutcome::kApplied) {
    print_failed_instances(rollout->instances);
    throw Failure(Exit::kError, rollout_failure(releases.prefix(), released.release, *rollout));
  }
  if (!context.json()) print_line(rollout->summary);
}

std::string change_summary(const std::vector<conclave::ConfigChange>& changes) {
  std::vector<std::string> parts;
  for (const auto kind :
       {conclave::ChangeKind::kAdded, conclave::ChangeKind::kChanged, conclave::ChangeKind::kRemoved}) {
    if (const auto count = std::ranges::count(changes, kind, &conclave::ConfigChange::kind); count != 0)
      parts.push_back(std::to_string(count) + " " + std::string(to_string(kind)));
  }
  const auto encrypted =
      std::ranges::count_if(changes, [](const auto& change) { return conclave::is_encrypted(change); });
  if (encrypted != 0) parts.back() += "; " + std::to_string(encrypted) + " encrypted";
  return parts.empty() ? "no key changed" : join(parts, ", ");
}

std::string publish_headline(const std::string& prefix, const conclave::Released& released,
                             const conclave::ReleaseOptions& options) {
  const std::string name = "release " + std::to_string(released.release.number) + " of " + prefix;
  const bool canary = released.release.state == conclave::ReleaseState::kCanary;
  const std::string audience = options.canary ? selector_text(*options.canary) : "";
  if (!released.created && !canary) return "Nothing to publish: " + name + " is already live with this content";
  if (!released.created) return "The canary, " + name + (options.dry_run ? ", would go to " : ", goes to ") + audience;
  return (options.dry_run ? "Would publish " : "Published ") + name + (canary ? " as a canary to " + audience : "") +
         " (" + change_summary(released.changes) + ")";
}

}  // namespace

void finish_publication(Context& context, const conclave::ConfigReleases& releases, const conclave::Released& released,
                        const conclave::ReleaseOptions& options, std::optional<std::chrono::milliseconds> timeout) {
  if (options.dry_run && !context.json()) print_config_changes(released.changes);
  finish_release(context, releases, released, publish_headline(releases.prefix(), released, options), timeout);
  if (timeout || released.created || released.release.state != conclave::ReleaseState::kLive) return;
  // Repeating a command that has failed must not succeed only because its content has stayed live.
  const conclave::ReleaseStatus status = releases.status().or_throw();
  if (status.adoption.rejected == status.canary_adoption.rejected) return;
  flush_output();
  print_failed_instances(status.instances);
  throw Failure(Exit::kError, "instances reject release " + std::to_string(released.release.number));
}

void finish_promotion(Context& context, const conclave::ConfigReleases& releases, const conclave::Released& released,
                      std::optional<std::chrono::milliseconds> timeout) {
  finish_release(context, releases, released,
                 "Promoted release " + std::to_string(released.release.number) + " of " + releases.prefix() + " (" +
                     change_summary(released.changes) + ")",
                 timeout);
}

}  // namespace ctl
