// What a ConfigReloader has read from the cluster: the live keys of its layers, and their release states.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "conclave/config.h"
#include "config/release_layout.h"

namespace conclave::inline v1::internal {

// The prefixes of a reloader. Later ones win.
inline std::vector<std::string> layers_of(const ReloaderHooks& hooks) {
  std::vector<std::string> layers = hooks.inherits;
  layers.push_back(hooks.prefix);
  return layers;
}

// All layers at one revision.
struct ConfigView {
  struct Layer {
    releases::Values live = {};
    std::optional<releases::StateRecord> state = std::nullopt;  // unset if it is not followed, denied or unreadable
    // Set if the canary selects this instance: its values, or why they are unreadable.
    std::shared_ptr<const Result<releases::Values>> canary = nullptr;
  };

  std::vector<Layer> layers = {};
  Revision revision{};
  std::uint64_t resets = 0;
};

}  // namespace conclave::inline v1::internal
