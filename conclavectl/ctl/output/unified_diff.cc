#include "ctl/output/unified_diff.h"

#include <algorithm>
#include <functional>
#include <iostream>
#include <list>
#include <string>
#include <vector>

// dtl 1.20 assigns to `this->trivial` in an unused const function, which compilers reject. A dependent call defers
// that check until the function is instantiated. The standard headers that dtl needs come first, before the macro.
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wkeyword-macro"
#define this std::identity{}(this)
#include <dtl/dtl.hpp>
#undef this
#pragma GCC diagnostic pop

namespace ctl {
namespace {

constexpr std::size_t kDiffContextLines = 3;

struct DiffLine {
  char mark = ' ';        // or '-' or '+'
  std::string_view text;  // with its line feed, if it has one
};

std::vector<std::string_view> lines_with_ends(std::string_view text) {
  std::vector<std::string_view> lines;
  while (!text.empty()) {
    lines.push_back(text.substr(0, std::min(text.find('\n'), text.size() - 1) + 1));
    text.remove_prefix(lines.back().size());
  }
  return lines;
}

std::vector<DiffLine> edit_script(std::string_view before, std::string_view after) {
  dtl::Diff<std::string_view> diff(lines_with_ends(before), lines_with_ends(after));
  diff.compose();
  std::vector<DiffLine> script;
  for (const auto& [line, edit] : diff.getSes().getSequence()) {
    const char change = edit.type == dtl::SES_ADD ? '+' : '-';
    script.push_back({.mark = edit.type == dtl::SES_COMMON ? ' ' : change, .text = line});
  }
  // Within a run of changes, removed lines come first.
  for (auto run = script.begin(); run != script.end();) {
    const auto end = std::ranges::find(run, script.end(), ' ', &DiffLine::mark);
    std::stable_partition(run, end, [](const DiffLine& line) { return line.mark == '-'; });
    run = end == script.end() ? end : end + 1;
  }
  return script;
}

// `passed` is the number of lines before the hunk.
std::string hunk_range(std::size_t passed, std::size_t count) {
  return std::to_string(count == 0 ? passed : passed + 1) + (count == 1 ? "" : "," + std::to_string(count));
}

}  // namespace

std::string unified_diff(std::string_view before, std::string_view after) {
  const std::vector<DiffLine> script = edit_script(before, after);
  std::vector<bool> shown(script.size());
  for (std::size_t i = 0; i < script.size(); ++i) {
    if (script[i].mark == ' ') continue;
    const std::size_t end = std::min(script.size(), i + kDiffContextLines + 1);
    for (std::size_t near = i - std::min(i, kDiffContextLines); near < end; ++near) shown[near] = true;
  }
  std::string text;
  std::size_t old_passed = 0;
  std::size_t new_passed = 0;
  for (std::size_t i = 0; i < script.size();) {
    std::string hunk;
    std::size_t old_count = 0;
    std::size_t new_count = 0;
    const bool in_hunk = shown[i];
    for (; i < script.size() && shown[i] == in_hunk; ++i) {
      const DiffLine& line = script[i];
      old_count += line.mark != '+' ? 1 : 0;
      new_count += line.mark != '-' ? 1 : 0;
      if (!in_hunk) continue;
      hunk.append(1, line.mark).append(line.text);
      if (!line.text.ends_with('\n')) hunk += "\n\\ No newline at end of file\n";
    }
    if (in_hunk) {
      text.append("@@ -").append(hunk_range(old_passed, old_count));
      text.append(" +").append(hunk_range(new_passed, new_count)).append(" @@\n").append(hunk);
    }
    old_passed += old_count;
    new_passed += new_count;
  }
  return text;
}

}  // namespace ctl
