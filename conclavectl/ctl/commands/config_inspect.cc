// The config commands that read: list, status, get, history and diff.
#include <optional>

#include "ctl/commands/config.h"
#include "ctl/commands/config_layers.h"
#include "ctl/commands/config_output.h"
#include "ctl/commands/key_prefixes.h"
#include "ctl/output/failure.h"
#include "ctl/output/text.h"

namespace ctl {
namespace {

constexpr std::size_t kStatusInstancesMax = 20;

Json optional_release_json(const std::optional<conclave::Release>& release) {
  return release ? release_json(*release) : Json();
}

// `version` is a release number, "canary", or "live" for the live keys.
conclave::ConfigMap read_config_version(const conclave::ConfigReleases& releases, const std::string& version,
                                        const std::string& what) {
  const std::string word = lower_case(trim(version));
  if (word != "live" && word != "canary") return releases.get(parse_number(version, what)).or_throw().values;
  const conclave::ReleaseStatus status = releases.status().or_throw();
  if (word == "live") return status.values;
  if (!status.canary) throw Failure(Exit::kError, releases.prefix() + ": no canary is in progress");
  return releases.get(status.canary->release.number).or_throw().values;
}

// A mistyped prefix must not look like one whose keys were all removed.
conclave::ConfigMap read_live_keys(const conclave::ConfigReleases& releases) {
  conclave::ConfigMap values = releases.status().or_throw().values;
  if (values.empty()) throw Failure(Exit::kError, releases.prefix() + " has no keys");
  return values;
}

conclave::ConfigMap read_requested_values(const conclave::ConfigReleases& releases, const Arguments& arguments) {
  if (!arguments.given("overwritten-by"))
    return read_config_version(releases, arguments.given("release") ? arguments.text("release") : "live", "--release");
  if (arguments.given("release"))
    throw Failure(Exit::kBadArguments, "--release and --overwritten-by cannot be combined");
  const std::int64_t number = arguments.integer("overwritten-by");
  conclave::ConfigMap values = releases.overwritten(number).or_throw();
  if (values.empty())
    throw Failure(Exit::kError,
                  releases.prefix() + ": release " + std::to_string(number) + " has saved no overwritten values");
  return values;
}

bool is_config_version(const std::string& text) {
  const std::string word = lower_case(trim(text));
  return word == "live" || word == "canary" || word.find_first_not_of("+-0123456789") == std::string::npos;
}

Json config_status_json(const conclave::ReleaseStatus& status) {
  Json canary;
  if (status.canary) {
    const conclave::CanarySelector& selector = status.canary->selector;
    canary = {{"release", release_json(status.canary->release)},
              {"percent", selector.percent.value_or(100)},
              {"labels", selector.labels},
              {"live_keys_changed", status.canary->live_keys_changed},
              {"adoption", adoption_json(status.canary_adoption)}};
  }
  return {{"prefix", status.prefix},
          {"revision", number(status.revision)},
          {"keys", status.values.size()},
          {"live", optional_release_json(status.live)},
          {"canary", canary},
          {"drift", config_changes_json(status.drift)},
          {"schema", status.schema ? Json{{"document", status.schema->document}} : Json()},
          {"retention", status.retention},
          {"adoption", adoption_json(status.adoption)},
          {"instances", adoption_json(status.instances)}};
}

std::string release_description(const conclave::Release& release) {
  return "release " + std::to_string(release.number) + " by " + release.author + ", " + release_time(release) +
         (release.message.empty() ? "" : ": " + release.message);
}

std::string counts_description(const conclave::AdoptionCounts& counts) {
  if (counts.total == 0) return "none reports adoption";
  std::string text = std::to_string(counts.applied) + " of " + std::to_string(counts.total) + " applied";
  if (counts.rejected != 0) text += ", " + std::to_string(counts.rejected) + " rejected";
  if (counts.pending != 0) text += ", " + std::to_string(counts.pending) + " pending";
  if (counts.drifted != 0) text += ", " + std::to_string(counts.drifted) + " drifted";
  return text;
}

void print_status_row(const std::string& label, const std::string& text) {
  print_line(pad_right(label, 11) + escape(text));
}

void print_status_choice(const std::string& purpose, const std::string& command_line) {
  print_line("  " + pad_right(purpose + ":", 22) + escape(command_line));
}

void explain_canary(const conclave::ReleaseStatus& status, const conclave::CanaryRelease& canary) {
  const std::string number = std::to_string(canary.release.number);
  const conclave::AdoptionCounts& counts = status.canary_adoption;
  std::string verdict = "All selected instances have applied it.";
  if (counts.pending != 0) verdict = "Not all selected instances have applied it yet.";
  if (counts.rejected != 0) verdict = "An instance has rejected it.";
  if (counts.total == 0) verdict = "It selects no reporting instance, so it is untested.";
  print_line("\nRelease " + number + " stays a canary until it is promoted or aborted. " + verdict);
  if (canary.live_keys_changed)
    print_line("The live keys were changed directly after it started; promoting it overwrites that.");
  print_status_choice("Make it live", config_command_line("promote", status.prefix,
                                                          number + (canary.live_keys_changed ? " --force" : "")));
  print_status_choice("Withdraw it", config_command_line("abort", status.prefix, number));
}

void explain_status(const conclave::ReleaseStatus& status) {
  const std::string& prefix = status.prefix;
  if (status.canary) return explain_canary(status, *status.canary);
  if (!status.live) {
    print_line("\nNo release is live.");
    print_status_choice("Publish one", config_command_line("publish", prefix,
                                                           status.values.empty() ? "FILE -m MESSAGE" : "-m MESSAGE"));
  } else if (const std::string number = std::to_string(status.live->number); !status.drift.empty()) {
    print_line("\nThe live keys were changed directly after release " + number + ".");
    print_status_choice("Show the changes", config_command_line("diff", prefix));
    if (!status.values.empty()) print_status_choice("Keep them", config_command_line("publish", prefix, "-m MESSAGE"));
    print_status_choice("Undo them", config_command_line("rollback", prefix, number));
  } else if (status.adoption.rejected != 0) {
    print_line("\nRelease " + number + " is live, but the instances that rejected it keep their previous values.");
    print_status_choice("Find a good release", config_command_line("history", prefix));
    print_status_choice("Return to it", config_command_line("rollback", prefix, "NUMBER"));
  } else if (status.adoption.pending != 0) {
    print_line("\nRelease " + number +
               " is live. Pending instances apply it by themselves; a stopped one is listed "
               "until its lease expires.");
  }
}

void print_status_instances(const conclave::ReleaseStatus& status, bool all) {
  print_status_row("Instances:", counts_description(status.adoption));
  std::size_t count = 0;
  for (const conclave::InstanceAdoption& instance : status.instances) {
    if (!all && (instance.state == conclave::AdoptionState::kApplied || ++count > kStatusInstancesMax)) continue;
    print_status_row("", (instance.canary ? "canary " : "") + adoption_text(instance));
  }
  if (count > kStatusInstancesMax)
    print_status_row("", "and " + std::to_string(count - kStatusInstancesMax) + " more; see --all");
}

}  // namespace

void run_config_list(Context& context, const Arguments& /*arguments*/) {
  const auto cell = [](const std::optional<conclave::Release>& release) {
    return release ? std::to_string(release->number) : "none";
  };
  Table table{.header = {"prefix", "live", "canary"}, .align_left = true};
  Json list = Json::array();
  for (const conclave::ReleasePrefix& one : conclave::ConfigReleases::list(context.client()).or_throw()) {
    if (!one.problem.empty()) warn(one.problem);
    table.rows.push_back({one.prefix, one.problem.empty() ? cell(one.live) : "unreadable", cell(one.canary)});
    list.push_back({{"prefix", one.prefix},
                    {"live", optional_release_json(one.live)},
                    {"canary", optional_release_json(one.canary)},
                    {"problem", one.problem}});
  }
  mention_key_prefixes(context, "/config-releases/v1/", "prefixes");
  context.json() ? print_json(list) : context.show_with_header(table);
}

void run_config_status(Context& context, const Arguments& arguments) {
  const conclave::ReleaseStatus status = open_releases(context, arguments).status().or_throw();
  if (context.json()) return print_json(config_status_json(status));
  print_status_row("Prefix:", status.prefix);
  print_status_row("Keys:", std::to_string(status.values.size()));
  print_status_row("Live:", status.live ? release_description(*status.live) : "no release");
  if (status.canary) {
    print_status_row("Canary:", release_description(status.canary->release));
    print_status_row(
        "", "for " + selector_text(status.canary->selector) + "; " + counts_description(status.canary_adoption));
  }
  std::vector<std::string> drift;
  for (const conclave::ConfigChange& change : status.drift)
    drift.emplace_back(change.name).append(" ").append(to_string(change.kind));
  if (status.live) print_status_row("Drift:", drift.empty() ? "none" : join(drift, ", "));
  if (status.schema)
    print_status_row("Schema:",
                     "for " + (status.schema->document.empty() ? "all keys" : status.schema->document) +
                         (status.schema->coerce ? ", with coercion" : "") +
                         (status.schema->inherits.empty() ? "" : ", over " + join(status.schema->inherits, ", ")));
  print_status_row("Retention:", std::to_string(status.retention));
  print_status_instances(status, arguments.flag("all"));
  explain_status(status);
}

void run_config_get(Context& context, const Arguments& arguments) {
  if (arguments.given("inherits")) return print_layered_config(context, arguments);
  const conclave::ConfigReleases releases = open_releases(context, arguments);
  const conclave::ConfigMap values = read_requested_values(releases, arguments);
  if (arguments.positional.size() == 2) {
    const auto found = values.find(arguments.positional[1]);
    if (found == values.end())
      throw Failure(Exit::kError, releases.prefix() + " has no key \"" + arguments.positional[1] + "\"");
    return context.json() ? print_json(config_value_json(found->second)) : print(found->second);
  }
  if (values.empty()) throw Failure(Exit::kError, releases.prefix() + " has no keys");
  if (context.json()) {
    Json object = Json::object();
    for (const auto& [name, value] : values) object[name] = config_value_json(value);
    return print_json(object);
  }
  for (const auto& [name, value] : values) {
    print_line("==> " + escape(name) + " <==");
    value.ends_with('\n') ? print(value) : print_line(value);
  }
}

void run_config_history(Context& context, const Arguments& arguments) {
  const conclave::ConfigReleases releases = open_releases(context, arguments);
  Table table{.header = {"release", "state", "time", "author", "message"}, .align_left = true};
  Json list = Json::array();
  for (const conclave::Release& release : releases.history().or_throw()) {
    std::string message = release.message;
    const std::string restored = "release " + std::to_string(release.rollback_of.value_or(0));
    if (release.rollback_of && !message.ends_with(restored)) message += " (content of " + restored + ")";
    if (!release.note.empty()) message += " (" + release.note + ")";
    if (release.has_overwritten) message += " (overwrote direct changes)";
    table.rows.push_back({std::to_string(release.number), std::string(to_string(release.state)), release_time(release),
                          release.author, std::string(trim(message))});
    list.push_back(release_json(release));
  }
  if (context.json()) return print_json(list);
  table.rows.empty() ? print_diagnostic(releases.prefix() + " has no releases") : context.show_with_header(table);
}

void run_config_diff(Context& context, const Arguments& arguments) {
  const conclave::ConfigReleases releases = open_releases(context, arguments);
  const std::vector<std::string>& words = arguments.positional;
  std::vector<conclave::ConfigChange> changes;
  if (words.size() == 1) {
    const conclave::ReleaseStatus status = releases.status().or_throw();
    if (!status.live) throw Failure(Exit::kError, releases.prefix() + " has no live release");
    changes = status.drift;
  } else if (words.size() == 2 && !is_config_version(words[1])) {
    const conclave::ConfigMap from = read_live_keys(releases);
    const conclave::ConfigReleases other = open_releases(context, arguments, 1);
    try {
      changes = conclave::diff_config(from, read_live_keys(other));
    } catch (const conclave::Exception& error) {
      explain_config_denial(error.error(), other);
      throw;
    }
  } else {
    const conclave::ConfigMap from = read_config_version(releases, words[1], "FROM");
    changes = conclave::diff_config(from, read_config_version(releases, words.size() == 3 ? words[2] : "live", "TO"));
  }
  if (context.json()) {
    print_json(config_changes_json(changes));
  } else if (changes.empty()) {
    print_diagnostic(words.size() == 1 ? "The live keys match the live release" : "No differences");
  } else {
    print_config_changes(changes);
  }
  if (arguments.flag("exit-code") && !changes.empty()) throw Failure(Exit::kError);
}

}  // namespace ctl
