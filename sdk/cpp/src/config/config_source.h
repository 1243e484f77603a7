// Where a ConfigReloader gets its values: the live keys of its layers, alone or with their release states.
#pragma once

#include <chrono>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "client/core.h"
#include "conclave/config.h"
#include "config/config_values.h"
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

class ConfigSource {
 public:
  // They must not block or call the source. One may still run while end() returns.
  struct Hooks {
    std::function<void()> on_change;               // the owner calls refresh() when the changes have settled
    std::function<void()> on_view;                 // view() is ready to be applied
    std::function<void(const Error&)> on_trouble;  // the read is retried
  };

  virtual ~ConfigSource() = default;
  virtual void start() = 0;
  virtual void refresh() = 0;  // brings the view up to date, then calls on_view
  virtual ConfigView view() = 0;
  virtual std::chrono::milliseconds staleness() = 0;  // see ConfigReloader::staleness()
  virtual void end() = 0;                             // must precede destruction
};

// Follows the live keys of one prefix with one watch, and needs no permission outside `prefix`.
std::shared_ptr<ConfigSource> make_live_source(std::shared_ptr<Core> core, const std::string& prefix,
                                               ConfigSource::Hooks hooks);

}  // namespace conclave::inline v1::internal
