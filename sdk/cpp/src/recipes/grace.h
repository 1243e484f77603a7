// Extra time for a write that must not be abandoned when its call ends.
#pragma once

#include <chrono>
#include <functional>
#include <stop_token>

#include "client/core.h"
#include "runtime/limit.h"

namespace conclave::inline v1::internal {

// A deadline and a stop token that follow those of a call by 2 s.
class Grace {
 public:
  Grace(Core& core, const Limit& limit)
      : deadline_(limit.deadline == kNever ? kNever : limit.deadline + kPeriod),
        on_stop_(limit.stop, [&core, later = later_] {
          core.loop().at(after(kPeriod), [source = later]() mutable { source.request_stop(); });
        }) {}

  Limit limit() const { return Limit(deadline_, later_.get_token()); }

 private:
  static constexpr std::chrono::seconds kPeriod{2};

  const TimePoint deadline_;
  const std::stop_source later_;
  const std::stop_callback<std::function<void()>> on_stop_;
};

}  // namespace conclave::inline v1::internal
