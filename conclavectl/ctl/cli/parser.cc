#include "ctl/cli/parser.h"

#include <algorithm>
#include <cctype>
#include <cstdlib>
#include <map>
#include <numeric>
#include <span>
#include <utility>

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

// If the first word is a known option, moves it and its value to `values`. The forms are those of etcdctl:
// --name VALUE, --name=VALUE, -n VALUE, -nVALUE and -n=VALUE. A flag has a value only after "=", and -ab is -a -b.
bool take_option(const CommandPath& path, const std::vector<Option>& options, std::span<std::string>& words,
                 OptionValues& values) {
  std::string& word = words.front();
  const std::string name = word.substr(0, word.starts_with("--") ? word.find('=') : 2);
  const auto option = std::ranges::find_if(options, [&name](const Option& one) {
    return name == "--" + one.name || (one.letter != 0 && name == std::string{'-', one.letter});
  });
  if (option == options.end()) return false;
  const bool is_flag = option->value.empty();
  std::string value = word.substr(name.size());
  if (is_flag && value == "=") throw usage_failure(path, name + "= has an empty value; expected true or false");
  if (value.starts_with('=')) {
    value.erase(0, 1);
  } else if (is_flag && !value.empty()) {
    // A word such as -hello is not a group of flags, and must not pass for a request for help.
    if (option->name == "help" || !std::ranges::contains(options, value.front(), &Option::letter)) return false;
    word = "-" + value;
    values[option->name].emplace_back("true");
    return true;
  } else if (is_flag) {
    value = "true";
  } else if (value.empty()) {
    if (words.size() == 1) throw usage_failure(path, name + " needs a value: " + option->value);
    words = words.subspan(1);
    value = words.front();
  }
  values[option->name].push_back(std::move(value));
  words = words.subspan(1);
  return true;
}

// Consumes the options and the names of subcommands, and returns the positional arguments.
std::vector<std::string> descend(std::vector<std::string> all, Invocation& invocation, OptionValues& values) {
  CommandPath& path = invocation.path;
  std::vector<Option> options = options_of(path);
  std::vector<std::string> positional;
  for (std::span words(all); !words.empty();) {
    if (take_option(path, options, words, values)) continue;
    std::string& word = words.front();
    words = words.subspan(1);
    if (path.back()->run != nullptr) {
      positional.push_back(std::move(word));
      continue;
    }
    reject_unknown_option(path, word);
    if (const Command* subcommand = path.back()->find(word)) {
      path.push_back(subcommand);
      options = options_of(path);
      if (!subcommand->refusal.empty())
        throw Failure(Exit::kBadFeature, "\"" + full_name(path) + "\" is not supported: " + subcommand->refusal);
    } else if (word == "help") {
      invocation.help = true;
    } else {
      throw usage_failure(path, "unknown command \"" + word + "\"" + suggestion(word, path.back()->subcommands, ""));
    }
  }
  return positional;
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
