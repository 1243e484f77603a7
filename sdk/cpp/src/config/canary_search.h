// Chooses the canaries that a ConfigReloader runs when several of its layers have one.
#pragma once

#include <bitset>
#include <cstddef>
#include <functional>

namespace conclave::inline v1::internal {

constexpr std::size_t kInheritsMax = 16;  // one transaction reads them all
using LayerSet = std::bitset<kInheritsMax + 1>;

// Calls `run` with subsets of `offered`, once each, and returns whether it accepted any. The last one that it accepted
// is the choice: it has every canary that is good by itself, however many others are bad. Where two exclude each other,
// the one in `active` stays. No accepted subset has a canary that a later one lacks.
bool search_canaries(LayerSet offered, LayerSet active, const std::function<bool(LayerSet)>& run);

}  // namespace conclave::inline v1::internal
