#include "watch/changes.h"

#include <chrono>
#include <utility>

#include "watch/scoped_watch.h"

namespace conclave::inline v1::internal {

namespace {
constexpr std::chrono::minutes kRereadInterval{1};
}

Task<Result<WatchBatch>> next_or_gap(WatchReader& watch, Limit limit) {
  auto batch = co_await watch.next(limit.until(after(kRereadInterval)));
  if (batch || batch.error().code != Code::kDeadlineExceeded || limit.expired()) co_return batch;
  WatchBatch reread;
  reread.gap.emplace();
  co_return reread;
}

Task<Result<WatchBatch>> next_change(Core& core, WatchOptions options, Limit limit) {
  const ScopedWatch watch(core, std::move(options));
  co_return co_await next_or_gap(*watch.get(), limit);
}

}  // namespace conclave::inline v1::internal
