#include "draft.h"

#include <algorithm>
#include <utility>

#include "exposure.h"
#include "nesting.h"
#include "secrets.h"
#include "steps.h"
#include "validation.h"

namespace conclave::inline v1::internal::releases {
namespace {

// Whether a key that existed at `base` may have been deleted, given that no key was put since.
Result<bool> key_deleted_since(const Store& store, const Draft& draft, Revision base,
                               std::optional<std::size_t> key_count) {
  const Snapshot& now = draft.snapshot;
  if (key_count) return *key_count != now.values.size();
  const auto then = store.client().range(
      {.key = store.prefix(), .prefix = true, .revision = base, .count_only = true, .call = store.call()});
  if (then) return std::cmp_not_equal(then->count, now.values.size());
  if (then.error().code != Code::kOutOfRange) return fail(then.error());

  // The revision is compacted. Assume a deletion wherever the edit could undo one, or the live release suggests one.
  const auto missing_now = [&](const auto& value) { return !now.values.contains(value.first); };
  if (std::ranges::any_of(draft.values, missing_now)) return true;
  if (now.state.live == 0 || now.state.digest == now.digest) return false;
  const auto live = store.content(now.state.live, now.state.digest);
  if (!live) return fail(live.error());
  return std::ranges::any_of(*live, missing_now);
}

Status check_base(const Store& store, const Draft& draft, const EditBase& base) {
  const Snapshot& now = draft.snapshot;
  const auto conflict = [&](const std::string& why) {
    return store.refuse(Code::kAborted, why + "; nothing was written");
  };
  if (base.release && *base.release != now.state.live) {
    return conflict("the edit is based on " + release_name(*base.release) + ", but " +
                    (now.state.live == 0 ? "no release" : release_name(now.state.live)) + " is live");
  }
  if (base.release && now.state.live != 0 && now.digest != now.state.digest)
    return conflict("the live keys were changed directly after " + release_name(now.state.live));
  if (!base.revision) return {};
  if (number(*base.revision) <= 0) return store.refuse(Code::kInvalidArgument, "based_on is not a revision");
  const std::string since = "revision " + std::to_string(number(*base.revision));
  if (*base.revision > now.revision) return conflict("the edit is based on " + since + ", which does not exist");
  if (std::max(now.state.modified, now.values_modified) > *base.revision)
    return conflict("the configuration has changed since " + since);
  const auto deleted = key_deleted_since(store, draft, *base.revision, base.key_count);
  if (!deleted) return fail(deleted.error());
  if (*deleted) return conflict("a key may have been deleted since " + since);
  return {};
}

// The old password may no longer work.
void warn_of_reverted_secrets(EditCheck& check) {
  for (const ConfigChange& change : check.changes) {
    if (!is_encrypted(change.name, change.before.value_or(""))) continue;
    const std::string effect = change.after ? "replaces" : "removes";
    check.warnings.push_back({.name = change.name, .message = "the rollback " + effect + " this secret"});
  }
}

Status add_secret_findings(const Store& store, const ConfigEdit& edit, const EncryptedEdit& encrypted, Draft& draft) {
  EditCheck& check = draft.check;
  check.problems.insert(check.problems.begin(), encrypted.problems.begin(), encrypted.problems.end());
  check.warnings.insert(check.warnings.end(), encrypted.warnings.begin(), encrypted.warnings.end());
  for (const ConfigChange& change : check.changes) {
    if (!change.after && edit.encrypt_to.empty() && !edit.remove.contains(change.name) && is_encrypted(change))
      check.warnings.push_back({.name = change.name, .message = "this secret is removed, because it is not given"});
    if (change.after && is_encrypted(change) && !is_age_file(*change.after))
      check.problems.push_back({.name = change.name, .message = "is encrypted, but the new value is plain text"});
  }
  if (encrypted.secrets.empty() || !check.problems.empty()) return {};
  const auto exposed = find_exposed_secrets(store, draft.snapshot, encrypted.secrets);
  if (!exposed) return fail(exposed.error());
  check.warnings.insert(check.warnings.end(), exposed->begin(), exposed->end());
  return {};
}

}  // namespace

Result<Draft> make_draft(const Store& store, const ConfigEdit& edit, DraftOptions options) {
  auto snapshot = store.snapshot();
  if (!snapshot) return fail(snapshot.error());
  if (auto sole = store.check_sole_history(); !sole) return fail(sole.error());
  if (auto valid = check_new_prefix(store, snapshot->state); !valid) return fail(valid.error());
  if (auto counted = check_live_key_count(store, *snapshot); !counted) return fail(counted.error());
  const auto encrypted = encrypt_edit(edit);
  if (!encrypted) return fail(encrypted.error());
  const Values& set = encrypted->set;
  Draft draft{.snapshot = std::move(*snapshot), .values = set};
  for (const auto& live : draft.snapshot.values) {
    const bool replaced = edit.replace && (edit.encrypt_to.empty() || is_encrypted(live.first, live.second));
    if (!replaced && !edit.remove.contains(live.first)) draft.values.insert(live);
  }
  if (auto current = check_base(store, draft, edit.based_on); !current) return fail(current.error());

  const auto& canary = draft.snapshot.state.canary;
  const bool is_canary = canary && canary->digest == digest_of(draft.values);
  if (!options.force && !is_canary) {
    std::set<std::string> named = edit.remove;
    if (!options.rollback) {
      for (const auto& value : set) named.insert(value.first);
    }
    if (auto own = check_nested_keys(store, draft.snapshot, named, draft.values); !own) return fail(own.error());
  }
  const bool is_new = !options.rollback && !is_canary;
  auto check = check_step(store, draft.snapshot, draft.values,
                          {.new_names = is_new,
                           .syntax = is_new && edit.check_syntax,
                           .secrets = encrypted->problems.empty() ? &encrypted->secrets : nullptr});
  if (!check) return fail(check.error());
  draft.check = std::move(*check);

  std::vector<ConfigProblem>& problems = draft.check.problems;
  for (const std::string& name : edit.remove) {
    if (set.contains(name)) {
      problems.push_back({.name = name, .message = "cannot be both set and removed"});
    } else if (!draft.snapshot.values.contains(name)) {
      problems.push_back({.name = name, .message = "cannot be removed, because there is no such key"});
    }
  }
  for (const std::string& name : draft.snapshot.leased) {
    if (set.contains(name) || edit.remove.contains(name)) continue;
    problems.push_back(
        {.name = name, .message = "has a lease, so a running program may own it; set or remove it explicitly"});
  }
  if (options.rollback) {
    warn_of_reverted_secrets(draft.check);
  } else if (auto checked = add_secret_findings(store, edit, *encrypted, draft); !checked) {
    return fail(checked.error());
  }
  return draft;
}

Released released_from(Release release, EditCheck check, Revision revision) {
  return {.release = std::move(release),
          .changes = std::move(check.changes),
          .revision = revision,
          .warnings = std::move(check.warnings),
          .overwritten = std::move(check.overwritten)};
}

}  // namespace conclave::inline v1::internal::releases
