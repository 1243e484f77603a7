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
    const bool braces = text.substr(at).starts_with("${");  // python-dotenv expands these after a backslash too
    if (!braces && text.substr(0, at).ends_with('\\') && !text.substr(0, at).ends_with("\\\\")) continue;
    const std::string_view rest = text.substr(at + (braces ? 2 : 1));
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
  std::size_t first_use = std::string::npos;  // of its last value, or of any if that is replaced
  std::size_t defined_at = 0;                 // from here on, it has its latest value
  std::size_t last_read_at = 0;               // by the upper file
  std::size_t wanted_at = std::string::npos;  // the place of the first upper entry that uses it
  std::size_t needed_at = std::string::npos;  // the last place that is possible for that entry

  bool replaced() const { return overridden && !extended; }
};

enum class Variables : std::uint8_t { kNone, kExpanded };

using Insertions = std::multimap<std::size_t, const Entry*>;  // by their offset in the lower file

// Inserts the entries of `upper` before the separator of `lower`. No line of `lower` moves.
class FlatMerge {
 public:
  FlatMerge(const FlatFile& lower, const FlatFile& upper, Variables variables)
      : lower_(lower),
        upper_(upper),
        end_(std::min(lower.separator, lower.text.size())),
        start_(end_),
        variables_(variables),
        lists_(lists_of(lower, upper)) {}

  Result<std::string> run() {
    for (const Entry& entry : upper_.entries) note_upper(entry);
    for (const Entry& entry : lower_.entries) note_lower(entry);
    std::vector<std::size_t> wanted(upper_.entries.size());
    for (std::size_t i = wanted.size(); i-- > 0;) wanted[i] = best_place(upper_.entries[i]);
    Insertions insertions;
    for (std::size_t i = 0; i < wanted.size(); ++i) {
      const Entry& entry = upper_.entries[i];
      const auto at = place(entry, wanted[i]);
      if (!at) return fail(at.error());
      insertions.emplace(*at, &entry);
    }
    return write(insertions);
  }

 private:
  Setting& setting_of(const Entry& entry) { return settings_[lists_.whole(entry.name)]; }

  std::vector<Setting*> assigned_by(const Entry& entry) {
    std::vector<Setting*> assigned{&setting_of(entry)};
    for (const std::string& name : entry.further_names) assigned.push_back(&settings_[name]);
    return assigned;
  }

  std::vector<Setting*> used_by(const FlatFile& file, const Entry& entry) {
    std::vector<Setting*> used;
    if (variables_ == Variables::kNone) return used;
    for (const std::string_view name : variables_in(text_between(file, entry.begin, entry.end - entry.literal_size)))
      used.push_back(&settings_[name]);
    if (entry.appends) used.push_back(&setting_of(entry));
    return used;
  }

  bool is_replaced(const Entry& entry) { return entry.further_names.empty() && setting_of(entry).replaced(); }

  void note_upper(const Entry& entry) {
    for (Setting* used : used_by(upper_, entry)) used->extended |= !used->overridden;
    setting_of(entry).overridden = true;
    for (const std::string& name : entry.further_names) settings_[name].extended = true;
  }

  void note_lower(const Entry& entry) {
    const std::vector<Setting*> used = used_by(lower_, entry);
    const bool is_command = variables_ != Variables::kNone && entry.name.empty();
    if (is_command && entry.begin < end_) commands_end_ = next_line(lower_, entry.end);
    // A shell may skip any line of a file with conditions, so only its end is certain to take effect.
    if (!lower_.has_conditions && (!is_command || !used.empty())) start_ = std::min(start_, entry.begin);
    Setting& own = setting_of(entry);
    if (own.first == nullptr) own.first = &entry;
    if (is_replaced(entry)) return;
    for (Setting* one : used) one->first_use = std::min(one->first_use, entry.begin);
    for (Setting* one : assigned_by(entry)) one->defined_at = next_line(lower_, entry.end);
    if (entry.further_names.empty()) own.first_use = std::string::npos;
  }

  // Call it for the last entry first, so that a variable precedes the entries that use it.
  std::size_t best_place(const Entry& entry) {
    const Setting& own = setting_of(entry);
    const std::vector<Setting*> used = used_by(upper_, entry);
    std::size_t latest = end_;
    for (const Setting* one : assigned_by(entry)) latest = std::min({latest, one->first_use, one->needed_at});
    std::size_t wanted = own.first != nullptr ? std::max(own.first->begin, own.defined_at) : own.wanted_at;
    if (!used.empty()) wanted = std::max(wanted, commands_end_);  // `source` may define what it uses
    wanted = std::min(wanted, latest);
    for (Setting* one : used) {
      one->wanted_at = std::min(one->wanted_at, wanted);
      one->needed_at = std::min(one->needed_at, latest);
    }
    return wanted;
  }

  Result<std::size_t> place(const Entry& entry, std::size_t wanted) {
    const std::vector<Setting*> assigned = assigned_by(entry);
    const std::vector<Setting*> used = used_by(upper_, entry);
    std::size_t at = std::max(wanted, start_);
    for (const Setting* one : assigned) at = std::max({at, one->defined_at, one->last_read_at});
    for (const Setting* one : used) at = std::max(at, one->defined_at);
    for (Setting* one : assigned) {
      if (at > one->first_use) return refuse(entry, *one);
      one->defined_at = at;
    }
    for (Setting* one : used) one->last_read_at = std::max(one->last_read_at, at);
    return at;
  }

  tl::unexpected<Error> refuse(const Entry& entry, const Setting& late) const {
    const char* const cause = lower_.has_conditions                ? "which has conditions"
                              : late.last_read_at > late.first_use ? "because an earlier line uses its lower value"
                                                                   : "because it must follow a later assignment";
    return error_at({.origin = upper_.statement.origin},
                    printable(entry.name) + " cannot be set before its use in line " +
                        std::to_string(PositionFinder(lower_.text).at(late.first_use).line) + " of the lower file, " +
                        cause);
  }

  std::string write(const Insertions& insertions) {
    std::string text;
    std::size_t copied = 0;
    auto next = insertions.begin();
    const auto copy_until = [&](std::size_t offset) {
      for (; next != insertions.end() && next->first <= offset; ++next) {
        if (next->first > copied) text += text_between(lower_, copied, next->first);
        copied = std::max(copied, next->first);
        const Entry& entry = *next->second;
        const Entry* const first = setting_of(entry).first;
        const Entry& keyword = first != nullptr && first->begin != first->name_begin ? *first : entry;
        if (copied == lower_.text.size() || text.ends_with('\n')) end_line(text);
        text += text_between(&keyword == first ? lower_ : upper_, keyword.begin, keyword.name_begin);
        text += text_between(upper_, entry.name_begin, entry.end);
        end_line(text);
      }
      text += text_between(lower_, copied, offset);
    };
    for (const Entry& entry : lower_.entries) {
      if (lower_.has_conditions || !is_replaced(entry)) continue;
      copy_until(entry.begin);
      text.erase(text.find_last_not_of(" \t") + 1);  // its indentation
      copied = next_line(lower_, entry.end);
    }
    copy_until(lower_.text.size());
    return text;
  }

  const FlatFile& lower_;
  const FlatFile& upper_;
  const std::size_t end_;
  std::size_t start_;             // nothing is inserted before it
  std::size_t commands_end_ = 0;  // after the last command of a shell
  const Variables variables_;
  const ListNames lists_;
  std::map<std::string_view, Setting> settings_;
};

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
  return FlatMerge(lower, upper, Variables::kExpanded).run();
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
  return FlatMerge(lower, upper, Variables::kNone).run();
}

}  // namespace conclave::inline v1::internal::config
