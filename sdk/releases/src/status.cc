// ConfigReleases::list, status, history, get and overwritten.
#include <utility>

#include "adoption.h"
#include "drift.h"
#include "prefixes.h"
#include "store.h"

namespace conclave {
inline namespace v1 {
namespace internal::releases {
namespace {

constexpr int kStatusAttempts = 3;

// The releases that a state refers to.
Result<ReleasePrefix> current_releases(const Store& store, const StateRecord& state) {
  ReleasePrefix current{.prefix = store.prefix()};
  for (const std::int64_t number : {state.live, state.canary ? state.canary->number : 0}) {
    if (number == 0) continue;
    const auto record = store.record(number);
    if (!record) return fail(record.error());
    (number == state.live ? current.live : current.canary) = release_from(*record, state);
  }
  return current;
}

Result<ReleaseStatus> read_status(const Store& store) {
  auto snapshot = store.snapshot(true);
  if (!snapshot) return fail(snapshot.error());
  const StateRecord& state = snapshot->state;
  const auto current = current_releases(store, state);
  if (!current) return fail(current.error());
  ReleaseStatus status{
      .prefix = store.prefix(), .revision = snapshot->revision, .live = current->live, .retention = state.keep};
  if (state.canary && current->canary) {
    const Selector& stored = state.canary->selector;
    CanarySelector selector{.labels = stored.labels};
    if (stored.percent < 100 || stored.labels.empty()) selector.percent = stored.percent;
    status.canary = CanaryRelease{
        .release = *current->canary,
        .selector = std::move(selector),
        .live_keys_changed = snapshot->digest != state.canary->base_digest && snapshot->digest != state.canary->digest};
  }
  if (state.live != 0 && snapshot->digest != state.digest) {
    const auto released = store.content(state.live, state.digest);
    if (!released) return fail(released.error());
    status.drift = diff_config(*released, snapshot->values);
  }
  status.schema = schema_of(*snapshot);
  for (const KeyValue& report : snapshot->reports) {
    const InstanceAdoption& instance = status.instances.emplace_back(adoption_of(report, *snapshot));
    count_instance(status.adoption, instance.state);
    if (instance.canary) count_instance(status.canary_adoption, instance.state);
  }
  sort_instances(status.instances);
  status.values = std::move(snapshot->values);
  return status;
}

}  // namespace
}  // namespace internal::releases

Result<std::vector<ReleasePrefix>> ConfigReleases::list(const Client& client, const CallOptions& call) {
  using namespace internal::releases;
  const Store all(client, "", call);
  const auto prefixes = find_prefixes(all);
  if (!prefixes) return fail(prefixes.error());
  std::vector<ReleasePrefix> listed;
  for (const std::string& prefix : prefixes->names) {
    const Store store(client, prefix, all.call());
    const auto state = store.state();
    auto current = state ? current_releases(store, *state) : Result<ReleasePrefix>(fail(state.error()));
    if (current) {
      listed.push_back(std::move(*current));
      continue;
    }
    if (current.error().code == Code::kPermissionDenied) continue;  // the user may read only a part of its data
    if (!is_unreadable_record(current.error())) return fail(current.error());
    listed.push_back({.prefix = prefix, .problem = current.error().message});
  }
  return listed;
}

Result<ReleaseStatus> ConfigReleases::status(const CallOptions& call) const {
  const internal::releases::Store store(client_, prefix_, call);
  // Retention can delete a release between the read of the state and that of its record.
  for (int attempt = 1;; ++attempt) {
    auto status = internal::releases::read_status(store);
    if (status || status.error().code != Code::kNotFound || attempt == internal::releases::kStatusAttempts)
      return status;
  }
}

Result<std::vector<Release>> ConfigReleases::history(const CallOptions& call) const {
  return internal::releases::Store(client_, prefix_, call).history();
}

Result<ReleaseContent> ConfigReleases::get(std::int64_t number, const CallOptions& call) const {
  const internal::releases::Store store(client_, prefix_, call);
  const auto state = store.state();
  if (!state) return fail(state.error());
  const auto record = store.record(number);
  if (!record) return fail(record.error());
  auto values = store.content(number, record->digest);
  if (!values) return fail(values.error());
  return ReleaseContent{.release = internal::releases::release_from(*record, *state), .values = std::move(*values)};
}

Result<ConfigMap> ConfigReleases::overwritten(std::int64_t number, const CallOptions& call) const {
  const internal::releases::Store store(client_, prefix_, call);
  const auto record = store.record(number);
  if (!record) return fail(record.error());
  return read_overwritten(store, *record);
}

}  // namespace v1
}  // namespace conclave
