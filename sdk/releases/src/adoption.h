// Interprets the reports of instances.
#pragma once

#include <vector>

#include "store.h"

namespace conclave::inline v1::internal::releases {

// `report` is an item of Snapshot::reports.
InstanceAdoption adoption_of(const KeyValue& report, const Snapshot& snapshot);

void count_instance(AdoptionCounts& counts, AdoptionState state);
void sort_instances(std::vector<InstanceAdoption>& instances);

}  // namespace conclave::inline v1::internal::releases
