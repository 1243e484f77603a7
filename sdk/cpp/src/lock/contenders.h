// The keys in a lock's queue: the owner record in their values, and how they are listed and named in messages.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "conclave/contender.h"
#include "conclave/lock_list.h"
#include "conclave/result.h"
#include "conclave/types.h"

namespace conclave::inline v1::internal {

// The value of a lock key; see docs/use/sdk/locks.md.
std::string encode_owner(std::string_view host, std::int64_t pid, std::chrono::system_clock::time_point since);
std::string this_process_as_owner();

// Accepts any value: fields that are missing or malformed stay unset.
Contender decode_contender(const KeyValue& kv);

// Sets `holds` in a queue that is in the order of arrival. `limit` is that of a semaphore, otherwise 1.
void mark_holders(std::vector<Contender>& queue, std::size_t limit);

bool ends_in_contender_id(std::string_view key);  // hexadecimal digits and "-"
// True for a key that no lock client would create: it has no lease, or its last path segment is not an ID.
bool is_data_key(const KeyValue& kv);
Error blocked_by_data_key(const std::string& name, const KeyValue& kv);

// etcd's Go RWMutex orders keys by their last modification, so the key of a SharedMutex must not be rewritten. Its
// commits are counted in a second key. That one is younger and is deleted with the first, so it blocks no one else.
inline std::string marker_key(const std::string& key) { return key + "--0"; }
// Requires that the key's name has its lease. Without a lease, as in a keys_only range of etcd 3.7, the suffix decides.
bool is_marker_key(const KeyValue& kv);
// A marker or witness is younger than its holder's key, so one that is the oldest key has no holder.
inline bool is_stale_marker(const KeyValue& oldest) { return is_marker_key(oldest) && !is_data_key(oldest); }

// What the form of a contender's key shows. `name` points into the key.
struct ContenderKey {
  std::string_view name;
  LockKind kind = LockKind::kMutex;
  bool reads = false;
};

// Returns nothing unless this SDK or etcd's Go client would give a holder or waiter this key with this lease.
std::optional<ContenderKey> parse_contender_key(const KeyValue& kv);

// In double quotes, escaped and truncated.
std::string quote_name(std::string_view text);

}  // namespace conclave::inline v1::internal
