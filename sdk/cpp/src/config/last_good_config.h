// The live keys that a ConfigReloader accepted last, in memory and in its cache file. For one thread at a time.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <vector>

#include "client/core.h"
#include "config/config_offer.h"
#include "config/config_view.h"

namespace conclave::inline v1::internal {

class LastGoodConfig {
 public:
  // The arguments must outlive this object.
  LastGoodConfig(Core& core, const ReloaderHooks& hooks) : core_(core), hooks_(hooks), layers_(layers_of(hooks)) {}

  void set(const ConfigOffer& offer);  // writes the file unless the offer is from there, or has the same values
  // `running` has a canary. The other layers' releases still count, provided that the keys below it are known to be
  // good.
  void set_below_canaries(const ConfigOffer& live, const ConfigOffer& running);
  Result<ConfigOffer> get() const { return offer_ ? *offer_ : load(); }
  // kNotFound: there is no file. kInvalidArgument: it holds another prefix. kFailedPrecondition: it lacks a layer.
  Result<ConfigOffer> load() const;

  // Fails if the layer had keys and has none now, whether they were deleted or the cluster has lost its data.
  Status check_not_lost(const ConfigView& view, std::size_t layer, const std::optional<ConfigOffer>& running) const;

 private:
  bool has_keys(std::size_t layer, const releases::Values& values) const;
  bool had_keys(const ConfigView& view, std::size_t layer, const std::optional<ConfigOffer>& running) const;
  void save(const ConfigOffer& offer) const;

  Core& core_;
  const ReloaderHooks& hooks_;
  const std::vector<std::string> layers_;
  std::optional<ConfigOffer> offer_;
};

}  // namespace conclave::inline v1::internal
