// A combination of values that a ConfigReloader can run: for each layer, its live keys or its canary.
#pragma once

#include <algorithm>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "conclave/config.h"
#include "config/release_layout.h"

namespace conclave::inline v1::internal {

struct ConfigOffer {
  struct Part {
    // An error if the canary's content is unreadable.
    std::shared_ptr<const Result<releases::Values>> values = nullptr;
    std::string digest = {};
    RunningRelease release = {};

    std::int64_t reported_number() const { return release.drift ? 0 : release.number; }
    // The same content in a later release is validated again: the cause of a rejection may have been temporary.
    bool same_release_as(const Part& other) const {
      return digest == other.digest && reported_number() == other.reported_number();
    }
  };

  std::vector<Part> parts = {};  // the reloader's own prefix is last
  Revision revision{};
  std::uint64_t resets = 0;
  ViewSource source = ViewSource::kServer;

  bool has_canary() const {
    return std::ranges::any_of(parts, [](const Part& part) { return part.release.canary; });
  }
  bool same_values_as(const ConfigOffer& other) const {
    return resets == other.resets && source == other.source &&
           std::ranges::equal(parts, other.parts, {}, &Part::digest, &Part::digest);
  }
  bool same_releases_as(const ConfigOffer& other) const {
    return std::ranges::equal(parts, other.parts, &Part::same_release_as);
  }
};

}  // namespace conclave::inline v1::internal
