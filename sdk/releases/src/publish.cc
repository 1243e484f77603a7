// ConfigReleases::check, publish and rollback.
#include <chrono>
#include <utility>

#include "document/text.h"
#include "draft.h"
#include "drift.h"
#include "nesting.h"
#include "runtime/random.h"
#include "steps.h"
#include "validation.h"

namespace conclave {
inline namespace v1 {
namespace internal::releases {
namespace {

constexpr std::size_t kAuthorBytesMax = 256;

// The result of a publication whose content is that of release `number`, the live one or the canary.
Result<Released> existing_release(const Store& store, Draft draft, std::int64_t number) {
  const auto record = store.record(number);
  if (!record) return fail(record.error());
  return released_from(release_from(*record, draft.snapshot.state), std::move(draft.check), draft.snapshot.revision);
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
  auto draft = make_draft(store, edit, {.rollback = rollback_of != 0, .force = options.force});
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
  ReleaseRecord record{.number = ++state.last,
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
  if (!options.canary && !options.dry_run) {
    if (auto saved = save_overwritten(store, snapshot, draft->check.overwritten, record); !saved)
      return fail(saved.error());
  }
  const auto revision =
      options.dry_run ? Result<Revision>(snapshot.revision) : store.commit(release_step(store, *draft, record, state));
  if (!revision) return fail(revision.error());
  Released released = released_from(release_from(record, state), std::move(draft->check), *revision);
  released.created = true;
  return released;
}

}  // namespace
}  // namespace internal::releases

Result<EditCheck> ConfigReleases::check(const ConfigEdit& edit, const CallOptions& call) const {
  auto draft = internal::releases::make_draft({client_, prefix_, call}, edit, {});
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
  if (auto sole = record ? Status{} : store.check_sole_history(); !sole) return fail(sole.error());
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
