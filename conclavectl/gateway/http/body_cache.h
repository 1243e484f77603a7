// Shares response bodies between requests, and bounds the memory of those that slow clients are still receiving.
#pragma once

#include <absl/container/flat_hash_map.h>
#include <absl/synchronization/mutex.h>

#include <atomic>
#include <memory>
#include <string>
#include <utility>

#include "gateway/view/catalog.h"

namespace gateway {

// It must outlive the bodies.
class BodyCache {
 public:
  using Body = std::shared_ptr<const std::string>;

  Body find(const std::string& key, Index index);  // null if it is missing; forgets an older one
  Body store(const std::string& key, Index index, std::string text);
  Body track(std::string text);  // without caching it; like store(), throws at the memory limit

 private:
  std::atomic<std::size_t> live_bytes_ = 0;
  absl::Mutex mutex_;
  absl::flat_hash_map<std::string, std::pair<Index, Body>> entries_ ABSL_GUARDED_BY(mutex_);
  std::size_t cached_bytes_ ABSL_GUARDED_BY(mutex_) = 0;
};

}  // namespace gateway
