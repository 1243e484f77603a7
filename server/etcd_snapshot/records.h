// Decodes the entries of etcd's buckets. Errors are kDataLoss, or kFailedPrecondition for data that exceeds a limit.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "api/auth_state.pb.h"
#include "api/kv.pb.h"
#include "mvcc/revision.h"
#include "snapshot/format.h"

namespace etcd_snapshot {

// As in the keys of the bucket "key" and the compaction entries of the bucket "meta".
Result<mvcc::Revision> decode_revision(std::string_view bytes);

// An entry of the bucket "key". The row refers to `storage`. Its key is empty for the placeholder that
// `etcdutl snapshot restore --bump-revision` writes, which only advances the revision.
Result<snapshot::Row> decode_row(std::string_view key, std::string_view value, mvccpb::KeyValue& storage);

Result<snapshot::Lease> decode_lease(std::string_view key, std::string_view value);

// Collects the entries of the buckets "auth", "authUsers" and "authRoles", each in key order.
class AuthCollector {
 public:
  Status add_setting(std::string_view key, std::string_view value);
  Status add_user(std::string_view name, std::string_view value);
  Status add_role(std::string_view name, std::string_view value);

  // The serialized state; empty if there are no users or roles and authentication is disabled.
  Bytes finish(std::vector<std::string>& warnings);

 private:
  Status count(std::string_view name, std::string_view value);

  conclavepb::StoredAuth state_;
  size_t bytes_ = 0;
};

}  // namespace etcd_snapshot
