#include "lock/other_kinds.h"

#include <string_view>
#include <utility>

#include "lock/contenders.h"

namespace conclave::inline v1::internal {

Op read_first_created(RangeOptions range, std::int64_t count) {
  range.limit = count;
  range.order = SortOrder::kAscend;
  range.sort_by = SortTarget::kCreate;
  return op::range(std::move(range));
}

bool is_obstacle(const std::string& name, const KeyValue& oldest) {
  const std::string_view rest = std::string_view(oldest.key).substr(name.size() + 1);
  const bool nested = rest.find('/') != rest.npos && !rest.starts_with("read/") && !rest.starts_with("write/");
  return is_data_key(oldest) || (nested && !is_marker_key(oldest));
}

Status check_no_other_kind(const Hold& hold, LockKind kind, const TxnResult& result) {
  const std::string& name = hold.name().name;
  for (const OpResult& one : result.results) {
    if (one.range() == nullptr) continue;
    for (const KeyValue& kv : one.range()->kvs) {
      if (hold.revision() != 0 && number(kv.create_revision) >= hold.revision()) continue;
      const auto key = kv.key == limit_key(name) ? ContenderKey{name, LockKind::kSemaphore} : parse_contender_key(kv);
      if (key && key->name == name && key->kind != kind)
        return fail(Code::kFailedPrecondition, kv.key + " belongs to another kind of lock on " + name);
    }
  }
  return {};
}

}  // namespace conclave::inline v1::internal
