// The scan of the Usage page. It reads all values below a prefix, so the console runs only one at a time.
#include <absl/cleanup/cleanup.h>

#include <atomic>
#include <memory>

#include "console/backend/api.h"

namespace console {

std::vector<Route> usage_routes(UsageScanner scan) {
  const auto run = [scan = std::move(scan), scanning = std::make_shared<std::atomic<bool>>()](const Call& call) {
    const std::string prefix = call.parameters.key("prefix");
    const std::int64_t depth = call.parameters.integer("depth", 1);
    if (depth == 0) throw ApiError(HttpStatus::kBadRequest, "parameter \"depth\" must be at least 1");
    if (scanning->exchange(true))
      throw ApiError(HttpStatus::kTooManyRequests, "another scan is running; try again when it has finished");
    const absl::Cleanup finished = [&scanning] { *scanning = false; };
    return scan(call.client, prefix, depth);
  };
  return {{"/api/usage", RouteKind::kCheck, run}};
}

}  // namespace console
