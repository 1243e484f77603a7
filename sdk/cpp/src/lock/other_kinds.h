// Keeps readers and permits off a name that another kind of lock uses. They queue in a part of `<name>/` only, whereas
// a mutex, an election or a writer sees every key there.
#pragma once

#include <string>

#include "conclave/lock_list.h"
#include "conclave/txn.h"
#include "lock/hold.h"

namespace conclave::inline v1::internal {

// Holds a semaphore's limit. It stays, so other kinds of lock are refused once it exists.
inline std::string limit_key(const std::string& name) { return name + "/limit"; }

// Reads the first few keys that were created in `range`. A mutex or a writer is granted only to the very first.
Op read_first_created(RangeOptions range);

// kFailedPrecondition if `result` has read a key of a lock that has the name of `hold`, but is not of `kind`. Keys that
// are younger than that of `hold` do not count, because their own callers are refused.
Status check_no_other_kind(const Hold& hold, LockKind kind, const TxnResult& result);

}  // namespace conclave::inline v1::internal
