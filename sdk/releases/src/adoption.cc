#include "adoption.h"

#include <algorithm>
#include <tuple>
#include <utility>

namespace conclave::inline v1::internal::releases {

InstanceAdoption adoption_of(const KeyValue& report, const Snapshot& snapshot) {
  const StateRecord& state = snapshot.state;
  InstanceAdoption instance{.id = report.key};
  if (state.live != 0) instance.target = state.live;
  auto record = decode_report(report.value);
  if (!record) {
    instance.reason = record.error().message;
    return instance;
  }
  instance.labels = std::move(record->labels);
  if (record->release != 0) instance.running = record->release;
  const std::optional<Rejection>& rejected = record->rejected;

  if (state.canary && record->accepts_canary && selects(state.canary->selector, instance.id, instance.labels)) {
    instance.canary = true;
    instance.target = state.canary->number;
    if (rejected && rejected->release == state.canary->number) {
      instance.state = AdoptionState::kRejected;
      instance.reason = rejected->reason;
    } else if (record->release == state.canary->number && record->digest == state.canary->digest) {
      instance.state = AdoptionState::kApplied;
    }
    return instance;
  }

  const bool drift = snapshot.digest != state.digest;
  if (rejected && rejected->digest == snapshot.digest) {
    instance.state = AdoptionState::kRejected;
    instance.reason = (drift ? "directly written values: " : "") + rejected->reason;
  } else if (drift && record->digest == snapshot.digest) {
    instance.state = AdoptionState::kDrifted;
    instance.reason = "runs directly written values";
  } else if (state.live != 0 && record->release == state.live && record->digest == state.digest) {
    instance.state = AdoptionState::kApplied;
  }
  return instance;
}

void count_instance(AdoptionCounts& counts, AdoptionState state) {
  ++counts.total;
  counts.applied += state == AdoptionState::kApplied ? 1 : 0;
  counts.pending += state == AdoptionState::kPending ? 1 : 0;
  counts.rejected += state == AdoptionState::kRejected ? 1 : 0;
  counts.drifted += state == AdoptionState::kDrifted ? 1 : 0;
  counts.gone += state == AdoptionState::kGone ? 1 : 0;
}

void sort_instances(std::vector<InstanceAdoption>& instances) {
  std::ranges::sort(instances, {}, [](const InstanceAdoption& one) { return std::tie(one.state, one.id); });
}

}  // namespace conclave::inline v1::internal::releases
