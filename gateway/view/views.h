// The watched copies of the registry and of key prefixes.
#pragma once

#include <absl/synchronization/mutex.h>

#include <chrono>
#include <functional>
#include <memory>
#include <string>
#include <utility>

#include "gateway/support/published.h"
#include "gateway/support/text.h"
#include "gateway/view/catalog.h"
#include "gateway/view/key_table.h"

namespace gateway {

class ServiceView {
 public:
  ServiceView(const conclave::Client& client, conclave::ServiceCatalogOptions options,
              const std::function<void()>& on_change);

  const conclave::ServiceCatalog& source() const { return source_; }
  std::shared_ptr<const Catalog> catalog() const { return catalog_.get(); }  // null before the first load
  std::shared_ptr<const Catalog> require_catalog() const;                    // throws instead

 private:
  Published<Catalog> catalog_;
  conclave::ServiceCatalog source_;  // last, because its callback uses the other member
};

class KeyView {
 public:
  struct Hooks {
    std::function<void()> before_change;
    std::function<void()> after_change;
    Log log;
  };
  KeyView(const conclave::Client& client, std::string prefix, Hooks hooks);
  ~KeyView();

  // Call it until there is a table, because an empty prefix reports no change. From then on, changes call it.
  void refresh();
  const std::string& prefix() const { return prefix_; }
  std::shared_ptr<const KeyTable> table() const { return table_.get(); }  // null before the first load
  std::chrono::milliseconds staleness() const { return source_.staleness(); }

 private:
  const std::string prefix_;
  const Hooks hooks_;
  Published<KeyTable> table_;
  absl::Mutex mutex_;
  std::pair<std::uint64_t, conclave::Revision> seen_ ABSL_GUARDED_BY(mutex_);  // resets and revision
  bool active_ ABSL_GUARDED_BY(mutex_) = false;  // source_ is not being constructed or destroyed
  conclave::Informer<std::string> source_;       // last, because its callback uses the other members
};

}  // namespace gateway
