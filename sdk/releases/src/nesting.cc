#include "nesting.h"

#include <algorithm>
#include <iterator>
#include <map>
#include <utility>

#include "document/text.h"
#include "prefixes.h"

namespace conclave::inline v1::internal::releases {
namespace {

// The other prefixes with releases, among `candidates` and those inside this one.
Result<Prefixes> other_prefixes(const Store& store, std::set<std::string> candidates) {
  auto inside = find_prefixes(store);
  if (!inside && inside.error().code != Code::kPermissionDenied) return fail(inside.error());
  if (inside) candidates.merge(inside->names);
  candidates.erase(store.prefix());
  Prefixes others{.complete = inside && inside->complete};
  for (const std::string& other : candidates) {
    const auto found =
        store.client().range({.key = Keys(other).releases(), .prefix = true, .count_only = true, .call = store.call()});
    if (!found && found.error().code != Code::kPermissionDenied) return fail(found.error());
    if (found && found->count != 0) others.names.insert(other);
  }
  return others;
}

// "a/b/" for "a/b/c", and empty for "c". Below a prefix such as "team.", its last character also separates.
std::string directory_of(const Store& store, const std::string& name) {
  return name.substr(0, name.find_last_of(std::string{'/', store.prefix().back()}) + 1);
}

// The live keys in subdirectories that no retained release has created or last written.
Result<std::set<std::string>> unclaimed_keys(const Store& store, const Snapshot& snapshot) {
  const auto records = store.records_by_revision();
  if (!records) return fail(records.error());
  std::set<std::string> unclaimed;
  std::multimap<Revision, std::string> creations;
  for (const auto& [name, revisions] : snapshot.revisions) {
    // A release writes its record and its keys at one revision, and a promotion the state and its keys.
    if (directory_of(store, name).empty() || records->contains(revisions.created) ||
        records->contains(revisions.modified) || revisions.modified == snapshot.state.modified)
      continue;
    unclaimed.insert(name);
    creations.emplace(revisions.created, name);
  }
  // A key that an earlier promotion created is in the newest release before its creation.
  std::int64_t loaded = 0;
  Result<Values> content;
  for (const auto& [revision, name] : creations) {
    const auto next = records->upper_bound(revision);
    if (next == records->begin()) continue;
    const ReleaseRecord& record = std::prev(next)->second;
    if (std::exchange(loaded, record.number) != record.number) content = store.content(record.number, record.digest);
    if (!content && !is_unreadable_record(content.error())) return fail(content.error());
    if (content && !record.aborted && content->contains(name)) unclaimed.erase(name);
  }
  return unclaimed;
}

// The names of the changes that may concern a prefix which the user cannot see.
Result<std::set<std::string>> doubtful_changes(const Store& store, const Snapshot& snapshot,
                                               const std::vector<ConfigChange>& changes) {
  const auto unclaimed = unclaimed_keys(store, snapshot);
  if (!unclaimed) return fail(unclaimed.error());
  std::set<std::string> doubtful;
  std::set<std::string> directories;
  for (const ConfigChange& change : changes) {
    if (!unclaimed->contains(change.name)) continue;
    doubtful.insert(change.name);
    directories.insert(directory_of(store, change.name));
  }
  // Where all keys are unclaimed, a key that their owner has removed must not return either.
  for (const auto& live : snapshot.values) {
    if (!unclaimed->contains(live.first)) directories.erase(directory_of(store, live.first));
  }
  for (const ConfigChange& change : changes) {
    if (directories.contains(directory_of(store, change.name))) doubtful.insert(change.name);
  }
  return doubtful;
}

}  // namespace

Status check_overlap(const Store& store) {
  const std::string& prefix = store.prefix();
  std::set<std::string> outer;
  for (std::size_t length = 1; length < prefix.size(); ++length) {
    if (ends_prefix(prefix[length - 1])) outer.insert(prefix.substr(0, length));
  }
  const auto others = other_prefixes(store, std::move(outer));
  if (!others) return fail(others.error());
  if (others->names.empty()) return {};
  return store.refuse(Code::kFailedPrecondition, "the prefix overlaps " + config::quote(*others->names.begin()) +
                                                     ", which has releases; nothing was written");
}

Result<std::vector<std::string>> leave_nested_keys(const Store& store, const Snapshot& snapshot,
                                                   const std::set<std::string>& named, Values& values) {
  std::vector<ConfigChange> changes = diff_config(snapshot.values, values);
  const auto is_named = [&](const ConfigChange& change) { return named.contains(change.name); };
  std::erase_if(changes, [&](const ConfigChange& change) {
    return is_named(change) && directory_of(store, change.name).empty();
  });
  std::vector<std::string> left;
  if (changes.empty()) return left;
  const auto nested = other_prefixes(store, {});
  if (!nested) return fail(nested.error());
  Result<std::set<std::string>> doubtful;
  if (!nested->complete && !std::ranges::all_of(changes, is_named))
    doubtful = doubtful_changes(store, snapshot, changes);
  if (!doubtful) return fail(doubtful.error());

  for (const ConfigChange& change : changes) {
    const std::string key = store.prefix() + change.name;
    const auto owner =
        std::ranges::find_if(nested->names, [&](const std::string& other) { return key.starts_with(other); });
    const bool owned = owner != nested->names.end();
    if (owned && is_named(change)) {
      return store.refuse(Code::kFailedPrecondition, config::quote(change.name) + " belongs to " +
                                                         config::quote(*owner) +
                                                         ", which has its own releases; nothing was written");
    }
    if (is_named(change) || !(owned || doubtful->contains(change.name))) continue;
    values.erase(change.name);
    if (change.before) values.emplace(change.name, *change.before);
    left.push_back(change.name);
  }
  return left;
}

}  // namespace conclave::inline v1::internal::releases
