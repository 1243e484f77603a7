// Shell completion. The scripts call the hidden command __complete, so they never get out of date.
#include <algorithm>

#include "ctl/cli/context.h"
#include "ctl/output/failure.h"
#include "ctl/output/text.h"

namespace ctl {
namespace {

constexpr const char* kBashCompletion = R"sh(# bash completion for conclavectl
_conclavectl() {
  local line=${COMP_LINE:0:COMP_POINT} words candidate
  read -ra words <<<"$line"
  [[ $line == *[[:space:]] ]] && words+=("")
  COMPREPLY=()
  while IFS=$'\t' read -r candidate _; do
    COMPREPLY+=("${candidate#*=}")
  done < <("$1" __complete -- "${words[@]:1}" 2>/dev/null)
}
complete -o default -F _conclavectl conclavectl
)sh";

constexpr const char* kZshCompletion = R"sh(#compdef conclavectl
_conclavectl() {
  local -a candidates
  candidates=(${(f)"$(${words[1]} __complete -- "${(@)words[2,CURRENT]}" 2>/dev/null)"})
  candidates=("${(@)candidates/$'\t'/:}")
  if [[ -n $candidates ]]; then _describe conclavectl candidates; else _files; fi
}
if [[ $funcstack[1] == _conclavectl ]]; then _conclavectl "$@"; else compdef _conclavectl conclavectl; fi
)sh";

constexpr const char* kFishCompletion = R"sh(# fish completion for conclavectl
function __conclavectl_candidates
    set -l words (commandline -opc)
    set -l current (commandline -ct)
    set -l candidates ($words[1] __complete -- $words[2..] "$current" 2>/dev/null)
    if set -q candidates[1]
        printf '%s\n' $candidates
    else
        __fish_complete_path "$current"
    end
end
complete -c conclavectl -f -a '(__conclavectl_candidates)'
)sh";

void run_completion(Context&, const Arguments& arguments) {
  const std::string shell = lower_case(arguments.positional[0]);
  if (shell == "bash") return print(kBashCompletion);
  if (shell == "zsh") return print(kZshCompletion);
  if (shell == "fish") return print(kFishCompletion);
  throw Failure(Exit::kBadFeature, "completion for \"" + shell + "\" is not supported; use bash, zsh or fish");
}

bool awaits_value(const Option& option, const std::string& word) {
  return !option.value.empty() && (word == "--" + option.name || word == std::string{'-', option.letter});
}

// Prints "candidate<TAB>description" for the last word. Without candidates, the shell completes file names.
void run_complete(Context&, const Arguments& arguments) {
  const std::vector<std::string>& words = arguments.positional;
  const std::string& current = words.back();
  const auto offer = [&](const std::string& candidate, const std::string& description) {
    if (candidate.starts_with(current)) print_line(candidate + "\t" + description);
  };
  CommandPath path{&command_tree()};
  for (std::size_t i = 0; i + 1 < words.size(); ++i) {
    if (words[i] == "--") return;
    const std::vector<Option> options = options_of(path);
    const auto option = std::ranges::find_if(options, [&](const Option& one) { return awaits_value(one, words[i]); });
    if (option == options.end()) {
      if (const Command* subcommand = path.back()->find(words[i])) path.push_back(subcommand);
    } else if (++i + 1 == words.size()) {
      for (const std::string& choice : option->choices) offer(choice, option->help);
      return;
    }
  }
  for (const Command& subcommand : path.back()->subcommands) {
    if (!subcommand.hidden) offer(subcommand.name, subcommand.summary);
  }
  if (!current.starts_with('-')) return;
  for (const Option& option : options_of(path)) {
    if (option.refusal.empty()) offer("--" + option.name, option.help);
    if (current.find('=') == std::string::npos) continue;
    for (const std::string& choice : option.choices) offer("--" + option.name + "=" + choice, option.help);
  }
}

std::vector<Command> completion_commands() {
  return {{.name = "completion",
           .usage = "bash|zsh|fish",
           .min_arguments = 1,
           .max_arguments = 1,
           .summary = "Print a shell completion script",
           .example = "source <(conclavectl completion bash)\n"
                      "conclavectl completion fish > ~/.config/fish/completions/conclavectl.fish",
           .output = Output::kFixed,
           .run = run_completion},
          {.name = "__complete",
           .usage = "-- WORD...",
           .min_arguments = 1,
           .max_arguments = kAnyNumber,
           .summary = "List the completions of the last word",
           .example = "conclavectl __complete -- lease gr",
           .output = Output::kFixed,
           .hidden = true,
           .run = run_complete}};
}

const Registrar completion_registrar(completion_commands);

}  // namespace
}  // namespace ctl
