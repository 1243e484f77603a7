// Builds the log entries that simulated clients propose.
#pragma once

#include "api/entry.pb.h"

namespace sim::command {

inline conclavepb::Entry put(const std::string& key, const std::string& value, int64_t lease = 0) {
  conclavepb::Entry entry;
  entry.mutable_put()->set_key(key);
  entry.mutable_put()->set_value(value);
  entry.mutable_put()->set_lease(lease);
  return entry;
}
inline conclavepb::Entry erase(const std::string& key, const std::string& end = "") {
  conclavepb::Entry entry;
  entry.mutable_delete_range()->set_key(key);
  entry.mutable_delete_range()->set_range_end(end);
  return entry;
}
inline conclavepb::Entry txn(etcdserverpb::TxnRequest request) {
  conclavepb::Entry entry;
  *entry.mutable_txn() = std::move(request);
  return entry;
}
inline conclavepb::Entry compaction(int64_t revision, bool physical = false) {
  conclavepb::Entry entry;
  entry.mutable_compaction()->set_revision(revision);
  entry.mutable_compaction()->set_physical(physical);
  return entry;
}
inline conclavepb::Entry grant(int64_t id, int64_t ttl) {
  conclavepb::Entry entry;
  entry.mutable_lease_grant()->set_id(id);
  entry.mutable_lease_grant()->set_ttl(ttl);
  return entry;
}
inline conclavepb::Entry revoke(int64_t id) {
  conclavepb::Entry entry;
  entry.mutable_lease_revoke()->set_id(id);
  return entry;
}

}  // namespace sim::command
