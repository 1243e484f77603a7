// The endpoints whose watch streams may be open-ended. Not thread-safe.
#pragma once

#include <chrono>
#include <cstddef>
#include <unordered_map>

#include "runtime/loop.h"

namespace conclave::inline v1::internal {

class DuplexEndpoints {
 public:
  // A response said that the member reads requests as they arrive. This does not end a pause.
  void confirm(std::size_t endpoint) { usable_from_.try_emplace(endpoint); }

  // An open-ended stream got no response. A proxy may have forwarded the connection option, and still buffer requests.
  void pause(std::size_t endpoint, TimePoint now) { usable_from_[endpoint] = now + kPause; }

  bool is_usable(std::size_t endpoint, TimePoint now) const {
    const auto found = usable_from_.find(endpoint);
    return found != usable_from_.end() && found->second <= now;
  }

 private:
  static constexpr std::chrono::minutes kPause{5};

  std::unordered_map<std::size_t, TimePoint> usable_from_;
};

}  // namespace conclave::inline v1::internal
