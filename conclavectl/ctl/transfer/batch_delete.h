// Deletes a key range in several revisions, using only calls that etcd has too.
#pragma once

#include <cstdint>
#include <stop_token>

#include "conclave/client.h"
#include "conclave/txn.h"
#include "ctl/transfer/deletions.h"

namespace ctl {

// Works in key order, `batch_keys` at a time. The result has the total and the revision of the last batch. On a
// failure or stop, prints how far it got and throws. Either way, `done` gets the first and last revision that
// deleted keys.
conclave::DeleteResult delete_in_batches(const conclave::Client& client, const conclave::Op::Delete& range,
                                         std::int64_t batch_keys, const std::stop_token& stop, Deletion& done);

}  // namespace ctl
