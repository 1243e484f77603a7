// ConfigReleases::check, publish and rollback.
#include <algorithm>
#include <chrono>
#include <utility>

#include "config/text.h"
#include "runtime/random.h"
#include "steps.h"
#include "validation.h"

namespace conclave {
inline namespace v1 {
namespace internal::releases {
namespace {

constexpr std::size_t kAuthorBytesMax = 256;

// An edit applied to a snapshot.
struct Draft {
  Snapshot snapshot;
  Values values = {};
  EditCheck check = {};
};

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

Result<Draft> make_draft(const Store& store, const ConfigEdit& edit) {
  auto snapshot = store.snapshot();
  if (!snapshot) return fail(snapshot.error());
  if (auto counted = check_live_key_count(store, *snapshot); !counted) return fail(counted.error());
  Draft draft{.snapshot = std::move(*snapshot), .values = edit.set};
  for (const auto& live : draft.snapshot.values) {
    if (!edit.replace && !edit.remove.contains(live.first)) draft.values.insert(live);
  }
  if (auto current = check_base(store, draft, edit.based_on); !current) return fail(current.error());

  std::vector<ConfigProblem>& problems = draft.check.problems;
  problems = find_problems(store.prefix(), draft.values, draft.snapshot.schema);
  if (auto problem = change_count_problem(store, draft.snapshot, draft.values); problem && problems.empty())
    problems.push_back(std::move(*problem));
  for (const std::string& name : edit.remove) {
    if (edit.set.contains(name)) {
      problems.push_back({.name = name, .message = "cannot be both set and removed"});
    } else if (!draft.snapshot.values.contains(name)) {
      problems.push_back({.name = name, .message = "cannot be removed, because there is no such key"});
    }
  }
  for (const std::string& name : draft.snapshot.leased) {
    if (edit.set.contains(name) || edit.remove.contains(name)) continue;
    problems.push_back(
        {.name = name, .message = "has a lease, so a running program may own it; set or remove it explicitly"});
  }
  draft.check.changes = diff_config(draft.snapshot.values, draft.values);
  return draft;
}

// Nested prefixes would each see the other's releases as drift. Prefixes that the user may not read are skipped.
Status check_overlap(const Store& store) {
  const std::string& prefix = store.prefix();
  auto below = store.prefixes_below();
  if (!below && below.error().code != Code::kPermissionDenied) return fail(below.error());
  std::vector<std::string> others = below.value_or(std::vector<std::string>{});
  std::erase(others, prefix);
  for (std::size_t length = 1; length < prefix.size(); ++length) {
    if (ends_prefix(prefix[length - 1])) others.push_back(prefix.substr(0, length));
  }
  for (const std::string& other : others) {
    const auto found =
        store.client().range({.key = Keys(other).releases(), .prefix = true, .count_only = true, .call = store.call()});
    if (!found && found.error().code != Code::kPermissionDenied) return fail(found.error());
    if (found && found->count != 0) {
      return store.refuse(Code::kFailedPrecondition,
                          "the prefix overlaps " + config::quote(other) + ", which has releases; nothing was written");
    }
  }
  return {};
}

// The result of a publication whose content is that of release `number`, the live one or the canary.
Result<Released> existing_release(const Store& store, Draft draft, std::int64_t number) {
  const auto record = store.record(number);
  if (!record) return fail(record.error());
  return Released{.release = release_from(*record, draft.snapshot.state),
                  .changes = std::move(draft.check.changes),
                  .revision = draft.snapshot.revision};
}

Result<Released> reselect_canary(const Store& store, Draft draft, const CanaryRecord& canary, bool dry_run) {
  const StoredState before = draft.snapshot.state;
  auto released = existing_release(store, std::move(draft), canary.number);
  if (!released || dry_run || before.canary == canary) return released;
  StateRecord state = before;
  state.canary = canary;
  const auto revision = store.commit(state_step(store, before, state));
  if (!revision) return fail(revision.error());
  released->revision = *revision;
  return released;
}

Step release_step(const Store& store, const Draft& draft, const ReleaseRecord& record, const StateRecord& state) {
  const Keys& keys = store.keys();
  Step step{.witness = keys.release(record.number),
            .judge = [record](const StoredState& now, const std::optional<KeyValue>& stored) {
              if (!stored) return now.last < record.number ? Verdict::kNotWritten : Verdict::kUnknown;
              const auto found = decode_release(stored->value);
              if (!found) return Verdict::kUnknown;
              return found->token == record.token ? Verdict::kWritten : Verdict::kNotWritten;
            }};
  require_settings(step.txn, store, draft.snapshot);
  require_live_keys(step.txn, store, draft.snapshot);
  step.txn.when(compare::missing(keys.release(record.number)), compare::missing(keys.content(record.number)));
  step.txn.then(op::put(keys.release(record.number), encode(record)),
                op::put(keys.content(record.number), encode_content(draft.values)));
  write_state(step.txn, store, state);
  if (!state.canary) write_live_keys(step.txn, store, draft.snapshot, draft.values);
  return step;
}

// Without its state, the numbering of a prefix would restart among the old releases.
Status check_first_release(const Store& store, const Snapshot& snapshot) {
  const auto found = store.client().range(
      {.key = store.keys().releases(), .prefix = true, .limit = 1, .keys_only = true, .call = store.call()});
  if (!found) return fail(found.error());
  if (!found->kvs.empty() && found->kvs.front().create_revision <= snapshot.revision) {
    return store.refuse(Code::kDataLoss,
                        "releases exist, but their state is missing; restore it, or delete all keys "
                        "that begin with " +
                            config::printable(store.keys().base(), 2 * kPrefixBytesMax));
  }
  return check_overlap(store);
}

Result<Released> publish_edit(const Store& store, const ConfigEdit& edit, const ReleaseOptions& options,
                              std::int64_t rollback_of) {
  if (auto valid = check_text("the message", options.message, kReleaseMessageBytesMax); !valid)
    return fail(valid.error());
  if (auto valid = check_text("the author", options.author, kAuthorBytesMax); !valid) return fail(valid.error());
  const auto selector = options.canary ? selector_from(*options.canary) : Result<Selector>(Selector{});
  if (!selector) return fail(selector.error());
  auto draft = make_draft(store, edit);
  if (!draft) return fail(draft.error());
  if (!draft->check.problems.empty())
    return store.refuse(Code::kInvalidArgument, join_problems(draft->check.problems) + "; nothing was written");

  const Snapshot& snapshot = draft->snapshot;
  StateRecord state = snapshot.state;
  const std::string digest = digest_of(draft->values);
  if (state.canary) {
    if (!options.canary || digest != state.canary->digest) {
      return store.refuse(Code::kFailedPrecondition, release_name(state.canary->number) +
                                                         " is in progress as a canary; promote or abort it first");
    }
    state.canary->selector = *selector;
    return reselect_canary(store, std::move(*draft), *state.canary, options.dry_run);
  }
  if (state.live != 0 && digest == state.digest && digest == snapshot.digest && snapshot.leased.empty())
    return existing_release(store, std::move(*draft), state.live);
  if (state.last == 0) {
    if (auto first = check_first_release(store, snapshot); !first) return fail(first.error());
  }

  const auto now = std::chrono::system_clock::now().time_since_epoch();
  const ReleaseRecord record{.number = ++state.last,
                             .author = options.author.empty() ? default_author(store.client()) : options.author,
                             .time_ms = std::chrono::duration_cast<std::chrono::milliseconds>(now).count(),
                             .message = options.message,
                             .digest = digest,
                             .token = random_hex(16),
                             .rollback_of = rollback_of};
  if (options.canary) {
    state.canary = {.number = record.number, .digest = digest, .base_digest = snapshot.digest, .selector = *selector};
  } else {
    make_live(state, record.number, digest);
  }
  const auto revision =
      options.dry_run ? Result<Revision>(snapshot.revision) : store.commit(release_step(store, *draft, record, state));
  if (!revision) return fail(revision.error());
  return Released{.release = release_from(record, state),
                  .changes = std::move(draft->check.changes),
                  .created = true,
                  .revision = *revision};
}

}  // namespace
}  // namespace internal::releases

Result<EditCheck> ConfigReleases::check(const ConfigEdit& edit, const CallOptions& call) const {
  auto draft = internal::releases::make_draft({client_, prefix_, call}, edit);
  if (!draft) return fail(draft.error());
  return std::move(draft->check);
}

Result<Released> ConfigReleases::publish(const ConfigEdit& edit, const ReleaseOptions& options) const {
  return internal::releases::publish_edit({client_, prefix_, options.call}, edit, options, 0);
}

Result<Released> ConfigReleases::rollback(std::int64_t number, const ReleaseOptions& options,
                                          const EditBase& based_on) const {
  const internal::releases::Store store(client_, prefix_, options.call);
  const auto record = store.record(number);
  if (!record) return fail(record.error());
  auto values = store.content(number, record->digest);
  if (!values) return fail(values.error());
  ReleaseOptions with_message = options;
  if (options.message.empty()) with_message.message = "Roll back to " + internal::releases::release_name(number);
  return internal::releases::publish_edit(store, {.set = std::move(*values), .replace = true, .based_on = based_on},
                                          with_message, number);
}

}  // namespace v1
}  // namespace conclave
