#include "ctl/cli/command.h"

#include <algorithm>
#include <stdexcept>
#include <utility>

#include "ctl/cli/global_options.h"
#include "ctl/output/text.h"

namespace ctl {
namespace {

std::vector<Registrar::Declare>& registered_declarations() {
  static std::vector<Registrar::Declare> declarations;
  return declarations;
}

void require_examples(const Command& command) {
  if (command.run != nullptr && command.example.empty())
    throw std::logic_error("the command " + command.name + " is declared without an example");
  for (const Command& subcommand : command.subcommands) require_examples(subcommand);
}

Command build_command_tree() {
  Command root{.name = "conclavectl",
               .summary = "Command-line client for Conclave and etcd",
               .example =
                   "conclavectl --endpoints 10.0.0.1:2379,10.0.0.2:2379 put greeting hello\n"
                   "conclavectl get greeting",
               .options = global_options()};
  for (const Registrar::Declare declare : registered_declarations()) {
    for (Command& command : declare()) root.subcommands.push_back(std::move(command));
  }
  std::ranges::sort(root.subcommands, {}, &Command::name);
  require_examples(root);
  return root;
}

}  // namespace

const Command* Command::find(const std::string& word) const {
  for (const Command& subcommand : subcommands) {
    if (subcommand.name == word || std::ranges::count(subcommand.aliases, word) > 0) return &subcommand;
  }
  return nullptr;
}

std::string full_name(const CommandPath& path) {
  std::vector<std::string> names;
  for (const Command* command : path) names.push_back(command->name);
  return join(names, " ");
}

std::vector<Option> options_of(const CommandPath& path) {
  std::vector<Option> options;
  for (const Command* command : path) options.insert(options.end(), command->options.begin(), command->options.end());
  return options;
}

Registrar::Registrar(Declare declare) noexcept { registered_declarations().push_back(declare); }

const Command& command_tree() {
  static const Command root = build_command_tree();
  return root;
}

}  // namespace ctl
