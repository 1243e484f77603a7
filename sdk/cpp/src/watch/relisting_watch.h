// A watch that reads its range again after a gap, and reports the difference (WatchOptions::relist).
#pragma once

#include <memory>

#include "watch/watch_reader.h"

namespace conclave::inline v1::internal {

std::shared_ptr<WatchReader> make_relisting_watch(const std::shared_ptr<Core>& core, WatchOptions options);

}  // namespace conclave::inline v1::internal
