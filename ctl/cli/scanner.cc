#include "ctl/cli/scanner.h"

#include <CLI/CLI.hpp>
#include <algorithm>

namespace ctl {
namespace {

// CLI11 would take the value of "--name=" from the next word, and read "-w=json" as "=json".
std::vector<std::string> detach_values(const std::vector<Option>& options, const std::vector<std::string>& words) {
  std::vector<std::string> detached;
  bool is_value = false;
  for (const std::string& word : words) {
    const std::size_t equals = word.find('=');
    const std::string name = word.substr(0, equals);
    const auto option = std::ranges::find_if(options, [&](const Option& one) {
      return name == "--" + one.name || (one.letter != 0 && name == std::string{'-', one.letter});
    });
    const bool takes_value = !is_value && option != options.end() && !option->value.empty();
    if (takes_value && equals != std::string::npos) {
      detached.push_back(name);
      detached.push_back(word.substr(equals + 1));
    } else {
      detached.push_back(word);
    }
    is_value = takes_value && equals == std::string::npos;
  }
  return detached;
}

}  // namespace

// Subcommands and positional arguments are not declared to CLI11, because it would interpret users' data: it splits
// "[1,2]" into two values, and takes "++" or a key named like a command for syntax.
ScannedWords scan_words(const std::vector<Option>& options, const std::vector<std::string>& words,
                        bool stop_at_positional) {
  CLI::App app;
  app.set_help_flag();
  app.allow_extras();
  app.prefix_command(stop_at_positional);
  for (const Option& option : options) {
    std::string names = "--" + option.name;
    if (option.letter != 0) names += std::string{',', '-', option.letter};
    CLI::Option* added = option.value.empty() ? app.add_flag(names) : app.add_option(names);
    added->multi_option_policy(CLI::MultiOptionPolicy::TakeAll);
  }
  ScannedWords scanned;
  std::vector<std::string> reversed = detach_values(options, words);
  std::ranges::reverse(reversed);
  try {
    app.parse(reversed);
  } catch (const CLI::ParseError& error) {
    scanned.error = error.what();
    return scanned;
  }
  for (const Option& option : options) {
    const auto& values = app.get_option("--" + option.name)->results();
    if (values.empty()) continue;
    scanned.values[option.name] = values;
    // CLI11 reads "--yes=$UNSET" as true.
    if (option.value.empty() && std::ranges::contains(words, "--" + option.name + "="))
      scanned.error = "--" + option.name + "= has an empty value; expected true or false";
  }
  scanned.rest = app.remaining();
  return scanned;
}

}  // namespace ctl
