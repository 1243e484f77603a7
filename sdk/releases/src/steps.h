// The parts from which the transactions of publish, promote, abort and the settings are built.
#pragma once

#include <optional>
#include <string>

#include "store.h"

namespace conclave::inline v1::internal::releases {

// Requires that the state and the schema are as in `snapshot`.
void require_settings(Txn& txn, const Store& store, const Snapshot& snapshot);

// Requires that no live key was changed, created or deleted since `snapshot`. check_live_key_count() must have passed.
void require_live_keys(Txn& txn, const Store& store, const Snapshot& snapshot);
Status check_live_key_count(const Store& store, const Snapshot& snapshot);

// Turns the live keys into `values`. Keys that already have their value, and no lease, are not written.
void write_live_keys(Txn& txn, const Store& store, const Snapshot& snapshot, const Values& values);
// Set if those writes do not fit one transaction.
std::optional<ConfigProblem> change_count_problem(const Store& store, const Snapshot& snapshot, const Values& values);

// Stores the state, and deletes the releases that it does not retain.
void write_state(Txn& txn, const Store& store, const StateRecord& state);

void make_live(StateRecord& state, std::int64_t number, const std::string& digest);

// A step that only replaces the state.
Step state_step(const Store& store, const StoredState& before, const StateRecord& after);

// A step that aborts a release, or promotes the canary. The caller adds the transaction.
Step ending_step(const Store& store, std::int64_t number, bool aborts);

std::string default_author(const Client& client);

}  // namespace conclave::inline v1::internal::releases
