// The config commands that write: publish, rollback, promote, abort, schema set, schema remove and retention.
#include <algorithm>
#include <filesystem>
#include <optional>
#include <utility>

#include "ctl/cli/input.h"
#include "ctl/commands/config.h"
#include "ctl/commands/config_output.h"
#include "ctl/output/failure.h"
#include "ctl/output/text.h"

namespace ctl {
namespace {

constexpr std::size_t kFailedInstancesShownMax = 50;

std::vector<std::string> repeated_option(const Arguments& arguments, const std::string& name) {
  return arguments.given(name) ? arguments.setting(name).values : std::vector<std::string>{};
}

std::pair<std::string, std::string> split_assignment(const std::string& text, const std::string& option) {
  const std::size_t equals = text.find('=');
  const std::string_view name = trim(std::string_view(text).substr(0, equals));
  if (equals == std::string::npos || name.empty())
    throw Failure(Exit::kBadArguments, option + ": \"" + text + "\" is not KEY=VALUE");
  return {std::string(name), text.substr(equals + 1)};
}

std::optional<conclave::CanarySelector> canary_selector(const Arguments& arguments) {
  if (!arguments.given("canary") && !arguments.given("canary-label")) return std::nullopt;
  conclave::CanarySelector selector;
  if (arguments.given("canary")) {
    std::string_view text = trim(arguments.text("canary"));
    if (text.ends_with('%')) text.remove_suffix(1);
    const std::int64_t percent = parse_number(text, "--canary");
    if (percent < 1 || percent > 100) throw Failure(Exit::kBadArguments, "--canary must be from 1 to 100");
    selector.percent = static_cast<int>(percent);
  }
  for (const std::string& label : repeated_option(arguments, "canary-label")) {
    const auto [name, value] = split_assignment(label, "--canary-label");
    if (!selector.labels.emplace(name, trim(value)).second)
      throw Failure(Exit::kBadArguments, "--canary-label: \"" + name + "\" is given twice");
  }
  return selector;
}

conclave::ReleaseOptions release_options(const Arguments& arguments) {
  arguments.forbid_together("dry-run", "wait");
  return {.message = arguments.text("message"),
          .author = arguments.text("author"),
          .canary = canary_selector(arguments),
          .dry_run = arguments.flag("dry-run")};
}

conclave::EditBase edit_base(const Arguments& arguments) {
  if (!arguments.given("based-on")) return {};
  return {.release = arguments.integer("based-on")};
}

// Unset without --wait.
std::optional<std::chrono::milliseconds> wait_timeout(const Arguments& arguments) {
  if (arguments.flag("wait")) return arguments.duration("wait-timeout");
  if (arguments.given("wait-timeout")) throw Failure(Exit::kBadArguments, "--wait-timeout needs --wait");
  return std::nullopt;
}

std::optional<std::int64_t> expected_number(const Arguments& arguments) {
  if (arguments.positional.size() < 2) return std::nullopt;
  return parse_number(arguments.positional[1], "NUMBER");
}

conclave::ConfigEdit read_edit(const Arguments& arguments) {
  const std::string& prefix = arguments.positional[0];
  if (std::error_code ignored; std::filesystem::is_regular_file(prefix, ignored)) {
    throw Failure(Exit::kBadArguments, "the first argument must be the key prefix, but \"" + prefix +
                                           "\" is a file; if it is meant as the prefix, end it with \"/\"");
  }
  conclave::ConfigEdit edit{.replace = arguments.flag("replace"), .based_on = edit_base(arguments)};
  const auto add = [&](const std::string& name, std::string value) {
    if (!edit.set.emplace(name, std::move(value)).second)
      throw Failure(Exit::kBadArguments, "the key \"" + name + "\" is given twice");
  };
  for (std::size_t i = 1; i < arguments.positional.size(); ++i) {
    const std::string& path = arguments.positional[i];
    add(std::filesystem::path(path).filename(), read_file(path, conclave::kReleaseBytesMax));
  }
  for (const std::string& assignment : repeated_option(arguments, "set")) {
    auto [name, value] = split_assignment(assignment, "--set");
    add(name, std::move(value));
  }
  for (const std::string& name : repeated_option(arguments, "remove")) edit.remove.insert(name);
  return edit;
}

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
  return rollout.summary + "; the release stays live";
}

void print_failed_instances(const conclave::Rollout& rollout) {
  std::size_t count = 0;
  for (const conclave::InstanceAdoption& instance : rollout.instances) {
    if (instance.state != conclave::AdoptionState::kApplied && ++count <= kFailedInstancesShownMax)
      print_diagnostic(adoption_text(instance));
  }
  if (count > kFailedInstancesShownMax)
    print_diagnostic("and " + std::to_string(count - kFailedInstancesShownMax) + " more; -w json lists all");
}

// Prints the result of a step, and waits for its adoption if there is a timeout.
void finish_release(Context& context, const conclave::ConfigReleases& releases, const conclave::Released& released,
                    const std::string& headline, std::optional<std::chrono::milliseconds> timeout) {
  Json json = {{"prefix", releases.prefix()},
               {"release", release_json(released.release)},
               {"created", released.created},
               {"changes", config_changes_json(released.changes)}};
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
    print_failed_instances(*rollout);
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
  return parts.empty() ? "no key changed" : join(parts, ", ");
}

std::string publish_headline(const std::string& prefix, const conclave::Released& released,
                             const conclave::ReleaseOptions& options) {
  const std::string name = "release " + std::to_string(released.release.number) + " of " + prefix;
  const bool canary = released.release.state == conclave::ReleaseState::kCanary;
  const std::string audience = options.canary ? selector_text(*options.canary) : "";
  if (!released.created && !canary) return "Nothing to publish: " + name + " is live with this content";
  if (!released.created) return "The canary, " + name + (options.dry_run ? ", would go to " : ", goes to ") + audience;
  return (options.dry_run ? "Would publish " : "Published ") + name + (canary ? " as a canary to " + audience : "") +
         " (" + change_summary(released.changes) + ")";
}

void finish_publication(Context& context, const conclave::ConfigReleases& releases, const conclave::Released& released,
                        const conclave::ReleaseOptions& options, std::optional<std::chrono::milliseconds> timeout) {
  if (options.dry_run && !context.json()) print_config_changes(released.changes);
  finish_release(context, releases, released, publish_headline(releases.prefix(), released, options), timeout);
}

void warn_of_included_drift(const conclave::ReleaseStatus& before, const conclave::ConfigEdit& edit) {
  std::vector<std::string> names;
  for (const conclave::ConfigChange& change : before.drift) {
    if (!edit.replace && !edit.set.contains(change.name) && !edit.remove.contains(change.name))
      names.push_back(change.name);
  }
  if (!names.empty()) warn("the release includes direct changes to these keys: " + join(names, ", "));
}

}  // namespace

void run_config_publish(Context& context, const Arguments& arguments) {
  const conclave::ReleaseOptions options = release_options(arguments);
  const auto timeout = wait_timeout(arguments);
  const conclave::ConfigEdit edit = read_edit(arguments);
  const conclave::ConfigReleases releases = open_releases(context, arguments);
  const conclave::ReleaseStatus before = releases.status().or_throw();
  const conclave::Released released = releases.publish(edit, options).or_throw();
  warn_of_included_drift(before, edit);
  finish_publication(context, releases, released, options, timeout);
}

void run_config_rollback(Context& context, const Arguments& arguments) {
  const conclave::ReleaseOptions options = release_options(arguments);
  const auto timeout = wait_timeout(arguments);
  const std::int64_t number = parse_number(arguments.positional[1], "NUMBER");
  const conclave::ConfigReleases releases = open_releases(context, arguments);
  const auto released = releases.rollback(number, options, edit_base(arguments)).or_throw();
  finish_publication(context, releases, released, options, timeout);
}

void run_config_promote(Context& context, const Arguments& arguments) {
  const auto timeout = wait_timeout(arguments);
  const conclave::ConfigReleases releases = open_releases(context, arguments);
  const auto released = releases.promote(expected_number(arguments), {.force = arguments.flag("force")}).or_throw();
  finish_release(context, releases, released,
                 "Promoted release " + std::to_string(released.release.number) + " of " + releases.prefix() + " (" +
                     change_summary(released.changes) + ")",
                 timeout);
}

void run_config_abort(Context& context, const Arguments& arguments) {
  const conclave::ConfigReleases releases = open_releases(context, arguments);
  const auto release = releases.abort(expected_number(arguments), arguments.text("message")).or_throw();
  if (context.json()) return print_json({{"prefix", releases.prefix()}, {"release", release_json(release)}});
  print_line("Aborted release " + std::to_string(release.number) + " of " + escape(releases.prefix()));
}

void run_config_schema_set(Context& context, const Arguments& arguments) {
  const conclave::ReleaseSchema schema{.document = arguments.text("document"),
                                       .text = read_file(arguments.positional[1], conclave::kReleaseBytesMax)};
  open_releases(context, arguments).set_schema(schema, {.force = arguments.flag("force")}).or_throw();
  print_line("OK");
}

void run_config_schema_remove(Context& context, const Arguments& arguments) {
  const conclave::ConfigReleases releases = open_releases(context, arguments);
  if (!releases.remove_schema().or_throw()) throw Failure(Exit::kError, releases.prefix() + " has no schema");
  print_line("OK");
}

void run_config_retention(Context& context, const Arguments& arguments) {
  open_releases(context, arguments).set_retention(parse_number(arguments.positional[1], "COUNT")).or_throw();
  print_line("OK");
}

}  // namespace ctl
