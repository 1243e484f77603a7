#include "document/flat_merge.h"

#include <algorithm>
#include <cstdint>
#include <map>
#include <set>
#include <string_view>
#include <utility>

#include "document/overlay.h"

namespace conclave::inline v1::internal::config {
namespace {

using Entry = FlatFile::Entry;

// A part of the merged file: an entry, or the text between two entries.
struct Piece {
  std::string text = {};
  std::string_view name = {};
  bool is_upper = false;
};

// The empty line ends a value whose last line has a continuation.
std::string whole_lines(std::string text) {
  if (text.empty()) return text;
  if (std::string_view(text).substr(0, text.find_last_not_of("\r\n") + 1).ends_with('\\')) return text + "\n\n";
  return text.ends_with('\n') ? text : text + '\n';
}

std::string text_between(const FlatFile& file, std::size_t begin, std::size_t end) {
  return file.text.substr(begin, end - begin);
}

// The names in $NAME and ${NAME}.
std::vector<std::string_view> variables_in(std::string_view text) {
  std::vector<std::string_view> names;
  for (std::size_t at = text.find('$'); at != text.npos; at = text.find('$', at + 1)) {
    const std::string_view rest = text.substr(at + (text.substr(at).starts_with("${") ? 2 : 1));
    const auto end = std::ranges::find_if(rest, [](char c) { return !is_alphanumeric(c) && c != '_'; });
    if (end != rest.begin()) names.emplace_back(rest.begin(), end);
  }
  return names;
}

// The text of `lower` before `end`, with the entries of `upper`.
std::vector<Piece> replace_entries(const FlatFile& lower, std::size_t end, const FlatFile& upper, bool expands) {
  struct Override {
    std::vector<const Entry*> entries;
    const Entry* place = nullptr;  // in `lower`
    bool extends = false;          // as OPTS="$OPTS -v" does
  };
  std::map<std::string_view, Override> overrides;
  for (const Entry& entry : upper.entries) {
    Override& own = overrides[list_name(entry.name)];
    if (expands && own.entries.empty())
      own.extends = std::ranges::count(variables_in(text_between(upper, entry.begin, entry.end)), entry.name) != 0;
    own.entries.push_back(&entry);
  }
  for (const Entry& entry : lower.entries) {
    const auto found = overrides.find(list_name(entry.name));
    if (found != overrides.end() && (found->second.place == nullptr || found->second.extends))
      found->second.place = &entry;
  }

  std::vector<Piece> pieces;
  const auto add_upper = [&](const Entry& entry, const std::string& keyword) {
    const std::size_t begin = keyword.empty() ? entry.begin : entry.name_begin;
    pieces.push_back({whole_lines(keyword + text_between(upper, begin, entry.end)), entry.name, true});
  };
  std::size_t at = 0;
  for (const Entry& entry : lower.entries) {
    if (entry.begin >= end) break;
    pieces.push_back({text_between(lower, at, entry.begin)});
    at = std::min(entry.end + (lower.text.compare(entry.end, 2, "\r\n") == 0 ? 2 : 1), lower.text.size());
    const auto found = overrides.find(list_name(entry.name));
    const Override* const own = found != overrides.end() ? &found->second : nullptr;
    if (own == nullptr || own->extends)
      pieces.push_back({whole_lines(text_between(lower, entry.begin, at)), entry.name});
    if (own == nullptr) continue;
    const std::string keyword = text_between(lower, entry.begin, entry.name_begin);
    if (&entry == own->place) {
      for (const Entry* replacement : own->entries) add_upper(*replacement, keyword);
    } else if (expands && !own->extends && entry.name == own->entries.back()->name) {
      add_upper(*own->entries.back(), keyword);  // each branch of a shell's `if` may assign it
    }
  }
  pieces.push_back({whole_lines(text_between(lower, at, std::min(end, lower.text.size())))});
  for (const Entry& entry : upper.entries) {
    if (overrides.at(list_name(entry.name)).place == nullptr) add_upper(entry, "");
  }
  return pieces;
}

// Whether the first section applies only to some profile.
bool is_conditional(const FlatFile& file) {
  return std::ranges::any_of(file.entries, [&](const Entry& entry) {
    return entry.begin < file.separator &&
           (entry.name.starts_with("spring.config.activate.") || entry.name == "spring.profiles");
  });
}

}  // namespace

Result<std::string> merge_env(const FlatFile& lower, const FlatFile& upper) {
  if (lower.entries.empty()) return whole_lines(lower.text) + upper.text;
  if (upper.statement.line != 0)
    return error_at(upper.statement, "only NAME=value lines can be merged into another file");
  const std::vector<Piece> pieces = replace_entries(lower, lower.text.size(), upper, true);
  std::map<std::string_view, std::size_t> definitions;
  for (std::size_t i = 0; i < pieces.size(); ++i) definitions.emplace(pieces[i].name, i);

  // A depth-first walk writes each definition before the line that needs it.
  enum class State : std::uint8_t { kNew, kVisited, kWritten };
  std::vector<State> states(pieces.size());
  std::string text;
  for (std::size_t next = 0; next < pieces.size(); ++next) {
    for (std::vector<std::size_t> path{next}; !path.empty();) {
      const std::size_t i = path.back();
      if (states[i] != State::kNew) {
        if (std::exchange(states[i], State::kWritten) == State::kVisited) text += pieces[i].text;
        path.pop_back();
        continue;
      }
      states[i] = State::kVisited;
      if (pieces[i].name.empty()) continue;
      for (const std::string_view name : variables_in(pieces[i].text)) {
        const auto found = definitions.find(name);
        if (found == definitions.end() || states[found->second] != State::kNew) continue;
        const Piece& definition = pieces[found->second];
        if (pieces[i].is_upper || definition.is_upper || (i != next && found->second < i))
          path.push_back(found->second);
      }
    }
  }
  return text;
}

Result<std::string> merge_properties(const FlatFile& lower, const FlatFile& upper) {
  if (upper.entries.empty()) return lower.text;
  std::set<std::string_view> names;
  for (const Entry& entry : upper.entries) names.insert(list_name(entry.name));
  const auto competes = [&](const Entry& entry) {
    return entry.begin > lower.separator && names.contains(list_name(entry.name));
  };
  if (upper.separator != std::string::npos || is_conditional(lower) || is_conditional(upper) ||
      std::ranges::any_of(lower.entries, competes)) {
    // Spring ignores a separator that has a comment next to it.
    return whole_lines(lower.text) + "\n#---\n" + whole_lines(upper.text.substr(upper.entries.front().begin));
  }
  std::string text;
  for (const Piece& piece : replace_entries(lower, lower.separator, upper, false)) text += piece.text;
  return text + lower.text.substr(std::min(lower.separator, lower.text.size()));
}

}  // namespace conclave::inline v1::internal::config
