#include "discovery/service_tables.h"

#include <algorithm>

namespace conclave::inline v1::internal {

ServiceTables::ServiceTables(std::string registry, ExpiryProtection protection)
    : registry_(std::move(registry)), overrides_root_(overrides_root(registry_)), protection_(protection) {}

void ServiceTables::note_outage(const Outage& outage) {
  if (outage.end > outage_.end) outage_ = outage;
}

std::string_view ServiceTables::service_of(RegistryKeys keys, std::string_view key) const {
  return service_in_key(key, keys == RegistryKeys::kRecords ? registry_ : overrides_root_);
}

ServiceTables::Entry& ServiceTables::edit(std::string_view service) {
  auto found = tables_.find(service);
  if (found == tables_.end())
    found = tables_.emplace(service, Entry{InstanceTable(std::string(service), protection_, registry_)}).first;
  schedule(*found, TimePoint::min());
  found->second.table.note_outage(outage_);
  return found->second;
}

void ServiceTables::schedule(Tables::value_type& service, TimePoint due) {
  auto& [name, entry] = service;
  if (entry.due == due) return;
  due_.erase({std::exchange(entry.due, due), name});
  if (due != kNever) due_.emplace(due, name);
}

void ServiceTables::set(RegistryKeys keys, std::vector<KeyValue> all, TimePoint now) {
  const auto replace = [&](Entry& entry, const std::vector<KeyValue>& own) {
    if (keys == RegistryKeys::kOverrides) return entry.table.set_overrides(own);
    entry.table.set_records(own, now);
  };
  for (auto first = all.begin(); first != all.end();) {
    const std::string service(service_of(keys, first->key));
    const auto last =
        std::find_if(first, all.end(), [&](const KeyValue& kv) { return service_of(keys, kv.key) != service; });
    if (!service.empty()) {
      Entry& entry = edit(service);
      entry.listed = true;
      replace(entry, {std::move_iterator(first), std::move_iterator(last)});  // frees the values as it goes
    }
    first = last;
  }
  for (auto& [name, entry] : tables_)
    if (!std::exchange(entry.listed, false)) replace(edit(name), {});
}

void ServiceTables::apply(RegistryKeys keys, const std::vector<Event>& events, TimePoint now, const OnLost& on_lost) {
  std::map<std::string_view, std::vector<Event>> by_service;
  for (const Event& event : events)
    if (const auto service = service_of(keys, event.kv.key); !service.empty()) by_service[service].push_back(event);
  for (const auto& [service, own] : by_service) {
    if (keys == RegistryKeys::kOverrides) {
      edit(service).table.apply_overrides(own);
    } else {
      edit(service).table.apply_records(own, now, on_lost);
    }
  }
}

CatalogSnapshot ServiceTables::publish(CatalogSnapshot snapshot, Revision revision, std::uint64_t resets,
                                       TimePoint now) {
  constexpr std::size_t kComplaintsMax = 1000;
  snapshot.revision = revision;
  entries_copied_ = snapshot.services.size();
  const bool restored = std::exchange(snapshot.resets, resets) != resets;  // then set() has made all tables due
  while (next_publish() <= now) {
    const auto found = tables_.find(due_.begin()->second);
    InstanceTable& table = found->second.table;
    if (restored || table.changed(now)) {
      auto list = table.publish({.revision = revision, .source = ViewSource::kServer, .resets = resets}, now);
      entries_copied_ += list->instances.size();
      if (list->instances.empty() && list->unreadable == 0) {
        snapshot.services.erase(found->first);
      } else {
        snapshot.services.insert_or_assign(found->first, std::move(list));
      }
    }
    for (std::string& complaint : table.take_complaints())
      if (complaints_.size() < kComplaintsMax) complaints_.push_back(std::move(complaint));
    const TimePoint empty_at = table.empty_at();
    schedule(*found, empty_at <= now ? kNever : std::min(empty_at, table.next_change()));
    if (empty_at <= now) tables_.erase(found);
  }
  return snapshot;
}

}  // namespace conclave::inline v1::internal
