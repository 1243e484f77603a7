// Extra time for a write that must not be abandoned when its call ends.
#pragma once

#include <chrono>
#include <functional>
#include <stop_token>

#include "client/core.h"

namespace conclave::inline v1::internal {

// A deadline and a stop token that follow those of a call by 2 s.
class Grace {
 public:
  Grace(Core& core, TimePoint deadline, const std::stop_token& stop)
      : deadline_(deadline == kNever ? kNever : deadline + kPeriod),
        on_stop_(stop, [&core, later = later_] { core.loop().at(after(kPeriod), [later] { later.request_stop(); }); }) {
  }

  TimePoint deadline() const { return deadline_; }
  std::stop_token stop() const { return later_.get_token(); }

 private:
  static constexpr std::chrono::seconds kPeriod{2};

  const TimePoint deadline_;
  const std::stop_source later_;
  const std::stop_callback<std::function<void()>> on_stop_;
};

}  // namespace conclave::inline v1::internal
