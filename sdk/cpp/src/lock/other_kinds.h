// Keeps readers and permits off a name that another kind of lock uses. They queue in a part of `<name>/` only, whereas
// a mutex, an election or a writer sees every key there.
#pragma once

#include <cstdint>
#include <string>

#include "conclave/lock_list.h"
#include "conclave/txn.h"
#include "lock/hold.h"

namespace conclave::inline v1::internal {

// Holds a semaphore's limit. It stays, so other kinds of lock are refused once it exists.
inline std::string limit_key(const std::string& name) { return name + "/limit"; }

constexpr std::int64_t kFirstCreatedKeys = 8;  // more than one, for an etcd client that waits behind data

// Reads the first `count` keys (0: all) that were created in `range`. A mutex or a writer is granted only to the very
// first that is no stale marker.
Op read_first_created(RangeOptions range, std::int64_t count = kFirstCreatedKeys);

// Whether every new mutex and writer is refused while `oldest` is the oldest key below `name`.
bool is_obstacle(const std::string& name, const KeyValue& oldest);

// kFailedPrecondition if `result` has read a key of a lock that has the name of `hold`, but is not of `kind`. Keys that
// are younger than that of `hold` do not count, because their own callers are refused.
Status check_no_other_kind(const Hold& hold, LockKind kind, const TxnResult& result);

}  // namespace conclave::inline v1::internal
