// Commands are declared as data. The parser, --help, the manual page and shell completion all read the same tree.
#pragma once

#include <cstddef>
#include <cstdint>
#include <limits>
#include <string>
#include <vector>

namespace ctl {

class Arguments;
class Context;

struct Option {
  std::string name = {};   // without dashes
  char letter = 0;         // the short form, if any
  std::string value = {};  // the value's placeholder in the help text. Empty: a flag, which also takes =true or =false
  std::string help = {};
  std::string fallback = {};                // the default value
  std::vector<std::string> choices = {};    // the permitted values; letter case is ignored
  std::vector<std::string> variables = {};  // environment variables, in order of precedence
  std::string refusal = {};                 // if set, the option is hidden, and using it fails with this reason
};

// The values of -w that a command accepts.
enum class Output : std::uint8_t {
  kJson,          // all but table
  kJsonAndTable,  // all
  kFixed,         // all, with the same output
};

inline constexpr std::size_t kAnyNumber = std::numeric_limits<std::size_t>::max();

struct Command {
  std::string name = {};
  std::vector<std::string> aliases = {};
  std::string usage = {};  // the positional arguments: "KEY [VALUE]"
  std::size_t min_arguments = 0;
  std::size_t max_arguments = 0;
  std::string summary = {};          // one line
  std::string details = {};          // further paragraphs
  std::string example = {};          // required, except for a group, which shows those of its subcommands
  std::vector<Option> options = {};  // subcommands inherit them
  Output output = Output::kJson;
  bool has_fields = true;  // false refuses -w fields, also for the subcommands
  bool hidden = false;
  std::string refusal = {};  // if set, the command fails with this advice, whatever its arguments
  void (*run)(Context&, const Arguments&) = nullptr;  // null for a group
  std::vector<Command> subcommands = {};

  const Command* find(const std::string& word) const;  // a subcommand, by name or alias
};

// The commands from the root to a subcommand.
using CommandPath = std::vector<const Command*>;
std::string full_name(const CommandPath& path);           // "conclavectl lease grant"
std::vector<Option> options_of(const CommandPath& path);  // own and inherited

// Adds top-level commands: `const Registrar lease_registrar(lease_commands);` in the file that defines them.
class Registrar {
 public:
  using Declare = std::vector<Command> (*)();
  explicit Registrar(Declare declare) noexcept;
};

// The root, with the global options and all registered commands in alphabetical order.
const Command& command_tree();

}  // namespace ctl
