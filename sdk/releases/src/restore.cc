#include "restore.h"

#include <utility>

#include "steps.h"

namespace conclave::inline v1::internal::releases {

Values values_before(Values values, const std::vector<ConfigChange>& changes) {
  for (const ConfigChange& change : changes) {
    values.erase(change.name);
    if (change.before) values.emplace(change.name, *change.before);
  }
  return values;
}

Status restore_previous(const Store& store, const Released& released, const std::string& reason) {
  const std::int64_t number = released.release.number;
  const auto snapshot = store.snapshot();
  if (!snapshot) return fail(snapshot.error());
  if (snapshot->state.live != number || snapshot->state.canary || snapshot->digest != snapshot->state.digest)
    return store.refuse(Code::kAborted, "another client has changed the configuration since " + release_name(number));
  auto record = store.record(number);
  if (!record) return fail(record.error());
  const auto records = store.records_by_revision();
  if (!records) return fail(records.error());

  record->aborted = reason;
  StateRecord state{.last = snapshot->state.last, .keep = snapshot->state.keep};
  for (const auto& [revision, earlier] : *records) {
    if (earlier.number < number && !earlier.aborted) make_live(state, earlier.number, earlier.digest);
  }
  Step step = ending_step(store, number, true);
  require_settings(step.txn, store, *snapshot);
  require_live_keys(step.txn, store, *snapshot);
  step.txn.then(op::put(store.keys().release(number), encode(*record)));
  write_state(step.txn, store, state);
  write_live_keys(step.txn, store, *snapshot, values_before(snapshot->values, released.changes));
  if (const auto revision = store.commit(std::move(step)); !revision) return fail(revision.error());
  return {};
}

}  // namespace conclave::inline v1::internal::releases
