#include "drift.h"

#include "document/text.h"
#include "steps.h"

namespace conclave::inline v1::internal::releases {

Result<std::set<std::string>> drifted_names(const Store& store, const Snapshot& snapshot) {
  std::set<std::string> names;
  if (snapshot.digest == snapshot.state.digest) return names;
  Result<Values> released;
  if (snapshot.state.live != 0) released = store.content(snapshot.state.live, snapshot.state.digest);
  if (!released && !is_unreadable_record(released.error())) return fail(released.error());
  for (const ConfigChange& change : diff_config(released.value_or(Values{}), snapshot.values))
    names.insert(change.name);
  return names;
}

Status save_overwritten(const Store& store, const Snapshot& snapshot, const std::vector<std::string>& names,
                        ReleaseRecord& record) {
  Values values;
  for (const std::string& name : names) {
    if (const auto live = snapshot.values.find(name); live != snapshot.values.end()) values.insert(*live);
  }
  if (values.empty()) return {};
  record.overwritten = digest_of(values);
  // One request per key, because a direct write can fill a whole request. Repeating one is harmless.
  for (const auto& [name, value] : values) {
    Step step{.witness = store.keys().state(), .judge = [](const auto&, const auto&) { return Verdict::kNotWritten; }};
    require_settings(step.txn, store, snapshot);
    require_live_keys(step.txn, store, snapshot);
    step.txn.then(op::put(store.keys().overwritten(record.number, record.overwritten) + name, value));
    auto saved = store.commit(std::move(step));
    if (saved) continue;
    Error& error = saved.error();
    if (error.code != Code::kAborted)
      error.message.insert(0, "cannot save the current value of " + config::quote(name) + ": ");
    if (error.outcome == Outcome::kMayHaveHappened) error.outcome = Outcome::kNothingHappened;
    return fail(std::move(error));
  }
  return {};
}

Result<Values> read_overwritten(const Store& store, const ReleaseRecord& record) {
  Values values;
  if (record.overwritten.empty()) return values;
  const std::string base = store.keys().overwritten(record.number, record.overwritten);
  const auto found = store.client().range({.key = base, .prefix = true, .call = store.call()});
  if (!found) return fail(found.error());
  for (const KeyValue& kv : found->kvs) values.emplace(kv.key.substr(base.size()), kv.value);
  if (digest_of(values) == record.overwritten) return values;
  return store.refuse(Code::kDataLoss,
                      "the values that " + release_name(record.number) + " overwrote do not match their digest");
}

}  // namespace conclave::inline v1::internal::releases
