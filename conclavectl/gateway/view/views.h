// The watched copies of the registry and of key prefixes.
#pragma once

#include <absl/synchronization/mutex.h>

#include <atomic>
#include <chrono>
#include <functional>
#include <memory>
#include <string>
#include <utility>

#include "gateway/support/shared_sync.h"
#include "gateway/support/text.h"
#include "gateway/view/catalog.h"
#include "gateway/view/definition_view.h"
#include "gateway/view/key_table.h"

namespace gateway {

class ServiceView {
 public:
  ServiceView(const conclave::Client& client, conclave::ServiceCatalogOptions options, std::function<void()> on_change);
  ~ServiceView();

  const conclave::ServiceCatalog& source() const { return source_; }
  std::shared_ptr<const Catalog> catalog() const { return catalog_; }  // null before the first load
  std::shared_ptr<const Catalog> require_catalog() const;              // throws instead
  const SharedSync& sync() const { return sync_; }
  bool has_held(const std::string& id, const std::string& host) const {
    return definitions_ && definitions_->past_holders().contains(id, host);
  }

 private:
  void refresh(std::shared_ptr<const DefinitionTable> table = nullptr);  // by default, with the last table
  conclave::Status catch_up(const std::stop_token& stop);

  const std::function<void()> on_change_;
  const SharedSync sync_{[this](const std::stop_token& stop) { return catch_up(stop); }};
  std::atomic<std::shared_ptr<const Catalog>> catalog_;
  absl::Mutex mutex_;
  std::shared_ptr<const conclave::CatalogSnapshot> snapshot_ ABSL_GUARDED_BY(mutex_);
  std::shared_ptr<const DefinitionTable> table_
      ABSL_GUARDED_BY(mutex_);                   // null while source_ is constructed or destroyed
  conclave::ServiceCatalog source_;              // its callback uses the members before it
  std::unique_ptr<DefinitionView> definitions_;  // null for another framework's registry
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
  std::shared_ptr<const KeyTable> table() const { return table_; }  // null before the first load
  std::chrono::milliseconds staleness() const { return source_.staleness(); }
  const SharedSync& sync() const { return sync_; }

 private:
  conclave::Status catch_up(const std::stop_token& stop);

  const SharedSync sync_{[this](const std::stop_token& stop) { return catch_up(stop); }};
  const std::string prefix_;
  const Hooks hooks_;
  std::atomic<std::shared_ptr<const KeyTable>> table_;
  absl::Mutex mutex_;
  std::pair<std::uint64_t, conclave::Revision> seen_ ABSL_GUARDED_BY(mutex_);  // resets and revision
  bool active_ ABSL_GUARDED_BY(mutex_) = false;  // source_ is not being constructed or destroyed
  conclave::Informer<std::string> source_;       // last, because its callback uses the other members
};

}  // namespace gateway
