// The config commands that write: publish, rollback, promote, abort and retention.
#include <algorithm>
#include <filesystem>
#include <optional>
#include <utility>

#include "ctl/cli/age_options.h"
#include "ctl/cli/input.h"
#include "ctl/commands/config.h"
#include "ctl/commands/config_files.h"
#include "ctl/commands/config_output.h"
#include "ctl/commands/config_result.h"
#include "ctl/output/failure.h"
#include "ctl/output/text.h"

namespace ctl {
namespace {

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

// A secret without its KEY would otherwise be quoted. In base64, it would even pass for a KEY with the value "=".
void check_secret_assignment(const std::string& text, bool may_be_empty) {
  const std::size_t equals = text.find('=');
  if (equals == std::string::npos || trim(text.substr(0, equals)).empty() ||
      (!may_be_empty && text.find_first_not_of('=', equals) == std::string::npos))
    throw Failure(Exit::kBadArguments,
                  "--set: expected KEY=VALUE with a value; the argument may be secret and is not shown");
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
          .dry_run = arguments.flag("dry-run"),
          .force = arguments.flag("force")};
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

std::vector<ConfigArgument> read_config_arguments(const Arguments& arguments) {
  const std::string& prefix = arguments.positional[0];
  if (std::error_code ignored; std::filesystem::is_regular_file(prefix, ignored)) {
    throw Failure(Exit::kBadArguments, "the first argument must be the key prefix, but \"" + prefix +
                                           "\" is a file; if it is meant as the prefix, end it with \"/\"");
  }
  std::vector<ConfigArgument> given;
  for (std::size_t i = 1; i < arguments.positional.size(); ++i) {
    const std::string& text = arguments.positional[i];
    if (std::error_code ignored; arguments.given("encrypt-to") && !std::filesystem::exists(text, ignored) &&
                                 !std::filesystem::exists(text.substr(text.find('=') + 1), ignored)) {
      throw Failure(Exit::kIo, "cannot find PATH number " + std::to_string(i) +
                                   ", which may be secret and is not shown; a value needs --set KEY=VALUE, in quotes");
    }
    given.push_back(read_config_argument(text));
  }
  return given;
}

conclave::ConfigEdit read_edit(const Arguments& arguments, const std::vector<ConfigArgument>& given) {
  conclave::ConfigEdit edit{.replace = arguments.flag("replace"),
                            .based_on = edit_base(arguments),
                            .check_syntax = !arguments.flag("no-validate"),
                            .encrypt_to = read_recipients(repeated_option(arguments, "encrypt-to"), "--encrypt-to")};
  const auto add = [&](const std::string& name, std::string value) {
    if (!edit.set.emplace(name, std::move(value)).second)
      throw Failure(Exit::kBadArguments, "the key \"" + name + "\" is given twice; NAME=FILE gives a file another key");
  };
  for (const ConfigArgument& argument : given) {
    for (const ConfigFile& file : argument.files) add(file.name, file.bytes);
  }
  for (const std::string& assignment : repeated_option(arguments, "set")) {
    if (!edit.encrypt_to.empty()) check_secret_assignment(assignment, !edit.check_syntax);
    auto [name, value] = split_assignment(assignment, "--set");
    add(name, std::move(value));
  }
  for (const std::string& name : repeated_option(arguments, "remove")) edit.remove.insert(name);
  return edit;
}

// Names --no-validate only where it would help, and never where it would publish a secret in plain text.
conclave::Released publish_or_explain(const conclave::ConfigReleases& releases, conclave::ConfigEdit edit,
                                      conclave::ReleaseOptions options, const conclave::ReleaseStatus& before) {
  auto released = releases.publish(edit, options);
  if (!released && released.error().code == conclave::Code::kFailedPrecondition && before.canary && options.canary &&
      !edit.encrypt_to.empty()) {
    released.error().message +=
        " (encryption yields new content each time; to widen the canary, pass the new --canary or --canary-label to: " +
        config_command_line("rollback", before.prefix, std::to_string(before.canary->release.number)) + ")";
  }
  if (!released && released.error().code == conclave::Code::kInvalidArgument && edit.check_syntax) {
    const auto strict = releases.check(edit);
    edit.check_syntax = false;
    options.dry_run = true;
    const auto concerns_secret = [&](const conclave::ConfigProblem& problem) {
      return conclave::name_without_age(problem.name).has_value();
    };
    if (strict && !strict->problems.empty() && std::ranges::none_of(strict->problems, concerns_secret) &&
        releases.publish(edit, options))
      released.error().message += " (to publish a template or another dialect, pass --no-validate)";
  }
  return std::move(released).or_throw();
}

void warn_of_included_drift(const conclave::ReleaseStatus& before, const conclave::ConfigEdit& edit) {
  const std::set<std::string> named = named_keys(edit);
  std::vector<std::string> names;
  for (const conclave::ConfigChange& change : before.drift) {
    const bool replaced = edit.replace && (edit.encrypt_to.empty() || conclave::is_encrypted(change));
    if (!replaced && !named.contains(change.name)) names.push_back(change.name + (change.after ? "" : " (removed)"));
  }
  if (!names.empty()) warn("the release includes direct changes to these keys: " + join(names, ", "));
}

}  // namespace

void run_config_publish(Context& context, const Arguments& arguments) {
  const conclave::ReleaseOptions options = release_options(arguments);
  const auto timeout = wait_timeout(arguments);
  const std::vector<ConfigArgument> given = read_config_arguments(arguments);
  const conclave::ConfigEdit edit = read_edit(arguments, given);
  const conclave::ConfigReleases releases = open_releases(context, arguments);
  const conclave::ReleaseStatus before = releases.status().or_throw();
  for (const ConfigArgument& argument : given) check_missed_keys(argument, edit, before);
  const conclave::Released released = publish_or_explain(releases, edit, options, before);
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
  finish_promotion(context, releases, released, timeout);
}

void run_config_abort(Context& context, const Arguments& arguments) {
  const conclave::ConfigReleases releases = open_releases(context, arguments);
  const auto release = releases.abort(expected_number(arguments), arguments.text("message")).or_throw();
  if (context.json()) return print_json({{"prefix", releases.prefix()}, {"release", release_json(release)}});
  print_line("Aborted release " + std::to_string(release.number) + " of " + escape(releases.prefix()));
}

void run_config_retention(Context& context, const Arguments& arguments) {
  open_releases(context, arguments).set_retention(parse_number(arguments.positional[1], "COUNT")).or_throw();
  print_line("OK");
}

}  // namespace ctl
