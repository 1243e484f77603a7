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

// The empty line ends a value whose last line has a continuation.
void end_line(std::string& text) {
  if (!text.empty() && !text.ends_with('\n')) text += '\n';
  if (text.ends_with("\\\n") || text.ends_with("\\\r\n")) text += '\n';
}

std::string whole_lines(std::string text) {
  end_line(text);
  return text;
}

std::string_view text_between(const FlatFile& file, std::size_t begin, std::size_t end) {
  return std::string_view(file.text).substr(begin, end - begin);
}

std::size_t next_line(const FlatFile& file, std::size_t end) {
  return std::min(end + (file.text.compare(end, 2, "\r\n") == 0 ? 2 : 1), file.text.size());
}

// The names in $NAME and ${NAME}.
std::vector<std::string_view> variables_in(std::string_view text) {
  std::vector<std::string_view> names;
  for (std::size_t at = text.find('$'); at != text.npos; at = text.find('$', at + 1)) {
    if (at > 0 && text[at - 1] == '\\' && !text.substr(0, at).ends_with("\\\\")) continue;
    const std::string_view rest = text.substr(at + (text.substr(at).starts_with("${") ? 2 : 1));
    const auto end = std::ranges::find_if(rest, [](char c) { return !is_alphanumeric(c) && c != '_'; });
    if (end != rest.begin()) names.emplace_back(rest.begin(), end);
  }
  return names;
}

ListNames lists_of(const FlatFile& lower, const FlatFile& upper) {
  ListNames lists;
  for (const FlatFile* file : {&lower, &upper}) {
    for (const Entry& entry : file->entries) lists.add(entry.name);
  }
  return lists;
}

// What a merge knows of one name. Offsets are those of the lower file.
struct Setting {
  const Entry* first = nullptr;  // in the lower file
  bool overridden = false;
  bool extended = false;                      // the upper file uses the lower value, as OPTS="$OPTS -v" does
  bool needed = false;                        // the upper file uses its own value
  std::size_t first_use = std::string::npos;  // of its last value, or of any if that is replaced
  std::size_t defined_at = 0;                 // from here on, it has its latest value
  std::size_t last_read_at = 0;               // by the upper file

  bool replaced() const { return overridden && !extended; }
};

enum class Variables : std::uint8_t {
  kNone,
  kInPlace,
  kHoisted,  // a variable that the upper file sets and then uses comes as early as it can
};

// Inserts the entries of `upper` before the offset `end`. No line of `lower` moves.
Result<std::string> replace_entries(const FlatFile& lower, std::size_t end, const FlatFile& upper,
                                    Variables variables) {
  const ListNames lists = lists_of(lower, upper);
  std::map<std::string_view, Setting> settings;
  const auto setting_of = [&](const Entry& entry) -> Setting& { return settings[lists.whole(entry.name)]; };
  const auto uses = [&](const FlatFile& file, const Entry& entry) {
    if (variables == Variables::kNone) return std::vector<std::string_view>();
    auto names = variables_in(text_between(file, entry.begin, entry.end - entry.literal_size));
    if (entry.appends) names.push_back(entry.name);
    return names;
  };
  for (const Entry& entry : upper.entries) {
    for (const std::string_view name : uses(upper, entry)) {
      Setting& used = settings[name];
      (used.overridden ? used.needed : used.extended) = true;
    }
    setting_of(entry).overridden = true;
  }
  std::multimap<std::size_t, const Entry*> insertions;
  for (const Entry& entry : lower.entries) {
    Setting& own = setting_of(entry);
    if (own.first == nullptr) own.first = &entry;
    if (own.replaced()) continue;
    own.defined_at = next_line(lower, entry.end);
    for (const std::string_view name : uses(lower, entry))
      settings[name].first_use = std::min(settings[name].first_use, entry.begin);
    own.first_use = std::string::npos;
  }
  const bool keeps_upper = upper.kept_line != 0;
  const std::size_t kept_end = lower.kept_line != 0 ? next_line(lower, lower.kept_end) : 0;
  const std::size_t start =
      keeps_upper || lower.entries.empty() ? end : std::max(lower.entries.front().begin, kept_end);
  for (const Entry& entry : upper.entries) {
    Setting& own = setting_of(entry);
    const bool in_place = own.first != nullptr && !own.extended && !(own.needed && variables == Variables::kHoisted);
    const std::size_t place = in_place ? own.first->begin : own.first != nullptr || own.needed ? 0 : end;
    std::size_t at =
        std::max({std::min({place, own.first_use, end}), std::min(start, end), own.defined_at, own.last_read_at});
    const auto used = uses(upper, entry);
    for (const std::string_view name : used) at = std::max(at, settings[name].defined_at);
    if (at > own.first_use) {
      std::string cause =
          own.last_read_at > own.first_use ? "an earlier line uses its lower value" : "it needs a later variable";
      if (start > own.first_use) {
        cause = "line " + std::to_string((keeps_upper ? upper : lower).kept_line) + " of the " +
                (keeps_upper ? "upper" : "lower") +
                " file has a shell command or two assignments, or follows a backslash";
      }
      return error_at({.origin = upper.statement.origin},
                      printable(entry.name) + " cannot be set before its use in line " +
                          std::to_string(PositionFinder(lower.text).at(own.first_use).line) +
                          " of the lower file, because " + cause);
    }
    own.defined_at = at;
    for (const std::string_view name : used) settings[name].last_read_at = std::max(settings[name].last_read_at, at);
    insertions.emplace(at, &entry);
  }
  if (keeps_upper) return whole_lines(lower.text.substr(0, end)) + whole_lines(upper.text) + lower.text.substr(end);

  std::string text;
  std::size_t copied = 0;
  auto next = insertions.begin();
  const auto copy_until = [&](std::size_t offset) {
    for (; next != insertions.end() && next->first <= offset; ++next) {
      if (next->first > copied) text += text_between(lower, copied, next->first);
      copied = std::max(copied, next->first);
      const Entry& entry = *next->second;
      const Entry* const first = setting_of(entry).first;
      const Entry& keyword = first != nullptr && first->begin != first->name_begin ? *first : entry;
      if (copied == lower.text.size() || text.ends_with('\n')) end_line(text);
      text += text_between(&keyword == first ? lower : upper, keyword.begin, keyword.name_begin);
      text += text_between(upper, entry.name_begin, entry.end);
      end_line(text);
    }
    text += text_between(lower, copied, offset);
  };
  for (const Entry& entry : lower.entries) {
    if (entry.begin < kept_end || !setting_of(entry).replaced()) continue;
    copy_until(entry.begin);
    text.erase(text.find_last_not_of(" \t") + 1);  // its indentation
    copied = next_line(lower, entry.end);
  }
  copy_until(lower.text.size());
  return text;
}

// Whether the first section applies only to some profile.
bool is_conditional(const FlatFile& file) {
  return std::ranges::any_of(file.entries, [&](const Entry& entry) {
    return entry.begin < file.separator && is_profile_condition(entry.name);
  });
}

}  // namespace

Result<std::string> merge_env(const FlatFile& lower, const FlatFile& upper) {
  if (lower.entries.empty()) return whole_lines(lower.text) + upper.text;
  if (upper.statement.line != 0)
    return error_at(upper.statement, "only NAME=value lines can be merged into another file");
  const std::size_t end =
      lower.kept_end > lower.separator ? lower.text.size() : std::min(lower.separator, lower.text.size());
  auto text = replace_entries(lower, end, upper, Variables::kInPlace);
  return text ? std::move(text) : replace_entries(lower, end, upper, Variables::kHoisted);
}

Result<std::string> merge_properties(const FlatFile& lower, const FlatFile& upper) {
  if (upper.entries.empty()) return lower.text;
  const ListNames lists = lists_of(lower, upper);
  std::set<std::string_view> names;
  for (const Entry& entry : upper.entries) names.insert(lists.whole(entry.name));
  const auto competes = [&](const Entry& entry) {
    return entry.begin > lower.separator && names.contains(lists.whole(entry.name));
  };
  if (upper.separator != std::string::npos || is_conditional(lower) || is_conditional(upper) ||
      std::ranges::any_of(lower.entries, competes)) {
    // Spring ignores a separator that has a comment next to it.
    return whole_lines(lower.text) + "\n#---\n" + whole_lines(upper.text.substr(upper.entries.front().begin));
  }
  return replace_entries(lower, std::min(lower.separator, lower.text.size()), upper, Variables::kNone);
}

}  // namespace conclave::inline v1::internal::config
