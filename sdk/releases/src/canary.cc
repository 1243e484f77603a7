// ConfigReleases::promote and abort.
#include <utility>

#include "document/text.h"
#include "draft.h"
#include "drift.h"
#include "nesting.h"
#include "steps.h"
#include "validation.h"

namespace conclave {
inline namespace v1 {
namespace internal::releases {
namespace {

Result<CanaryRecord> expected_canary(const Store& store, const StateRecord& state, std::optional<std::int64_t> number) {
  if (state.canary && number.value_or(state.canary->number) == state.canary->number) return *state.canary;
  if (auto sole = store.check_sole_history(); !sole) return fail(sole.error());
  if (!number) return store.refuse(Code::kFailedPrecondition, "no canary is in progress");
  std::string actual = state.canary ? "the canary is " + release_name(state.canary->number) : "none is in progress";
  if (*number == state.live && state.live != 0) actual = "it is live";
  return store.refuse(Code::kAborted, release_name(*number) + " is not the canary: " + actual);
}

}  // namespace
}  // namespace internal::releases

Result<Released> ConfigReleases::promote(std::optional<std::int64_t> number, const PromoteOptions& options) const {
  using namespace internal::releases;
  const Store store(client_, prefix_, options.call);
  const auto snapshot = store.snapshot();
  if (!snapshot) return fail(snapshot.error());
  const auto canary = expected_canary(store, snapshot->state, number);
  if (!canary) return fail(canary.error());
  if (auto counted = check_live_key_count(store, *snapshot); !counted) return fail(counted.error());
  const std::string name = release_name(canary->number);
  const bool changed = snapshot->digest != canary->base_digest && snapshot->digest != canary->digest;
  if (changed && !options.force) {
    const auto drifted = drifted_names(store, *snapshot);
    if (!drifted) return fail(drifted.error());
    return store.refuse(Code::kAborted, "the live keys were changed directly after the canary started, and promoting " +
                                            name + " would overwrite that" +
                                            (drifted->empty() ? "" : " (" + quoted_names(*drifted) + ")") +
                                            "; abort it, or force the promotion");
  }
  auto record = store.record(canary->number);
  if (!record) return fail(record.error());
  auto values = store.content(canary->number, canary->digest);
  if (!values) return fail(values.error());
  auto check = check_step(store, *snapshot, *values, {});
  if (!check) return fail(check.error());
  if (!check->problems.empty())
    return store.refuse(Code::kInvalidArgument, name + ": " + join_problems(check->problems) + "; nothing was written");
  if (auto saved = save_overwritten(store, *snapshot, check->overwritten, *record); !saved) return fail(saved.error());

  StateRecord state = snapshot->state;
  make_live(state, canary->number, canary->digest);
  Step step = ending_step(store, canary->number, false);
  require_settings(step.txn, store, *snapshot);
  require_live_keys(step.txn, store, *snapshot);
  if (!record->overwritten.empty()) step.txn.then(op::put(store.keys().release(canary->number), encode(*record)));
  write_state(step.txn, store, state);
  write_live_keys(step.txn, store, *snapshot, *values);
  const auto revision = store.commit(std::move(step));
  if (!revision) return fail(revision.error());
  return released_from(release_from(*record, state), std::move(*check), *revision);
}

// Reads neither the live keys nor the schema, so that a canary can be aborted whatever their condition.
Result<Release> ConfigReleases::abort(std::optional<std::int64_t> number, std::string_view reason,
                                      const CallOptions& call) const {
  using namespace internal::releases;
  if (auto valid = check_text("the reason", reason, kReleaseMessageBytesMax); !valid) return fail(valid.error());
  const Store store(client_, prefix_, call);
  auto state = store.state();
  if (!state) return fail(state.error());
  const auto canary = expected_canary(store, *state, number);
  if (!canary) return fail(canary.error());
  auto record = store.record(canary->number);
  if (!record) return fail(record.error());

  record->aborted = reason.empty() ? "aborted by " + default_author(client_) : std::string(reason);
  state->canary.reset();
  Step step = ending_step(store, canary->number, true);
  step.txn.when(compare::mod_revision(store.keys().state()) == state->modified);
  step.txn.then(op::put(store.keys().release(canary->number), encode(*record)));
  write_state(step.txn, store, *state);
  if (const auto revision = store.commit(std::move(step)); !revision) return fail(revision.error());
  return release_from(*record, *state);
}

}  // namespace v1
}  // namespace conclave
