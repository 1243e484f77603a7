#include "ctl/cli/help.h"

#include <sstream>
#include <vector>

#include "ctl/output/failure.h"
#include "ctl/output/text.h"

namespace ctl {
namespace {

constexpr std::size_t kHelpColumns = 100;
constexpr std::size_t kOptionColumns = 32;
constexpr std::size_t kCommandColumns = 22;

std::vector<std::string> split_at(const std::string& text, char separator) {
  std::istringstream stream(text);
  std::vector<std::string> parts;
  for (std::string part; std::getline(stream, part, separator);) parts.push_back(part);
  return parts;
}

// Appends `text` to `line`, and continues on lines that are indented by `indent`.
std::string wrap_words(std::string line, const std::string& text, std::size_t indent) {
  std::string wrapped;
  for (const std::string& word : split_at(text, ' ')) {
    if (line.size() > indent && line.size() + 1 + word.size() > kHelpColumns) {
      wrapped += line + "\n";
      line.clear();
    }
    line = (line.size() > indent ? line + " " : pad_right(line, indent)) + word;
  }
  return wrapped + line + "\n";
}

std::string usage_line(const CommandPath& path) {
  const Command& command = *path.back();
  if (command.run == nullptr) return full_name(path) + " COMMAND [OPTIONS]";
  return full_name(path) + " [OPTIONS]" + (command.usage.empty() ? "" : " " + command.usage);
}

std::string option_label(const Option& option) {
  std::string label = option.letter != 0 ? std::string{'-', option.letter, ',', ' '} : "";
  return label + "--" + option.name + (option.value.empty() ? "" : " " + option.value);
}

std::string option_help(const Option& option) {
  std::string text = option.help;
  if (!option.choices.empty()) text += ": " + join(option.choices, ", ");
  if (!option.fallback.empty()) text += " (default: " + option.fallback + ")";
  if (!option.variables.empty()) text += " [" + join(option.variables, ", ") + "]";
  return text;
}

std::string options_section(const std::string& title, const std::vector<Option>& options) {
  std::string text;
  for (const Option& option : options) {
    if (option.refusal.empty()) text += wrap_words("  " + option_label(option), option_help(option), kOptionColumns);
  }
  return text.empty() ? "" : "\n" + title + ":\n" + text;
}

std::vector<std::string> example_lines(const Command& command) {
  std::vector<std::string> lines = split_at(command.example, '\n');
  if (!lines.empty()) return lines;
  for (const Command& subcommand : command.subcommands) {
    if (!subcommand.hidden) lines.push_back(example_lines(subcommand).front());
  }
  return lines;
}

std::string roff_line(const std::string& text) {
  std::string line = "\\&";  // so that no line starts with a control character
  for (const char c : text) {
    if (c == '\\') {
      line += "\\e";
    } else if (c == '-') {
      line += "\\-";
    } else if (c == '\'') {
      line += "\\(aq";
    } else {
      line += c;
    }
  }
  return line + "\n";
}

std::string roff_options(const std::vector<Option>& options) {
  std::string text;
  for (const Option& option : options) {
    if (option.refusal.empty()) text += ".TP\n.B\n" + roff_line(option_label(option)) + roff_line(option_help(option));
  }
  return text;
}

std::string roff_commands(const CommandPath& path) {
  const Command& command = *path.back();
  std::string text;
  if (command.run != nullptr) {
    text = ".SS\n" + roff_line(usage_line(path)) + roff_line(command.summary + ".");
    for (const std::string& paragraph : split_at(command.details, '\n')) text += ".PP\n" + roff_line(paragraph);
    text += roff_options(options_of({path.begin() + 1, path.end()})) + ".PP\nExample:\n.RS\n.EX\n";
    for (const std::string& line : example_lines(command)) text += roff_line(line);
    text += ".EE\n.RE\n";
  }
  for (const Command& subcommand : command.subcommands) {
    CommandPath deeper = path;
    deeper.push_back(&subcommand);
    if (!subcommand.hidden) text += roff_commands(deeper);
  }
  return text;
}

}  // namespace

std::string help_text(const CommandPath& path) {
  const Command& command = *path.back();
  std::string text = command.summary + ".\n\nUsage: " + usage_line(path) + "\n";
  if (!command.aliases.empty()) text += "Aliases: " + join(command.aliases, ", ") + "\n";
  for (const std::string& paragraph : split_at(command.details, '\n')) text += "\n" + wrap_words("", paragraph, 0);
  if (!command.subcommands.empty()) text += "\nCommands:\n";
  for (const Command& subcommand : command.subcommands) {
    if (!subcommand.hidden) text += wrap_words("  " + subcommand.name, subcommand.summary, kCommandColumns);
  }
  const bool root = path.size() == 1;
  text += root ? options_section("Global options", command.options)
               : options_section("Options", options_of({path.begin() + 1, path.end()}));
  text += "\nExample:\n";
  for (const std::string& line : example_lines(command)) text += (line.empty() ? "" : "  ") + line + "\n";
  if (!root) return text + "\n\"conclavectl --help\" lists the global options and the exit codes.\n";
  text += "\nExit codes:\n";
  for (const auto& [code, meaning] : kExitMeanings)
    text += wrap_words("  " + std::to_string(static_cast<int>(code)), std::string(meaning), 7);
  return text;
}

std::string manual_page(const Command& root) {
  std::string text =
      ".TH CONCLAVECTL 1 \"\" \"Conclave " CONCLAVE_PROJECT_VERSION "\" \"Conclave Manual\"\n.nh\n.ad l\n";
  text += ".SH NAME\n" + root.name + " \\- " + root.summary + "\n.SH SYNOPSIS\n" + roff_line(usage_line({&root}));
  text += ".SH GLOBAL OPTIONS\nThey may precede or follow the command.\n";
  text += "An option that is not given is read from the first of its environment variables that is set.\n";
  text += roff_options(root.options) + ".SH COMMANDS\n" + roff_commands({&root}) + ".SH EXIT STATUS\n";
  for (const auto& [code, meaning] : kExitMeanings)
    text += ".TP\n.B " + std::to_string(static_cast<int>(code)) + "\n" + roff_line(std::string(meaning));
  return text + ".SH SEE ALSO\n.BR conclave (1)\n";
}

}  // namespace ctl
