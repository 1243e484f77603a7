// The schema and the retention limit of a prefix.
#include <utility>

#include "conformance.h"
#include "steps.h"
#include "validation.h"

namespace conclave {
inline namespace v1 {
namespace internal::releases {
namespace {

Status check_current_values(const Store& store, const Snapshot& snapshot, const SchemaRecord& schema) {
  const auto check = [&](const std::string& what, const Values& values) -> Status {
    const auto violation = find_violation(store, values, schema);
    if (!violation) return fail(violation.error());
    const std::optional<ConfigProblem>& problem = *violation;
    if (!problem) return {};
    return store.refuse(Code::kFailedPrecondition, "the schema rejects " + what + ": " + to_string(*problem) +
                                                       "; correct that first, or force the change");
  };
  if (!snapshot.values.empty()) {
    if (auto valid = check("the live keys", snapshot.values); !valid) return valid;
  }
  if (!snapshot.state.canary) return {};
  const auto values = store.content(snapshot.state.canary->number, snapshot.state.canary->digest);
  if (!values) return fail(values.error());
  return check("the canary", *values);
}

}  // namespace
}  // namespace internal::releases

Result<std::optional<ReleaseSchema>> ConfigReleases::schema(const CallOptions& call) const {
  const auto snapshot = internal::releases::Store(client_, prefix_, call).snapshot();
  if (!snapshot) return fail(snapshot.error());
  return schema_of(*snapshot);
}

Status ConfigReleases::set_schema(const ReleaseSchema& schema, const SchemaOptions& options) const {
  using namespace internal::releases;
  const Store store(client_, prefix_, options.call);
  const auto record = schema_record(schema, prefix_);
  if (!record) return fail(record.error());
  const auto snapshot = store.snapshot();
  if (!snapshot) return fail(snapshot.error());
  if (auto valid = check_new_prefix(store, snapshot->state); !valid) return valid;

  const std::string value = encode(*record);
  Step step{.witness = store.keys().schema(), .judge = [&](const StoredState&, const std::optional<KeyValue>& stored) {
              if (stored && stored->value == value) return Verdict::kWritten;
              const Revision modified = stored ? stored->mod_revision : Revision{};
              return modified == snapshot->schema_modified ? Verdict::kNotWritten : Verdict::kUnknown;
            }};
  require_settings(step.txn, store, *snapshot);
  if (!options.force) {
    if (auto counted = check_live_key_count(store, *snapshot); !counted) return counted;
    if (auto valid = check_current_values(store, *snapshot, *record); !valid) return valid;
    require_live_keys(step.txn, store, *snapshot);
  }
  step.txn.then(op::put(store.keys().schema(), value));
  if (const auto revision = store.commit(std::move(step)); !revision) return fail(revision.error());
  return {};
}

// Does not decode the record, so that it also removes an unreadable one.
Result<bool> ConfigReleases::remove_schema(const CallOptions& call) const {
  const internal::releases::Store store(client_, prefix_, call);
  const auto removed = client_.del(store.keys().schema(), {.call = store.call()});
  if (!removed) return fail(removed.error());
  return removed->deleted != 0;
}

Status ConfigReleases::set_retention(std::int64_t count, const CallOptions& call) const {
  using namespace internal::releases;
  const Store store(client_, prefix_, call);
  if (count < 1 || count > kReleaseRetentionMax) {
    return store.refuse(Code::kInvalidArgument,
                        "the retention must be from 1 to " + std::to_string(kReleaseRetentionMax) + " releases");
  }
  const auto before = store.state();
  if (!before) return fail(before.error());
  if (auto valid = check_new_prefix(store, *before); !valid) return valid;
  if (before->keep == count) return {};
  StateRecord state = *before;
  state.keep = count;
  if (const auto revision = store.commit(state_step(store, *before, state)); !revision) return fail(revision.error());
  return {};
}

}  // namespace v1
}  // namespace conclave
