// Reports the result of publish, rollback and promote. With a timeout, these then wait for the release's adoption.
#pragma once

#include <chrono>
#include <optional>

#include "conclave/config_releases.h"
#include "ctl/cli/context.h"

namespace ctl {

void finish_publication(Context& context, const conclave::ConfigReleases& releases, const conclave::Released& released,
                        const conclave::ReleaseOptions& options, std::optional<std::chrono::milliseconds> timeout);
void finish_promotion(Context& context, const conclave::ConfigReleases& releases, const conclave::Released& released,
                      std::optional<std::chrono::milliseconds> timeout);

}  // namespace ctl
