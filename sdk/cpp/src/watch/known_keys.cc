#include "watch/known_keys.h"

#include <utility>

namespace conclave::inline v1::internal {

void KnownKeys::apply(const WatchBatch& batch) {
  for (const Event& event : batch.events) {
    if (event.type == EventType::kPut) {
      changed_.insert_or_assign(event.kv.key, event.kv.mod_revision);
    } else {
      changed_.erase(event.kv.key);
    }
  }
}

std::vector<Event> KnownKeys::replace(const RangeResult& now, bool replaced) {
  std::map<std::string, Revision, std::less<>> before;
  before.swap(changed_);
  std::map<std::string, Event, std::less<>> events;
  for (const KeyValue& kv : now.kvs) {
    changed_.emplace(kv.key, kv.mod_revision);
    const auto known = before.find(kv.key);
    const bool same = known != before.end() && known->second == kv.mod_revision && !replaced;
    if (!same) events.emplace(kv.key, Event{.type = EventType::kPut, .kv = kv, .synthetic = true});
    if (known != before.end()) before.erase(known);
  }
  for (const auto& [key, revision] : before)
    events.emplace(
        key, Event{.type = EventType::kDelete, .kv = {.key = key, .mod_revision = now.revision}, .synthetic = true});
  std::vector<Event> result;
  result.reserve(events.size());
  for (auto& [key, event] : events) result.push_back(std::move(event));
  return result;
}

}  // namespace conclave::inline v1::internal
