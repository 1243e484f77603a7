#include "sim/sdk/history.h"

#include <algorithm>
#include <utility>

namespace sim::sdk {

const Change* History::newest(const std::vector<Position>& positions, std::int64_t revision) const {
  const auto after = std::ranges::upper_bound(positions, revision, {}, &Position::revision);
  if (after == positions.begin()) return nullptr;
  const Change& change = at(*std::prev(after));
  return change.deleted ? nullptr : &change;
}

const Change* History::find(std::string_view key, std::int64_t revision) const {
  const auto found = keys_.find(key);
  return found == keys_.end() ? nullptr : newest(found->second, revision);
}

std::vector<const Change*> History::range(std::string_view prefix, std::int64_t revision) const {
  std::vector<const Change*> keys;
  for (auto it = keys_.lower_bound(prefix); it != keys_.end() && it->first.starts_with(prefix); ++it) {
    if (const Change* change = newest(it->second, revision)) keys.push_back(change);
  }
  std::ranges::stable_sort(keys, {}, &Change::created);
  return keys;
}

std::vector<const Change*> History::changes(std::string_view prefix) const {
  std::vector<const Change*> found;
  for (const Commit& commit : commits_) {
    for (const Change& change : commit.changes) {
      if (change.key.starts_with(prefix)) found.push_back(&change);
    }
  }
  return found;
}

std::vector<const Change*> History::puts(std::string_view prefix, const std::string& value) const {
  std::vector<const Change*> found;
  const auto positions = puts_.find(value);
  if (positions == puts_.end()) return found;
  for (const Position& position : positions->second) {
    if (at(position).key.starts_with(prefix)) found.push_back(&at(position));
  }
  return found;
}

const Change* History::deletion(std::string_view key, std::int64_t created) const {
  const auto found = keys_.find(key);
  if (found == keys_.end()) return nullptr;
  for (const Position& position : found->second) {
    if (const Change& change = at(position); change.deleted && change.created == created) return &change;
  }
  return nullptr;
}

void History::append(Commit commit) {
  for (Change& change : commit.changes) {
    const Change* before = change.deleted ? find(change.key, revision()) : nullptr;
    if (before == nullptr) continue;
    change.value = before->value;
    change.created = before->created;
    change.lease = before->lease;
  }
  for (std::size_t i = 0; i < commit.changes.size(); ++i) {
    const Change& change = commit.changes[i];
    keys_[change.key].push_back({commit.revision, i});
    if (!change.deleted) puts_[change.value].push_back({commit.revision, i});
  }
  commits_.push_back(std::move(commit));
}

History History::until(std::int64_t revision) const {
  History copy;
  copy.compacted = std::min(compacted, revision);
  copy.restored_at = revision;
  for (std::int64_t next = 2; next <= revision; ++next) copy.append(commit(next));
  return copy;
}

}  // namespace sim::sdk
