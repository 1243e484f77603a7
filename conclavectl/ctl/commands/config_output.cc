#include "ctl/commands/config_output.h"

#include <absl/time/time.h>
#include <unistd.h>

#include <algorithm>
#include <cctype>
#include <optional>

#include "conclave/text.h"
#include "ctl/output/text.h"
#include "ctl/output/unified_diff.h"

namespace ctl {
namespace {

std::string escape_diff(std::string_view diff) {
  std::string escaped;
  for (std::size_t end = 0; (end = diff.find_first_of("\t\n")) != std::string_view::npos; diff.remove_prefix(end + 1))
    escaped.append(escape(diff.substr(0, end))).append(1, diff[end]);
  return escaped;
}

}  // namespace

std::string release_time(const conclave::Release& release) {
  return absl::FormatTime("%F %T UTC", absl::FromUnixMillis(release.time_ms), absl::UTCTimeZone());
}

std::string selector_text(const conclave::CanarySelector& selector) {
  std::vector<std::string> labels;
  for (const auto& [name, value] : selector.labels) labels.emplace_back(name).append("=").append(value);
  return (selector.percent ? std::to_string(*selector.percent) + "% of " : "") + "the instances" +
         (labels.empty() ? "" : " with " + join(labels, ", "));
}

std::string adoption_text(const conclave::InstanceAdoption& instance) {
  std::string text = instance.id + ": " + std::string(to_string(instance.state));
  if (!instance.reason.empty()) return text + ": " + instance.reason;
  if (!instance.running) return text;
  return text + (instance.running == instance.target ? " release " : "; runs release ") +
         std::to_string(*instance.running);
}

std::string shell_word(const std::string& text) {
  const auto is_plain = [](unsigned char c) {
    return std::isalnum(c) != 0 || std::string_view("/._-:=").find(static_cast<char>(c)) != std::string_view::npos;
  };
  if (std::ranges::all_of(text, is_plain)) return text;
  std::string word = "'";
  for (const char c : text) word.append(c == '\'' ? "'\\''" : std::string(1, c));
  return word + '\'';
}

std::string config_command_line(const std::string& command, const std::string& prefix, const std::string& rest) {
  return "conclavectl config " + command + " " + shell_word(prefix) + (rest.empty() ? "" : " " + rest);
}

void print_config_changes(const std::vector<conclave::ConfigChange>& changes) {
  for (const conclave::ConfigChange& change : changes) {
    const std::string before = change.before.value_or("");
    const std::string after = change.after.value_or("");
    const std::string name = escape(change.name);
    print_line("--- " + (change.before ? "a/" + name : "/dev/null"));
    print_line("+++ " + (change.after ? "b/" + name : "/dev/null"));
    if (conclave::is_encrypted(change)) {
      print_line("Encrypted value " + std::string(to_string(change.kind)));
    } else if (is_plain_text(before) && is_plain_text(after)) {
      const std::string diff = unified_diff(before, after);
      print(::isatty(STDOUT_FILENO) == 1 ? escape_diff(diff) : diff);
    } else {
      print_line("Binary values differ: " + std::to_string(before.size()) + " and " + std::to_string(after.size()) +
                 " bytes");
    }
  }
}

Json config_value_json(const std::string& value) {
  return is_plain_text(value) ? Json{{"text", value}} : Json{{"base64", conclave::base64_encode(value)}};
}

Json config_changes_json(const std::vector<conclave::ConfigChange>& changes) {
  Json list = Json::array();
  for (const conclave::ConfigChange& change : changes) {
    const auto side = [&](const std::optional<std::string>& value) {
      if (!value) return Json();
      return conclave::is_encrypted(change) ? Json{{"encrypted", conclave::is_age_file(*value)}}
                                            : config_value_json(*value);
    };
    list.push_back({{"name", change.name},
                    {"kind", to_string(change.kind)},
                    {"before", side(change.before)},
                    {"after", side(change.after)}});
  }
  return list;
}

Json release_json(const conclave::Release& release) {
  return {{"number", release.number},   {"state", to_string(release.state)},
          {"author", release.author},   {"time_ms", release.time_ms},
          {"message", release.message}, {"rollback_of", release.rollback_of ? Json(*release.rollback_of) : Json()},
          {"note", release.note},       {"has_overwritten", release.has_overwritten}};
}

Json adoption_json(const conclave::AdoptionCounts& counts) {
  return {{"total", counts.total},       {"applied", counts.applied}, {"pending", counts.pending},
          {"rejected", counts.rejected}, {"drifted", counts.drifted}, {"gone", counts.gone}};
}

Json adoption_json(const std::vector<conclave::InstanceAdoption>& instances) {
  Json list = Json::array();
  for (const conclave::InstanceAdoption& instance : instances) {
    list.push_back({{"id", instance.id},
                    {"state", to_string(instance.state)},
                    {"running", instance.running ? Json(*instance.running) : Json()},
                    {"target", instance.target ? Json(*instance.target) : Json()},
                    {"canary", instance.canary},
                    {"reason", instance.reason},
                    {"labels", instance.labels}});
  }
  return list;
}

}  // namespace ctl
