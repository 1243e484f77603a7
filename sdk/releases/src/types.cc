// The functions of conclave/config_releases.h that need no cluster.
#include <algorithm>

#include "conclave/config_releases.h"
#include "config/release_layout.h"
#include "document/text.h"

namespace conclave {
inline namespace v1 {

std::string_view to_string(ReleaseState state) noexcept {
  constexpr std::string_view kNames[] = {"live", "canary", "superseded", "aborted"};
  return kNames[static_cast<std::size_t>(state)];
}

std::string_view to_string(ChangeKind kind) noexcept {
  constexpr std::string_view kNames[] = {"added", "changed", "removed"};
  return kNames[static_cast<std::size_t>(kind)];
}

std::string_view to_string(AdoptionState state) noexcept {
  constexpr std::string_view kNames[] = {"rejected", "pending", "drifted", "applied", "gone"};
  return kNames[static_cast<std::size_t>(state)];
}

std::string_view to_string(RolloutOutcome outcome) noexcept {
  constexpr std::string_view kNames[] = {"applied", "failed", "timed out", "no instances", "superseded"};
  return kNames[static_cast<std::size_t>(outcome)];
}

std::string to_string(const ConfigProblem& problem) {
  std::string text = problem.name.empty() ? "" : internal::config::printable(problem.name) + ": ";
  if (problem.line)
    text += "line " + std::to_string(*problem.line) + (problem.message.starts_with("column ") ? ", " : ": ");
  return text + problem.message;
}

std::vector<ConfigChange> diff_config(const ConfigMap& before, const ConfigMap& after) {
  std::vector<ConfigChange> changes;
  for (const auto& [name, value] : before) {
    const auto found = after.find(name);
    if (found == after.end()) {
      changes.push_back({.name = name, .kind = ChangeKind::kRemoved, .before = value});
    } else if (found->second != value) {
      changes.push_back({.name = name, .kind = ChangeKind::kChanged, .before = value, .after = found->second});
    }
  }
  for (const auto& [name, value] : after) {
    if (!before.contains(name)) changes.push_back({.name = name, .kind = ChangeKind::kAdded, .after = value});
  }
  std::ranges::sort(changes, {}, &ConfigChange::name);
  return changes;
}

Result<ConfigReleases> ConfigReleases::open(const Client& client, std::string_view prefix) {
  auto managed = internal::releases::managed_prefix(prefix);
  if (!managed) return fail(std::move(managed.error()));
  return ConfigReleases(client, std::move(*managed));
}

}  // namespace v1
}  // namespace conclave
