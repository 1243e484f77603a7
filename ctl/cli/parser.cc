#include "ctl/cli/parser.h"

#include <algorithm>
#include <cctype>
#include <cstdlib>
#include <map>
#include <numeric>
#include <utility>

#include "ctl/cli/scanner.h"
#include "ctl/output/failure.h"
#include "ctl/output/text.h"

namespace ctl {
namespace {

using OptionValues = std::map<std::string, std::vector<std::string>>;

Failure usage_failure(const CommandPath& path, const std::string& problem) {
  return Failure(Exit::kBadArguments, problem + "; see \"" + full_name(path) + " --help\"");
}

std::size_t edit_distance(const std::string& from, const std::string& to) {
  std::vector<std::size_t> row(to.size() + 1);
  std::iota(row.begin(), row.end(), 0);
  for (const char letter : from) {
    std::size_t diagonal = row[0]++;
    for (std::size_t i = 1; i < row.size(); ++i)
      diagonal =
          std::exchange(row[i], std::min({row[i] + 1, row[i - 1] + 1, diagonal + (letter == to[i - 1] ? 0 : 1)}));
  }
  return row.back();
}

// `known` holds commands or options. Returns nothing if none is close to `word`.
template <class Named>
std::string suggestion(const std::string& word, const std::vector<Named>& known, const std::string& prefix) {
  const auto distance = [&](const Named& one) { return edit_distance(word, prefix + one.name); };
  const auto closest = std::ranges::min_element(known, {}, distance);
  if (word.size() < 4 || closest == known.end() || distance(*closest) > 2) return {};
  return " (did you mean " + prefix + closest->name + "?)";
}

void reject_unknown_option(const CommandPath& path, const std::string& word) {
  if (word.size() < 2 || word[0] != '-' || std::isdigit(static_cast<unsigned char>(word[1])) != 0) return;
  const std::string name = word.substr(0, word.find('='));
  std::string hint = suggestion(name, options_of(path), "--");
  if (hint.empty() && path.back()->usage.find("-- COMMAND") != std::string::npos)
    hint = " (put \"--\" before a command)";
  throw usage_failure(path, "unknown option " + name + hint);
}

Arguments::Setting find_setting(const Option& option, const OptionValues& values) {
  using Source = Arguments::Source;
  if (const auto found = values.find(option.name); found != values.end())
    return {.values = found->second, .source = Source::kCommandLine, .origin = "--" + option.name};
  for (const std::string& variable : option.variables) {
    const char* value = std::getenv(variable.c_str());
    if (value == nullptr || trim(value).empty()) continue;
    return {.values = {value},
            .source = variable.starts_with("CONCLAVE_") ? Source::kConclaveVariable : Source::kEtcdctlVariable,
            .origin = variable};
  }
  return {.values = {option.fallback}, .source = Source::kDefault, .origin = "--" + option.name};
}

void apply_option(const Option& option, const OptionValues& values, Arguments& arguments) {
  Arguments::Setting& setting = arguments.settings[option.name] = find_setting(option, values);
  if (!arguments.given(option.name)) return;
  const bool active = !option.value.empty() || arguments.flag(option.name);
  if (active && !option.refusal.empty())
    throw Failure(Exit::kBadFeature, setting.origin + " is not supported: " + option.refusal);
  if (option.choices.empty()) return;
  std::string& value = setting.values.back();
  const auto choice = std::ranges::find(option.choices, lower_case(trim(value)), lower_case);
  if (choice == option.choices.end()) {
    throw Failure(Exit::kBadFeature,
                  setting.origin + ": \"" + value + "\" is not supported; use one of " + join(option.choices, ", "));
  }
  value = *choice;
}

// Consumes the options and the names of subcommands, and returns the positional arguments.
std::vector<std::string> descend(std::vector<std::string> words, Invocation& invocation, OptionValues& values) {
  CommandPath& path = invocation.path;
  for (;;) {
    const bool group = path.back()->run == nullptr;
    ScannedWords scanned = scan_words(options_of(path), words, group);
    if (!scanned.error.empty()) throw usage_failure(path, scanned.error);
    for (const auto& [name, more] : scanned.values) values[name].insert(values[name].end(), more.begin(), more.end());
    words = std::move(scanned.rest);
    if (!group || words.empty()) return words;
    reject_unknown_option(path, words.front());
    if (const Command* subcommand = path.back()->find(words.front())) {
      path.push_back(subcommand);
      if (!subcommand->refusal.empty())
        throw Failure(Exit::kBadFeature, "\"" + full_name(path) + "\" is not supported: " + subcommand->refusal);
    } else if (words.front() == "help") {
      invocation.help = true;
    } else {
      throw usage_failure(
          path, "unknown command \"" + words.front() + "\"" + suggestion(words.front(), path.back()->subcommands, ""));
    }
    words.erase(words.begin());
  }
}

}  // namespace

Invocation parse_command_line(const Command& root, const std::vector<std::string>& words) {
  Invocation invocation{.path = {&root}, .arguments = {}};
  const CommandPath& path = invocation.path;
  Arguments& arguments = invocation.arguments;
  OptionValues values;
  const auto dashes = std::ranges::find(words, "--");
  arguments.positional = descend({words.begin(), dashes}, invocation, values);
  invocation.help = invocation.help || values.contains("help") || words.empty();
  if (invocation.help) return invocation;

  const Command& command = *path.back();
  if (command.run == nullptr) throw usage_failure(path, "a command is required");
  for (const std::string& word : arguments.positional) reject_unknown_option(path, word);
  if (dashes != words.end()) {
    arguments.dashes = arguments.positional.size();
    arguments.positional.insert(arguments.positional.end(), dashes + 1, words.end());
  }
  for (const Option& option : options_of(path)) apply_option(option, values, arguments);
  const std::size_t count = arguments.positional.size();
  if (count < command.min_arguments || count > command.max_arguments) {
    throw usage_failure(
        path, command.name + (command.usage.empty() ? " takes no arguments" : " takes the arguments " + command.usage));
  }
  return invocation;
}

}  // namespace ctl
