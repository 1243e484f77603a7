// One InstanceTable for each service of a registry. Like a table, it has no clock and is not thread-safe.
#pragma once

#include <map>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "conclave/service_catalog.h"
#include "discovery/instance_table.h"
#include "discovery/registry_feed.h"

namespace conclave::inline v1::internal {

class ServiceTables {
 public:
  ServiceTables(std::string registry, ExpiryProtection protection);

  void note_outage(const Outage& outage);
  // Both skip keys that belong to no service. `all` is sorted by key.
  void set(RegistryKeys keys, std::vector<KeyValue> all, TimePoint now);
  void apply(RegistryKeys keys, const std::vector<Event>& events, TimePoint now, const OnLost& on_lost = nullptr);

  // Takes the previous result, and rebuilds the lists that changed. Frees the tables that hold nothing.
  CatalogSnapshot publish(CatalogSnapshot snapshot, Revision revision, std::uint64_t resets, TimePoint now);
  std::size_t entries_copied() const { return entries_copied_; }  // services and instances, by the last publish()
  TimePoint next_publish() const { return due_.empty() ? kNever : due_.begin()->first; }
  std::vector<std::string> take_complaints() { return std::exchange(complaints_, {}); }

  const InstanceTable& table(const std::string& service) const { return tables_.at(service).table; }
  std::size_t size() const { return tables_.size(); }

 private:
  struct Entry {
    InstanceTable table;
    TimePoint due = kNever;  // when publish() must visit it
    bool listed = false;     // during set()
  };
  using Tables = std::map<std::string, Entry, std::less<>>;

  std::string_view service_of(RegistryKeys keys, std::string_view key) const;  // empty if there is none
  Entry& edit(std::string_view service);
  void schedule(Tables::value_type& service, TimePoint due);

  const std::string registry_;
  const std::string overrides_root_;
  const ExpiryProtection protection_;
  Tables tables_;
  std::set<std::pair<TimePoint, std::string_view>> due_;  // the names are keys of tables_
  Outage outage_;
  std::size_t entries_copied_ = 0;
  std::vector<std::string> complaints_;
};

}  // namespace conclave::inline v1::internal
