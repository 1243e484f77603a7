// Remembers which hosts have run an instance with an ID, also after its deregistration.
#pragma once

#include <absl/container/flat_hash_set.h>
#include <absl/hash/hash.h>
#include <absl/synchronization/mutex.h>

#include <string>
#include <utility>

#include "gateway/definition/definition.h"
#include "serve/mutex_lock.h"

namespace gateway {

// Keeps at least the last 100,000 pairs. Thread-safe.
class PastHolders {
 public:
  // Ignores an instance that a script has registered from elsewhere, because the script's host may act for the next
  // one.
  void add(const Definition& definition) {
    const auto came_from = [&](const std::string& address) { return definition.came_from(address); };
    if (!definition.checks.only_active() ||
        !(came_from(definition.instance.address) || came_from("127.0.0.1") || came_from("::1") ||
          std::ranges::any_of(definition.checks.active.front().addresses, came_from)))
      return;
    const serve::MutexLock lock(mutex_);
    if (recent_.size() >= 100'000) earlier_ = std::exchange(recent_, {});
    recent_.insert(absl::HashOf(definition.plain_id(), definition.registered_from));
  }

  bool contains(const std::string& id, const std::string& host) const {
    const serve::MutexLock lock(mutex_);
    return recent_.contains(absl::HashOf(id, host)) || earlier_.contains(absl::HashOf(id, host));
  }

 private:
  mutable absl::Mutex mutex_;
  absl::flat_hash_set<std::size_t> recent_ ABSL_GUARDED_BY(mutex_);
  absl::flat_hash_set<std::size_t> earlier_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace gateway
