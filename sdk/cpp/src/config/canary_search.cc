#include "config/canary_search.h"

#include <unordered_set>

namespace conclave::inline v1::internal {

bool search_canaries(LayerSet offered, LayerSet active, const std::function<bool(LayerSet)>& run) {
  std::unordered_set<LayerSet> tried;
  const auto accepts = [&](LayerSet subset) { return tried.insert(subset).second && run(subset); };
  // Canaries that depend on each other pass only together.
  const auto all_but_one_of = [&](LayerSet suspects) {
    for (std::size_t i = 0; i < suspects.size(); ++i) {
      if (suspects[i] && accepts(LayerSet(offered).reset(i))) return true;
    }
    return false;
  };
  const auto add_each_to = [&](LayerSet chosen) {
    bool grown = false;
    for (const LayerSet candidates : {active, offered}) {
      for (std::size_t i = 0; i < candidates.size(); ++i) {
        if (!candidates[i] || chosen[i] || !accepts(LayerSet(chosen).set(i))) continue;
        chosen.set(i);
        grown = true;
      }
    }
    return grown || accepts(chosen);
  };
  return accepts(offered) || all_but_one_of(offered & ~active) || add_each_to(active) || all_but_one_of(active) ||
         add_each_to({});
}

}  // namespace conclave::inline v1::internal
