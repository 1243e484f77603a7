#include "nesting.h"

#include <algorithm>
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

// The changed keys in subdirectories that are not known to be this prefix's own.
Result<std::set<std::string>> doubtful_keys(const Store& store, const Snapshot& snapshot,
                                            const std::vector<ConfigChange>& changes) {
  const auto records = store.records_by_revision();
  if (!records) return fail(records.error());
  std::set<std::string> doubtful;
  for (const auto& [name, revisions] : snapshot.revisions) {
    // A release writes its record and its keys at one revision, and a promotion the state and its keys.
    const std::string directory = directory_of(store, name);
    if (directory.empty() || records->contains(revisions.created) || records->contains(revisions.modified) ||
        revisions.modified == snapshot.state.modified)
      continue;
    // A key that would return beside this one may have been removed by the same owner.
    for (const ConfigChange& change : changes) {
      if (change.name == name || (!change.before && directory_of(store, change.name) == directory))
        doubtful.insert(change.name);
    }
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

Status check_nested_keys(const Store& store, const Snapshot& snapshot, const std::set<std::string>& named,
                         const Values& values) {
  std::vector<ConfigChange> changes = diff_config(snapshot.values, values);
  const auto is_named = [&](const ConfigChange& change) { return named.contains(change.name); };
  std::erase_if(changes, [&](const ConfigChange& change) {
    return is_named(change) && directory_of(store, change.name).empty();
  });
  if (changes.empty()) return {};
  const auto nested = other_prefixes(store, {});
  if (!nested) return fail(nested.error());
  for (const std::string& other : nested->names) {
    std::set<std::string> owned;
    for (const ConfigChange& change : changes) {
      if ((store.prefix() + change.name).starts_with(other)) owned.insert(change.name);
    }
    if (owned.empty()) continue;
    return store.refuse(Code::kFailedPrecondition,
                        "this would change keys of the nested prefix " + config::quote(other) +
                            ", which has its own releases: " + quoted_names(owned) + "; nothing was written");
  }
  std::erase_if(changes, is_named);
  if (nested->complete || changes.empty()) return {};
  const auto doubtful = doubtful_keys(store, snapshot, changes);
  if (!doubtful) return fail(doubtful.error());
  if (doubtful->empty()) return {};
  return store.refuse(Code::kFailedPrecondition,
                      "this would change keys that may belong to a nested prefix: " + quoted_names(*doubtful) +
                          "; if they are yours, force the change; nothing was written");
}

std::string quoted_names(const std::set<std::string>& names) {
  std::string text;
  for (const std::string& name : names) text.append(text.empty() ? "" : ", ").append(config::quote(name));
  return text;
}

}  // namespace conclave::inline v1::internal::releases
