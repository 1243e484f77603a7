// Reads the keys that some revisions have deleted, and decides which of them may be restored. Errors throw.
#pragma once

#include <cstdint>
#include <functional>
#include <string>

#include "ctl/transfer/deletions.h"

namespace ctl {

// Reads at `revision` (0: now), and returns the revision that was read. Throws kOutOfRange if it is compacted.
std::int64_t probe_range(const conclave::Client& client, const conclave::RangeOptions& range, std::int64_t revision);

// Receives a key as it was before its deletion at `revision`. `skip` is the reason not to restore it, or empty.
using DeletedKeyVisitor = std::function<void(conclave::KeyValue& kv, std::int64_t revision, const std::string& skip)>;

// `range` must have a `range_end`. Fails if `mistake` has deleted none of its keys.
void for_each_deleted_key(const conclave::Client& client, const conclave::RangeOptions& range, const Deletion& mistake,
                          const DeletedKeyVisitor& visitor);

}  // namespace ctl
