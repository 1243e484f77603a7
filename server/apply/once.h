// The entries of exactly-once writes: changes of the client table, and writes that carry an identity. Apply thread.
#pragma once

#include <cstdint>
#include <functional>

#include "api/entry.pb.h"
#include "apply/execute.h"
#include "apply/txn.h"

namespace apply {

// The caller of both has checked that the entry's user is authenticated.

// For an entry with a ClientChange.
Result<Reply> change_clients(Batch& batch, const conclavepb::Entry& entry, uint64_t index);

// For a write with an identity. Calls `execute` unless the write's number is used, and stores the result. The response
// is a conclavepb::WriteResponse.
Result<Reply> execute_once(Batch& batch, const conclavepb::Entry& entry, uint64_t index, Context& context,
                           const std::function<Result<Reply>()>& execute);

}  // namespace apply
